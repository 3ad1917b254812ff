import type { Hash } from "../../base/crypto/hash.ts";
import type { Anchor } from "../../protocol/api/views.ts";
import type * as Header from "../../protocol/Header.ts";
import type { FinalizedHeader } from "../../protocol/lightclient/finalizedHeader.ts";
import * as Proofs from "../../protocol/lightclient/proofs.ts";
import { TrustError, VerificationError, type TrustFault } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import type { Transport } from "../transport/transport.ts";
import type { Trust } from "./trust.ts";

/** What it takes to fetch a proof, and to verify it. */
export interface ProofReader {
  readonly transport: Transport;
  readonly trust: Trust;
}

/** Proves that a header is final, with any finalization at or above it. `source` is the endpoint that supplied the header. */
export function proveHeader(
  { transport, trust }: ProofReader,
  header: Header.Header,
  source: string,
  signal?: AbortSignal,
): Promise<FinalizedHeader> {
  const ask = (anchor: Anchor): Promise<FinalizedHeader> => {
    const kind = anchor === "nearest" ? "at-or-above" : "latest";
    const { request, schema } = Endpoints.finalization({ kind, height: header.height });
    return transport.ask(
      request,
      schema,
      async (finalized, endpoint) => {
        await trust.finalized(finalized, endpoint);
        const isSame = finalized.header.height === header.height;
        const history = isSame ? undefined : await historyPath(transport, header, finalized.header, signal, source);
        await trust.block({ header, finalized, ...(history !== undefined && { history }) }, source);
        return finalized;
      },
      signal,
    );
  };
  return withFreshAnchor(ask);
}

/** Proves that a block is in the history of a verified head. Without a `source`, the header came from the caller. */
export function historyPath(
  transport: Transport,
  header: Header.Header,
  head: Header.Header,
  signal: AbortSignal | undefined,
  source?: string,
): Promise<Hash[]> {
  const { request, schema } = Endpoints.historyProof(header.height, head.height);
  const check = (given: { readonly header: Header.Header; readonly path: Proofs.Path }, endpoint: string): Hash[] => {
    if (Proofs.verifyHistory(head, header, given.path)) return [...given.path];
    const { height } = header;
    const fault = { code: "not-in-history", height, head: head.height } as const;
    // An endpoint that proves another block at this height is honest, and our header is the false one.
    const isHonest = given.header.height === height && Proofs.verifyHistory(head, given.header, given.path);
    if (!isHonest) throw new VerificationError(endpoint, fault);
    throw source === undefined
      ? new TrustError(endpoint, { code: "foreign-block", height })
      : new VerificationError(source, fault);
  };
  return transport.ask(request, schema, check, signal);
}

/** Fault codes that mean that a finalization is too old to be trusted. */
export const TOO_OLD: ReadonlySet<string> = new Set<TrustFault["code"]>(["committee-not-trusted", "epoch-too-old"]);

/** Falls back to the latest finalization if the nearest one is too old to be trusted. */
export async function withFreshAnchor<T>(ask: (anchor: Anchor) => Promise<T>): Promise<T> {
  try {
    return await ask("nearest");
  } catch (error) {
    if (!(error instanceof TrustError) || !TOO_OLD.has(error.fault.code)) throw error;
    return ask("latest");
  }
}
