import type { Command } from "commander";
import * as z from "zod";

import { readSidecarStatus } from "../../http/statusDocument.ts";
import { setExitCode } from "../../program/exit.ts";
import { httpUrl } from "../../program/options.ts";
import { print } from "../../program/terminal.ts";
import { EXIT_FAILURE } from "../../runtime/exitCode.ts";

const answer = z.looseObject({ status: z.string(), isReady: z.boolean() });
const TIMEOUT_MS = 5_000;

/** `crema op-sidecar status`. */
export function addOpStatus(group: Command): void {
  group
    .command("status")
    .description("show in one sentence what a sidecar is doing")
    .option("--url <address>", "the address that op-node uses for the sidecar", httpUrl, "http://127.0.0.1:7300")
    .option("--json", "print everything as JSON")
    .action(async ({ url, json }: { readonly url: string; readonly json?: boolean }) => {
      const status = await readSidecarStatus({ url, fetch, timeoutMs: TIMEOUT_MS }, answer);
      print(json === true ? JSON.stringify(status) : status.status);
      if (!status.isReady) setExitCode(EXIT_FAILURE);
    });
}
