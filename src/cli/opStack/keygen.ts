import { toHex } from "../../base/codec/hex.ts";
import { report, type ReportOptions } from "../output/report.ts";
import { makeKeyFile } from "./keyFile.ts";

/** `crema op-sidecar keygen`. */
export function keygen(options: ReportOptions & { readonly out: string }): void {
  const publicKey = toHex(makeKeyFile(options.out));
  report(options, { text: publicKey, value: { publicKey, file: options.out } });
}
