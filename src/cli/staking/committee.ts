import { busy } from "../../base/program/terminal.ts";
import { when } from "../../base/runtime/when.ts";
import { atOneBlock } from "../../l1/rpc/atOneBlock.ts";
import { MEMBER_BYTES } from "../../protocol/Committee.ts";
import { iso, penalty } from "../output/format.ts";
import { columns, report, table } from "../output/report.ts";
import { withL1, type Account, type AccountOptions, type L1Options, type Readable } from "./connection.ts";
import type { Plan } from "./plan.ts";
import { validatorWithTerms } from "./terms.ts";

export async function rotate({ table: contract, token }: Account): Promise<Plan> {
  return {
    title: "Create the next committee from the seats",
    terms: [["you pay", "only the fee. Relayers also do this automatically"]],
    call: await contract.rotate.populateTransaction(),
    event: "CommitteeCreated",
    done: (event) => {
      const members = (event("members").length - 2) / (2 * MEMBER_BYTES);
      const [id, stake] = [Number(event("id")), BigInt(event("stake"))];
      return {
        text: `Committee ${String(id)} has ${String(members)} members and a stake of ${token.show(stake)}.`,
        value: { committee: id, members, stake: token.plain(stake) },
      };
    },
  };
}

export async function settle(
  account: Account,
  { validator: id }: AccountOptions & { validator: number },
): Promise<Plan> {
  const { table: contract, token } = account;
  const { validator } = await validatorWithTerms(account, id);
  return {
    title: `Apply the penalty of validator ${String(id)}`,
    terms: [["its delegators", `lose ${penalty(validator.penalty)} of their stake, and can withdraw the rest`]],
    call: await contract.settle.populateTransaction(id),
    event: "ValidatorSettled",
    done: (event) => {
      const burned = BigInt(event("burned"));
      return {
        text: `Validator ${String(id)} lost ${token.show(burned)}. The remaining stake can be undelegated.`,
        value: { validator: id, burned: token.plain(burned), penalty: penalty(BigInt(event("penalty"))) },
      };
    },
  };
}

export async function seats(options: L1Options): Promise<void> {
  await withL1(options, async (l1) => {
    const { token } = l1;
    const reading = atOneBlock(l1.client.provider, (blockTag) => readSeats(l1, blockTag));
    const { committee, nextMs, isDue, taken } = await busy("Reading the seats", reading, options);
    const facts = table([
      ["newest committee", committee === 0 ? "none yet" : String(committee)],
      ["next one due", isDue ? "now" : when(nextMs)],
    ]);
    const rows = taken.map(({ seat, validator, stake }) => [String(seat), String(validator), token.show(stake)]);
    report(options, {
      text: rows.length === 0 ? facts : `${facts}\n\n${columns(["seat", "validator", "stake"], rows)}`,
      value: {
        committee,
        nextRotationAt: iso(nextMs),
        seats: taken.map((each) => ({ ...each, stake: token.plain(each.stake) })),
      },
    });
  });
}

async function readSeats({ table: contract, client, stakes }: Readable, blockTag: number) {
  const [all, committee, next, { timestamp }] = await Promise.all([
    contract.seats({ blockTag }),
    contract.committeeCount({ blockTag }),
    contract.nextRotationAt({ blockTag }),
    client.latestBlock(),
  ]);
  const pools = new Map((await stakes.listed([...all].map(Number), blockTag)).map(({ id, stake }) => [id, stake]));
  // Copy the ethers `Result` first, because its `flatMap` does not allow empty results.
  const taken = [...all].flatMap((id, seat) =>
    id === 0n ? [] : [{ seat, validator: Number(id), stake: pools.get(Number(id)) ?? 0n }],
  );
  return { committee: Number(committee), nextMs: Number(next) * 1_000, isDue: next <= timestamp, taken };
}
