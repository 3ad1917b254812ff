import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { isL1Unavailable } from "../../l1/rpc/l1Errors.ts";
import * as Header from "../../protocol/Header.ts";
import * as Checkpoint from "../../protocol/lightclient/checkpoint.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import * as L1Proofs from "../../protocol/lightclient/l1Proofs.ts";
import type { NamespaceContent } from "../blocks/verifiedBlock.ts";
import type { CallOptions } from "../deadline.ts";
import { hasCode, isTransient } from "../errors.ts";
import type { Transport } from "../transport/transport.ts";
import { CheckpointsUnknownError, type CheckpointSource } from "./checkpointSource.ts";
import { namespaceProofOf, proveAgainst, type NamespaceProofOnL1 } from "./l1Proof.ts";

/** On mainnet, L1 keeps a checkpoint once an hour, and a relayer may be late. */
export const PROOF_TIMEOUT_MS = 3 * 3_600_000;
/** About one L1 block. */
const POLL_MS_MAX = 12_000;
const POLLS_PER_INTERVAL = 5;

export interface WaitForProofOptions extends CallOptions {
  /** Called whenever the call has to wait for a checkpoint, with the time until L1 can keep the next one, if it is known. */
  readonly onWait?: (soonestMs: number | undefined) => void;
}

export interface Lasting {
  /**
   * The earliest time at which L1 may replace the checkpoint, in milliseconds since 1970. Only a proven fork ends the proof
   * sooner. Undefined if the `CheckpointSource` has no `ringTime`.
   */
  readonly validUntilMs: number | undefined;
}

export interface LastingProof extends L1Proofs.TransactionProofOnL1, Lasting {
  /** The same proof as the argument for `Confirmation.checkConfirmed`, in your own contract. */
  readonly confirmed: L1Proofs.ConfirmedTransaction;
}

export type LastingNamespaceProof = NamespaceProofOnL1 & Lasting;

export interface Prover {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly pollMs: number;
  /** How long to keep retrying if L1 or the nodes stop responding during the wait. */
  readonly outageTimeoutMs: number;
}

interface Wait extends Pick<WaitForProofOptions, "onWait"> {
  readonly signal: AbortSignal;
}

interface LastingBlock extends Lasting {
  readonly block: L1Proofs.BlockProof;
}

export async function waitForProof(
  prover: Prover,
  confirmation: Confirmation,
  source: CheckpointSource,
  wait: Wait,
): Promise<LastingProof> {
  const { block, validUntilMs } = await waitForBlock(prover, confirmation.header, source, wait);
  const proof = L1Proofs.transactionProofOnL1(confirmation, block);
  return { ...proof, confirmed: L1Proofs.checkpointedTransaction(proof), validUntilMs };
}

export async function waitForNamespaceProof(
  prover: Prover,
  content: NamespaceContent,
  source: CheckpointSource,
  wait: Wait,
): Promise<LastingNamespaceProof> {
  const { block, validUntilMs } = await waitForBlock(prover, content.header, source, wait);
  return { ...namespaceProofOf(content, block), validUntilMs };
}

/** Polls L1 until its ring has a checkpoint at or above the block that will stay there. */
async function waitForBlock(
  { transport, clock, pollMs, outageTimeoutMs }: Prover,
  header: Header.Header,
  source: CheckpointSource,
  { signal, onWait }: Wait,
): Promise<LastingBlock> {
  // A failure of the very first attempt is more likely a wrong URL than an outage.
  let patientUntilMs = -Infinity;
  let pauseMs = pollMs;
  for (;;) {
    signal.throwIfAborted();
    try {
      // In this order, an entry that is written in between looks short-lived, and not the other way round.
      const time = await source.ringTime?.();
      const stored = await source.checkpoints(header.height).catch((error: unknown) => {
        // The event of the next checkpoint will be there.
        if (error instanceof CheckpointsUnknownError) return [];
        throw error;
      });
      const chosen = Checkpoint.chooseLasting(stored, header.height, time);
      if (chosen !== undefined) {
        const target = { ...chosen, hash: chosen.blockHash, hashOf: Header.hash };
        const validUntilMs = time && Number(Checkpoint.keptUntil(chosen.position, time)) * 1_000;
        return { block: await proveAgainst(transport, header, target, signal), validUntilMs };
      }
      patientUntilMs = clock.monotonicMs() + outageTimeoutMs;
      if (time !== undefined) pauseMs = Math.min(POLL_MS_MAX, (Number(time.interval) * 1_000) / POLLS_PER_INTERVAL);
      onWait?.(time && Number(Checkpoint.secondsToNextKept(time)) * 1_000);
    } catch (error) {
      if (!mayBeOutage(error) || clock.monotonicMs() >= patientUntilMs) throw error;
    }
    await sleep(clock, pauseMs, signal);
  }
}

/** A node that lacks the checkpoint's block is only behind. */
function mayBeOutage(error: unknown): boolean {
  if (isTransient(error) || hasCode(error, ["unknown-block"]) || isL1Unavailable(error)) return true;
  if (typeof error !== "object" || error === null) return false;
  // ethers wraps the errors of its providers, and has these codes for a failed connection.
  if ("error" in error && isL1Unavailable(error.error)) return true;
  return "code" in error && CONNECTION_CODES.includes(String(error.code));
}

const CONNECTION_CODES = ["NETWORK_ERROR", "SERVER_ERROR", "TIMEOUT", "ECONNREFUSED", "ECONNRESET", "ETIMEDOUT"];
