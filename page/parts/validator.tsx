import type { ComponentChildren, JSX } from "preact";

import type { Validator } from "../../src/l1/staking/stakeData.ts";
import { useMarket, useNames, type Market } from "../stakes.ts";
import { EmptyState, Crumb, Icon, Loaded } from "./basics.tsx";

/** A validator's name, linked to its screen. */
export function ValidatorLink({ id }: { readonly id: number }): JSX.Element {
  const names = useNames();
  return <a href={`#/validators/${String(id)}`}>{names(id)}</a>;
}

interface OneValidatorProps {
  /** The id from the URL. */
  readonly id: string;
  readonly children: (validator: Validator, market: Market, refetch: () => void) => ComponentChildren;
}

/** Loads one validator for a screen, or shows "not found". */
export function OneValidator({ id, children }: OneValidatorProps): JSX.Element {
  const market = useMarket();
  return (
    <>
      <Crumb to="validators">Validators</Crumb>
      <Loaded answer={market}>
        {(found) => {
          const validator = found.validators.find((each) => String(each.id) === id);
          return validator === undefined ? (
            <Unknown id={id} market={found} />
          ) : (
            children(validator, found, market.refetch)
          );
        }}
      </Loaded>
    </>
  );
}

function Unknown({ id, market }: { readonly id: string; readonly market: Market }): JSX.Element {
  const listed = market.validators.length;
  const isUnlisted = Number(id) > listed && Number(id) <= listed + market.unlisted;
  return (
    <>
      <h1 class="sr">Validator not found</h1>
      <EmptyState
        title={isUnlisted ? `This page can’t show validator ${id}` : `There’s no validator ${id}`}
        text={
          isUnlisted
            ? `It lists only the oldest ${String(listed)}. Use the crema command for the others.`
            : "Check the number, or pick one from the list."
        }
      >
        <a class="btn" href="#/validators">
          See all validators
        </a>
      </EmptyState>
    </>
  );
}

export function Status({ validator }: { readonly validator: Validator }): JSX.Element | null {
  const { slashedAtMs, exitedAtMs, hasSeat } = validator;
  if (slashedAtMs !== undefined) return <span class="tag bad">Slashed</span>;
  if (exitedAtMs !== undefined) return <span class="tag">Exited</span>;
  return hasSeat ? null : <span class="tag">No seat</span>;
}

/** A link to the operator's website. The page loads nothing from it. */
export function Website({ of: domain }: { readonly of: string }): JSX.Element {
  return (
    <a href={`https://${domain}`} target="_blank" rel="external nofollow noopener noreferrer">
      {domain}
    </a>
  );
}

/** Warns about look-alike names, because anyone can choose any name. */
export function Namesakes({ validator }: { readonly validator: Validator }): JSX.Element | null {
  const { id, namesakes, website } = validator;
  const [other] = namesakes;
  if (other === undefined) return null;
  return (
    <div class="alert mild">
      <h2>
        <Icon name="warning" /> Another validator has the same or a similar name
      </h2>
      <p>
        This is validator {id}. The other one is <a href={`#/validators/${String(other)}`}>validator {other}</a>.{" "}
        {website === "" ? (
          "Ask the operator you trust for their number."
        ) : (
          <>
            Before you delegate, look for this number on <Website of={website} />.
          </>
        )}
      </p>
    </div>
  );
}
