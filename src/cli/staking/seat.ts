import { systemClock } from "../../base/runtime/clock.ts";
import { when } from "../../base/runtime/when.ts";
import type { Account, AccountOptions } from "./connection.ts";
import type { Plan } from "./plan.ts";

interface SeatOptions extends AccountOptions {
  readonly validator: number;
}

export async function take({ table }: Account, { validator: id }: SeatOptions): Promise<Plan> {
  const nextMs = Number(await table.nextRotationAt()) * 1_000;
  const next = nextMs <= systemClock.wallMs() ? "soon" : `on ${when(nextMs)} at the earliest`;
  return {
    title: `Take a seat for validator ${String(id)}`,
    terms: [
      ["takes effect", `when the next committee takes over. That committee will be created ${next}`],
      ["your node", "should be running by then. Being offline does not cost any stake"],
      ["you can lose", "the bond and stake, if two nodes vote with its key"],
    ],
    call: await table.takeSeat.populateTransaction(id),
    event: "SeatTaken",
    done: (event) => ({
      text: `Validator ${String(id)} has a seat. It will vote in the next committee.`,
      value: { validator: id, seat: Number(event("seat")) },
    }),
  };
}

export async function leave({ table }: Account, { validator: id }: SeatOptions): Promise<Plan> {
  return {
    title: `Give up the seat of validator ${String(id)}`,
    terms: [["your node", "must run until a committee without the validator has taken over"]],
    call: await table.leaveSeat.populateTransaction(id),
    event: "SeatLeft",
    done: (event) => ({
      text: `Validator ${String(id)} left its seat. Keep its node running until a committee without it has taken over.`,
      value: { validator: id, seat: Number(event("seat")) },
    }),
  };
}
