import type { Hex } from "../../../../base/codec/hex.ts";
import * as Calldata from "../../../../protocol/api/calldata.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import * as Checkpoint from "../../../../protocol/lightclient/checkpoint.ts";
import type { Height } from "../../../../protocol/scalars.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";
import type { ChainReader } from "./chainReader.ts";
import { confirmationAt, finalPlace } from "./confirmationHandlers.ts";
import type { ReadRing } from "./l1Ring.ts";
import type { Handlers } from "./table.ts";

interface Target extends Checkpoint.StoredCheckpoint {
  readonly validUntil?: string;
}

export function calldataHandlers(
  queries: GatewayQueries,
  reader: ChainReader,
  readRing: ReadRing,
  verifier: Hex | undefined,
): Pick<Handlers, "getCalldata"> {
  return {
    getCalldata: async ({ params: { namespace, hash }, query, caller }) => {
      const place = await finalPlace(queries, namespace, hash);
      // Only this part joins the queue for payloads, which must not stand still while L1 is slow.
      const confirm = () => caller.readPayload(() => confirmationAt(reader, namespace, place, "nearest"));
      if (query.kind === "certificate") return Calldata.byCertificate(await confirm());

      const { checkpoint, position } = query;
      const target =
        checkpoint === undefined || position === undefined
          ? await lastingCheckpoint(readRing, place.height)
          : givenCheckpoint({ height: checkpoint, position }, place.height);
      const { header: head } = await reader.block(target.height);
      const history = head.height === place.height ? [] : [...(await reader.historyPath(place.height, head))];
      const confirmation = await confirm();
      const block = {
        header: confirmation.header,
        checkpoint: Checkpoint.of(head),
        position: target.position,
        history,
      };
      return Calldata.byCheckpoint(confirmation, block, { verifier, validUntil: target.validUntil });
    },
  };
}

function givenCheckpoint(given: Checkpoint.StoredCheckpoint, height: Height): Target {
  if (given.height >= height) return given;
  const values = { checkpoint: given.height.toString(), height: height.toString() };
  const detail = `query checkpoint: must be at least ${values.height}, the height of the transaction's block`;
  throw new ProblemError("malformed-request", detail, values);
}

async function lastingCheckpoint(readRing: ReadRing, height: Height): Promise<Target> {
  const { kept, time } = await readRing();
  const chosen = Checkpoint.chooseLasting(kept, height, time);
  if (chosen !== undefined) {
    const validUntil = new Date(Number(Checkpoint.keptUntil(chosen.position, time)) * 1_000).toISOString();
    return { ...chosen, validUntil };
  }
  const values = { height: height.toString(), newest: kept[0]?.height.toString() ?? null };
  const detail = `L1 keeps no checkpoint at or above height ${values.height} yet; it keeps one every ${String(time.interval)} s at most`;
  const waitMs = Math.max(RETRY_AFTER_MS, Number(Checkpoint.secondsToNextKept(time)) * 1_000);
  throw new ProblemError("not-checkpointed", detail, values, waitMs);
}
