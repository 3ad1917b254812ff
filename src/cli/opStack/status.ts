import * as z from "zod";

import { setExitCode } from "../../base/program/exit.ts";
import { print } from "../../base/program/terminal.ts";
import { EXIT_FAILURE } from "../../base/runtime/exitCode.ts";
import { readSidecarStatus } from "../../opstack/statusDocument.ts";

const answer = z.looseObject({ status: z.string(), isReady: z.boolean() });
const TIMEOUT_MS = 5_000;

/** `crema op-sidecar status`. */
export async function showStatus({ url, json }: { readonly url: string; readonly json?: boolean }): Promise<void> {
  const status = await readSidecarStatus({ url, fetch, timeoutMs: TIMEOUT_MS }, answer);
  print(json === true ? JSON.stringify(status) : status.status);
  if (!status.isReady) setExitCode(EXIT_FAILURE);
}
