import { OptionError } from "../../base/program/options.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { when } from "../../base/runtime/when.ts";
import { attendanceAt } from "../../l1/contracts.ts";
import { findAttendance, readNotices } from "../../l1/staking/notices.ts";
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
      [
        "your node",
        "should be running by then. Being offline does not cost any stake, but it can cost rewards and the seat",
      ],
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

export async function answer({ client, book }: Account, { validator: id }: SeatOptions): Promise<Plan> {
  const address = await findAttendance(client.provider, book.stakeTable);
  if (address === undefined) throw new OptionError("these contracts are of release 0.1.0, which removes no seats");
  const { removableAtMs } = await readNotices(client.provider, book.stakeTable, id);
  const risk =
    removableAtMs === undefined
      ? "is not at risk, so this changes nothing"
      : `can be removed from ${when(removableAtMs)}`;
  return {
    title: `Answer for validator ${String(id)}`,
    terms: [
      ["its seat", risk],
      ["afterwards", "it is safe for at least a week. If the validator stays silent, you have to answer again"],
      ["its pay", "stays withheld until it proposes blocks"],
    ],
    call: await attendanceAt(address, client.provider).answer.populateTransaction(id),
    contract: "Attendance",
    event: "ValidatorAnswered",
    done: () => ({
      text: `Validator ${String(id)} cannot lose its seat for silence for at least a week.`,
      value: { validator: id },
    }),
  };
}
