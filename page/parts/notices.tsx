import type { ComponentChildren, JSX } from "preact";

import type { Validator } from "../../src/l1/staking/stakeData.ts";
import { connection } from "../connection.ts";
import { date, share, time } from "../format.ts";
import { isOpen, nameOf } from "../stakes.ts";
import { useQuery } from "../store.ts";
import { Icon } from "./basics.tsx";

const REFRESH_MS = 60_000;

const moment = (ms: number): string => `${date(ms)}, ${time(ms)}`;

/** Warns delegators of withheld pay, a seat at risk, and a new voting key. */
export function Notices({ validator }: { readonly validator: Validator }): JSX.Element | null {
  const { id } = validator;
  const { value } = useQuery(`notices ${String(id)}`, () => connection().remote.notices(id), REFRESH_MS);
  if (value === undefined || !isOpen(validator)) return null;
  const { withheld, removableAtMs, newKeyAtMs } = value;
  const name = nameOf(validator);
  return (
    <>
      {withheld > 0 && (
        <Warning title={`${name} is losing ${withheld === 1 ? "all" : share(withheld)} of its rewards`}>
          It missed its turns to propose blocks. Your stake is safe, but earns less until the validator does its work
          again.
          {removableAtMs !== undefined &&
            validator.hasSeat &&
            ` Unless it comes back or its operator answers, it can lose its seat from ${moment(removableAtMs)}.`}
        </Warning>
      )}
      {newKeyAtMs !== undefined && (
        <Warning title={`${name} is changing its voting key`}>
          The new key is used from {moment(newKeyAtMs)}. That’s routine, but a thief who has the operator’s account
          would do it too. Stake that you unstake before then can’t be slashed for the new key.
        </Warning>
      )}
    </>
  );
}

/** Tells everybody that the deployment ends, because stake earns nothing after that. */
export function Retirement(): JSX.Element | null {
  const { value: height } = useQuery("last height", () => connection().remote.lastHeight(), REFRESH_MS);
  if (height === undefined || height === null) return null;
  return (
    <Warning title={`This network ends with block ${height.toLocaleString("en-US")}`}>
      Its validators have agreed to retire these contracts. Stake earns nothing after that block. You can unstake and
      withdraw as usual, with no deadline.
    </Warning>
  );
}

function Warning({ title, children }: { readonly title: string; readonly children: ComponentChildren }): JSX.Element {
  return (
    <div class="alert mild">
      <h2>
        <Icon name="warning" /> {title}
      </h2>
      <p>{children}</p>
    </div>
  );
}
