import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

import type { Bls } from "../../base/crypto/bls.ts";
import { createNativeBls } from "../../base/crypto/blsNative.ts";

const CHECK = fileURLToPath(new URL("../../base/crypto/knownSignature.ts", import.meta.url));
const TIMEOUT_MS = 60_000;

export class BlsUnavailableError extends Error {
  override readonly name = "BlsUnavailableError";

  constructor(reason: string) {
    super(`signatures cannot be checked on this machine: @chainsafe/blst ${reason}`);
  }
}

/**
 * Loads the native BLS library. The library crashes on processors that it was not built for, so a child process first
 * tests it on a known signature. Rejects with `BlsUnavailableError`.
 */
export async function openBls(check = CHECK): Promise<Bls> {
  await new Promise<void>((resolve, reject) => {
    execFile(process.execPath, [check], { timeout: TIMEOUT_MS }, (error, _, output) => {
      if (error === null) resolve();
      else reject(new BlsUnavailableError(causeOf(error.signal, output)));
    });
  });
  return createNativeBls();
}

function causeOf(signal: NodeJS.Signals | null | undefined, output: string): string {
  if (signal === "SIGILL") return "uses an instruction that this processor does not have (SIGILL)";
  if (signal === "SIGTERM") return `did not respond within ${String(TIMEOUT_MS)} ms`;
  if (typeof signal === "string") return `crashed (${signal})`;
  const line = output.split("\n").find((text) => /^\w*Error: /.test(text));
  return `failed: ${line ?? output.slice(0, 200)}`;
}
