import type { Hex } from "../../base/codec/hex.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import { separator } from "../../protocol/Domain.ts";
import * as Header from "../../protocol/Header.ts";
import * as Checkpoint from "../../protocol/lightclient/checkpoint.ts";
import type { Height } from "../../protocol/scalars.ts";
import { withDeadline } from "../deadline.ts";
import { isUnverified, TrustError, type TrustFault } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import type { Transport } from "../transport/transport.ts";
import type { CommitteeSource } from "./committees.ts";
import { proveHeader, type ProofReader } from "./finality.ts";

/**
 * To a client with the wrong settings, every honest node looks like a liar. So before a call accuses a node, it looks for a
 * mismatch that explains the failure. A liar gains nothing by claiming one, because its response is rejected either way.
 */

/** Looks for one innocent cause. */
export type Inquiry = (endpoint: string, signal: AbortSignal) => Promise<TrustFault | undefined>;

const FIELDS = ["genesisHash", "l1ChainId", "stakeTable", "epochLength"] as const;

/** Compares the client's settings with what the node says about its own network, and then with the light client on L1. */
export function networkInquiries(
  expected: Pick<Endpoints.Status, "genesisHash" | "l1ChainId" | "epochLength"> & { readonly stakeTable: Hex },
  committees: CommitteeSource,
  transportTo: (endpoints: readonly string[]) => Transport,
): readonly Inquiry[] {
  const ofNode: Inquiry = async (endpoint, signal) => {
    const { request, schema } = Endpoints.status();
    const given = await transportTo([endpoint]).ask(request, schema, (status) => status, signal);
    const field = FIELDS.find((each) => given[each] !== expected[each]);
    return field && { code: "wrong-network", field, given: String(given[field]), expected: String(expected[field]) };
  };
  // Local networks share their addresses, so the L1 of one is easily taken for another's.
  const ofL1: Inquiry = async () => {
    const given = await committees.domain?.();
    const own = separator({ chainId: expected.l1ChainId, stakeTable: expected.stakeTable, salt: expected.genesisHash });
    return given === undefined || given === own ? undefined : { code: "wrong-l1" };
  };
  return [ofNode, ofL1];
}

/** Whether a checkpoint contradicts a block that is proven final, and so belongs to another network's light client. */
export async function findOtherCheckpoint(
  reader: ProofReader,
  { height, hash }: { readonly height: Height; readonly hash: Hash },
  signal: AbortSignal,
): Promise<TrustFault | undefined> {
  const { request, schema } = Endpoints.block(height);
  const { header, endpoint } = await reader.transport.ask(
    request,
    schema,
    (block, endpoint) => ({ ...block, endpoint }),
    signal,
  );
  if (header.height !== height || [Header.hash(header), Checkpoint.hash(Checkpoint.of(header))].includes(hash))
    return undefined;
  await proveHeader(reader, header, endpoint, signal);
  return { code: "foreign-checkpoint", height };
}

/** How long each inquiry may delay the error. */
const INQUIRY_MS = 2_000;

/** Returns a `TrustError` if an inquiry explains why a response was rejected, and otherwise the error itself. */
export async function diagnose(
  error: unknown,
  inquiries: readonly Inquiry[],
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  if (!isUnverified(error)) return error;
  const { endpoint } = error;
  for (const inquire of inquiries) {
    const fault = await withDeadline(clock, "the diagnosis", { signal, timeoutMs: INQUIRY_MS }, (limit) =>
      inquire(endpoint, limit),
    ).catch(() => undefined);
    if (fault !== undefined) return new TrustError(endpoint, fault, { cause: error });
  }
  return error;
}
