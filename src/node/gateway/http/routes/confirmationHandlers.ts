import type { Hash } from "../../../../base/crypto/hash.ts";
import { expectPresent } from "../../../../base/runtime/assert.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import type { Anchor } from "../../../../protocol/api/views.ts";
import type { Confirmation } from "../../../../protocol/lightclient/confirmation.ts";
import type { Height, NamespaceId } from "../../../../protocol/scalars.ts";
import { ProblemError } from "../errors/problem.ts";
import type { ChainReader } from "./chainReader.ts";
import type { Handlers } from "./table.ts";
import type { Waiters } from "./waiters.ts";

/** Roughly one block interval. */
const PENDING_RETRY_MS = 1_000;

type ConfirmationHandlers = Pick<Handlers, "getTransaction" | "getConfirmation">;

export function confirmationHandlers(
  queries: GatewayQueries,
  reader: ChainReader,
  waiters: Waiters,
): ConfirmationHandlers {
  return {
    getTransaction: async ({ params: { namespace, hash }, query, caller }) => {
      const final = query.wait === "true" && (await waiters.finality({ namespace, hash, bytes: 0 }, caller));
      return final || queries.transaction(namespace, hash);
    },
    getConfirmation: async ({ params: { namespace, hash }, query }) =>
      confirmationAt(reader, namespace, await finalPlace(queries, namespace, hash), query.anchor ?? "nearest"),
  };
}

interface Place {
  readonly height: Height;
  readonly index: number;
}

/** Throws `ProblemError` unless the transaction is final. */
export async function finalPlace(queries: GatewayQueries, namespace: NamespaceId, hash: Hash): Promise<Place> {
  const place = await queries.transaction(namespace, hash);
  const values = { namespace: namespace.toString(), transaction: hash };
  if (place.kind === "pending") {
    throw new ProblemError(
      "transaction-pending",
      "the transaction is waiting to be included",
      values,
      PENDING_RETRY_MS,
    );
  }
  if (place.kind === "unknown") {
    throw new ProblemError(
      "unknown-transaction",
      "the transaction is neither pending nor finalized on this node",
      values,
    );
  }
  return place;
}

export async function confirmationAt(
  reader: ChainReader,
  namespace: NamespaceId,
  place: Place,
  anchor: Anchor,
): Promise<Confirmation> {
  const block = await reader.block(place.height);
  const part = (await reader.payload(block)).find((candidate) => candidate.namespace === namespace);
  const envelope = expectPresent(part?.envelopes[place.index], "the indexed transaction");
  const inclusion = await reader.inclusion(block, namespace, place.index);
  return { ...(await reader.confirm(block.header, anchor)), ...inclusion, envelope };
}
