import { toJson } from "../../base/codec/json.ts";
import { ExpectedError } from "../../base/runtime/exitCode.ts";
import { when } from "../../base/runtime/when.ts";
import * as Calldata from "../../protocol/api/calldata.ts";
import type { Confirmation } from "../../protocol/lightclient/confirmation.ts";
import { iso } from "../output/format.ts";
import type { ReportOptions } from "../output/report.ts";
import type { Session } from "./session.ts";
import { wanted, type Wanted, type WantedOptions } from "./wanted.ts";

export interface ProveOptions extends WantedOptions, ReportOptions {
  readonly certificate?: boolean;
  /** In seconds. */
  readonly timeout: number;
}

export class UnknownTransactionError extends ExpectedError {
  override readonly name = "UnknownTransactionError";
}

const MINUTE_MS = 60_000;

/** `crema prove`. */
export async function prove(session: Session, options: ProveOptions): Promise<void> {
  const timeoutMs = options.timeout * 1_000;
  for await (const each of wanted(options, session.input)) {
    const confirmation = await confirmationOf(session, each, timeoutMs);
    const proof =
      options.certificate === true
        ? Calldata.byCertificate(confirmation)
        : await lastingProof(session, confirmation, timeoutMs);
    if (!(await session.print(options.json === true ? toJson(proof) : describe(proof)))) return;
  }
}

async function confirmationOf(
  { client }: Session,
  { namespace, hash }: Wanted,
  timeoutMs: number,
): Promise<Confirmation> {
  const found = await client.confirmation(namespace, hash, { timeoutMs });
  if (found !== undefined) return found;
  const { kind } = await client.transaction(namespace, hash, { timeoutMs });
  if (kind !== "unknown") return client.waitForFinality(namespace, hash, { timeoutMs });
  throw new UnknownTransactionError(
    `no node knows transaction ${hash} in namespace ${String(namespace)}: use the hash that \`crema submit\` or \`crema follow\` prints, which is not an Ethereum transaction's hash`,
  );
}

async function lastingProof(
  session: Session,
  confirmation: Confirmation,
  timeoutMs: number,
): Promise<Calldata.EncodedProof> {
  let isAnnounced = false;
  const onWait = (soonestMs = 0): void => {
    if (isAnnounced) return;
    isAnnounced = true;
    const due =
      soonestMs > MINUTE_MS
        ? `The next is due in ${String(Math.ceil(soonestMs / MINUTE_MS))} minutes; --certificate does not wait.`
        : "A relayer has to post it.";
    session.notice(
      `Waiting until L1 keeps a checkpoint at or above block ${String(confirmation.header.height)}. ${due}`,
    );
  };
  const { block, validUntilMs } = await session.client.waitForProof(confirmation, session.checkpoints, {
    timeoutMs,
    onWait,
  });
  const facts = { verifier: session.verifier, validUntil: iso(validUntilMs) ?? undefined };
  return Calldata.byCheckpoint(confirmation, block, facts);
}

/** Long values have a line of their own, so that they are easy to copy. */
function describe({ hash, height, validUntil, validity, to, calldata, proof }: Calldata.EncodedProof): string {
  // `when` rounds up, which would promise too much.
  const lasts =
    validUntil === undefined ? validity : `valid until at least ${when(Date.parse(validUntil) - MINUTE_MS)}`;
  const call =
    to === undefined || calldata === undefined ? [] : [`Calldata for ConfirmationVerifier at ${to}:\n${calldata}`];
  return [
    `Transaction ${hash} is final in block ${String(height)}.\nThis proof is ${lasts}.`,
    ...call,
    `The ABI-encoded ConfirmedTransaction, for your own contract:\n${proof}`,
  ].join("\n\n");
}
