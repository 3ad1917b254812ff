import * as z from "zod";

import { setExitCode } from "../../base/program/exit.ts";
import { print, printNotice } from "../../base/program/terminal.ts";
import { EXIT_FAILURE } from "../../base/runtime/exitCode.ts";
import { readSidecarStatus, readSignerStatus } from "../../opstack/statusDocument.ts";

const answer = z.looseObject({
  status: z.string(),
  isReady: z.boolean(),
  forks: z.array(z.looseObject({ warning: z.string() })).optional(),
  lease: z.looseObject({ warning: z.string().optional() }).optional(),
});
const signerAnswer = z.looseObject({ status: z.string(), ready: z.boolean() });
const TIMEOUT_MS = 5_000;

interface Options {
  readonly url: string;
  readonly json?: boolean;
}

/** `crema op-sidecar status`. */
export async function showStatus({ url, json }: Options): Promise<void> {
  const status = await readSidecarStatus({ url, fetch, timeoutMs: TIMEOUT_MS }, answer);
  print(json === true ? JSON.stringify(status) : status.status);
  if (json !== true && status.lease?.warning !== undefined) printNotice(`warning: ${status.lease.warning}`);
  if (json !== true) for (const { warning } of status.forks ?? []) printNotice(`warning: ${warning}`);
  if (!status.isReady) setExitCode(EXIT_FAILURE);
}

/** `crema op-signer status`. */
export async function showSignerStatus({ url, json }: Options): Promise<void> {
  const status = await readSignerStatus({ url, fetch, timeoutMs: TIMEOUT_MS }, signerAnswer);
  print(json === true ? JSON.stringify(status) : status.status);
  if (!status.ready) setExitCode(EXIT_FAILURE);
}
