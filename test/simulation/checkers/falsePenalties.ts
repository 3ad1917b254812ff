import type { PeerId } from "../../../src/node/network/transport.ts";
import type { Complaint } from "../network.ts";
import type { Violation } from "./violation.ts";

/** An honest node never penalizes another honest node, whatever the network does to its messages. */
export function checkFalsePenalties(complaints: readonly Complaint[], honest: ReadonlySet<PeerId>): Violation[] {
  return complaints
    .filter(({ by, against, offence }) => honest.has(by) && honest.has(against) && offence !== "slow-answer")
    .map(({ by, against, offence }) => ({
      property: "false-penalty",
      detail: `${by} reported ${offence} against ${against}`,
    }));
}
