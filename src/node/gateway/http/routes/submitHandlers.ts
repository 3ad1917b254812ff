import type { Hash } from "../../../../base/crypto/hash.ts";
import { unreachable } from "../../../../base/runtime/assert.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import type { SubmitOutcome } from "../../../../protocol/api/submission.ts";
import type { BlockLimits } from "../../../../protocol/ClusterConfig.ts";
import type { NamespaceId } from "../../../../protocol/scalars.ts";
import * as Transaction from "../../../../protocol/Transaction.ts";
import { ProblemError } from "../errors/problem.ts";
import { TREES_MAX, type ChainReader } from "./chainReader.ts";
import type { Handlers } from "./table.ts";
import type { Waiters } from "./waiters.ts";

type SubmitHandlers = Pick<Handlers, "submitTransaction">;

export function submitHandlers(
  queries: GatewayQueries,
  reader: ChainReader,
  waiters: Waiters,
  limits: () => BlockLimits,
): SubmitHandlers {
  /**
   * API-9: a receipt for an old transaction requires reading a payload from disk, so clients must use the confirmation
   * route instead.
   */
  async function isOld(namespace: NamespaceId, hash: Hash): Promise<boolean> {
    const place = await queries.transaction(namespace, hash);
    return place.kind === "finalized" && place.height + BigInt(TREES_MAX) <= (await queries.status()).height;
  }

  return {
    submitTransaction: async ({ params: { namespace }, query, body, caller }) => {
      const transaction =
        query.lease === undefined
          ? Transaction.plain(namespace, body.data)
          : Transaction.leased(namespace, body.data, query.lease);
      const bytes = transaction.envelope.length;
      checkLength(bytes, limits().transactionBytesMax);
      const hash = Transaction.hash(transaction);
      const outcome = await queries.submit(transaction, caller.address, hash);
      if (outcome.kind === "accepted" && outcome.lease !== undefined) caller.usedLease(outcome.lease);
      if (query.wait !== "true") {
        refuseUnlessAccepted(outcome);
        return { namespace, hash };
      }
      // A waiting client does not care who submitted the transaction first.
      if (outcome.kind !== "duplicate" || (await isOld(namespace, hash))) refuseUnlessAccepted(outcome);
      const place = await waiters.finality({ namespace, hash, bytes }, caller);
      if (place === undefined) return { namespace, hash };
      const block = await reader.block(place.height);
      const inclusion = await reader.inclusion(block, namespace, place.index);
      return { namespace, hash, receipt: { ...(await reader.confirm(block.header, "nearest")), ...inclusion } };
    },
  };
}

/** An envelope above the limit in force cannot be in a block. */
function checkLength(bytes: number, maximum: number): void {
  if (bytes > maximum) throw refusalOf({ kind: "too-large", bytes, maximum });
}

function refuseUnlessAccepted(outcome: SubmitOutcome): void {
  if (outcome.kind !== "accepted") throw refusalOf(outcome);
}

export function refusalOf(outcome: Exclude<SubmitOutcome, { kind: "accepted" }>): ProblemError {
  switch (outcome.kind) {
    case "duplicate":
      return new ProblemError("duplicate-transaction", "this node already has an identical transaction", {
        hash: outcome.hash,
      });
    case "too-large": {
      const { bytes, maximum } = outcome;
      const detail = `the transaction is ${String(bytes)} bytes including its envelope; the limit is ${String(maximum)}`;
      return new ProblemError("transaction-too-large", detail, { bytes, maximum });
    }
    case "invalid":
      return new ProblemError("invalid-transaction", outcome.reason);
    case "overloaded":
      return new ProblemError(
        "overloaded",
        "retry shortly, or lease more bandwidth if this keeps happening",
        {},
        outcome.retryAfterMs,
      );
    case "not-ready":
      return new ProblemError("not-ready", outcome.reason, {}, outcome.retryAfterMs);
    default:
      return unreachable(outcome, "submit outcome");
  }
}
