import type { Hash } from "../../base/crypto/hash.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { ProblemCode } from "../../protocol/api/problemKinds.ts";
import * as Confirmation from "../../protocol/lightclient/confirmation.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import * as Transaction from "../../protocol/Transaction.ts";
import { hasCode, isTransient, VerificationError } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import { withFreshAnchor, type ProofReader } from "../trust/finality.ts";
import { requireProven, type Trust } from "../trust/trust.ts";

export interface Confirmer extends ProofReader {
  readonly clock: Clock;
  /** Minimum polling interval for a pending transaction. */
  readonly pollMs: number;
}

/** Problem codes that mean that the transaction is not final yet. */
const NOT_FINAL: readonly ProblemCode[] = ["unknown-transaction", "transaction-pending"];

/** Undefined while the transaction is not final. */
export function confirmation(
  { transport, trust }: ProofReader,
  namespace: NamespaceId,
  transaction: Hash,
  signal: AbortSignal,
): Promise<Confirmation.Confirmation | undefined> {
  const verified = withFreshAnchor((anchor) => {
    const { request, schema } = Endpoints.confirmation(namespace, transaction, anchor);
    return transport.ask(
      request,
      schema,
      async (given, endpoint) => {
        const hash = Transaction.hash(given);
        if (hash !== transaction) {
          throw new VerificationError(endpoint, { code: "wrong-transaction", given: hash, expected: transaction });
        }
        await requireConfirmed(trust, namespace, given, endpoint);
        return given;
      },
      signal,
    );
  });
  return unless(NOT_FINAL, verified);
}

/** Throws `VerificationError` unless it is proven that a final block contains the transaction. */
export async function requireConfirmed(
  trust: Trust,
  namespace: NamespaceId,
  given: Confirmation.Confirmation,
  endpoint: string,
): Promise<void> {
  requireProven(Confirmation.verifyInclusion(given.header, namespace, given), endpoint);
  await trust.block(given, endpoint);
}

/** Long-polls the endpoints until the transaction is final. */
export async function waitForFinality(
  confirmer: Confirmer,
  namespace: NamespaceId,
  transaction: Hash,
  signal: AbortSignal,
): Promise<Confirmation.Confirmation> {
  const { transport, clock, pollMs } = confirmer;
  const { request, schema } = Endpoints.finalPlace(namespace, transaction);
  for (;;) {
    const askedAtMs = clock.monotonicMs();
    const place = await unlessUnavailable(transport.ask(request, schema, ({ kind }) => kind, signal));
    if (place === "finalized") {
      const found = await unlessUnavailable(confirmation(confirmer, namespace, transaction, signal));
      if (found !== undefined) return found;
    }
    await sleep(clock, askedAtMs + pollMs - clock.monotonicMs(), signal);
  }
}

/** Returns undefined if the endpoints reject the request with one of these codes. */
export async function unless<T>(codes: readonly ProblemCode[], answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (hasCode(error, codes)) return undefined;
    throw error;
  }
}

/** Returns undefined if no endpoint is available at the moment. */
export async function unlessUnavailable<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (isTransient(error)) return undefined;
    throw error;
  }
}
