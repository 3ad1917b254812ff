import { lineWidth, printNotice } from "../../base/program/terminal.ts";
import { requestResumeSignature } from "../../node/admin/adminClient.ts";
import { AdminError } from "../../node/admin/adminMessages.ts";
import type { ResumeRefusal } from "../../protocol/api/resume.ts";
import { confirm } from "../output/confirm.ts";
import { paragraphs, report, type ReportOptions } from "../output/report.ts";

interface Options extends ReportOptions {
  readonly dataDir: string;
  readonly epoch: string;
  readonly block: string;
  readonly committee: string;
  readonly yes?: boolean;
}

const REASONS: Readonly<Record<string, string>> = {
  "no-signer": "the node has no usable voting key",
  "not-running": "the node is starting or stopping",
  "not-halted": "the node has not seen L1's light client expire or freeze",
  "unknown-committee": "the node has not seen this committee on L1",
  "committee-not-newer": "the committee must be newer than the one installed in the light client",
  "committee-not-trusted": "the light client no longer trusts this committee",
  "not-a-member": "this validator is not a member of the committee",
  "unknown-block": "the block is not in this node's chain",
  "block-below-checkpoint": "the block is older than L1's checkpoint",
  "epoch-out-of-bounds": "the epoch is outside the range that L1 accepts",
  "epoch-followed": "the epoch must be higher than the node's current epoch",
  "signer-refused": "the signer rejected the request",
} satisfies Record<ResumeRefusal["code"], string>;

function describeRefusal({ code, ...details }: Readonly<Record<string, unknown>>): string {
  const reason = REASONS[String(code)] ?? String(code);
  const values = Object.entries(details).map(([name, value]) => `${name}: ${String(value)}`);
  return values.length === 0 ? reason : `${reason} (${values.join(", ")})`;
}

/** `crema resume sign`. */
export async function signResume(options: Options): Promise<void> {
  const { dataDir, epoch, block, committee } = options;
  const terms = [
    ["last block", `${block}. All later blocks are dropped`],
    ["your validator", `will never vote in an epoch below ${epoch} again, or sign another block for this epoch`],
    ["check first", "that the other operators sign the same epoch, block and committee"],
  ] as const;
  printNotice(
    `\nResume the chain in epoch ${epoch}, with committee ${committee}\n\n${paragraphs(terms, lineWidth())}\n`,
  );
  if (options.yes !== true) await confirm(`resume in epoch ${epoch}`);
  const refusal = await requestResumeSignature(dataDir, { epoch, block, committee });
  if (refusal !== null) throw new AdminError(`nothing was signed: ${describeRefusal(refusal)}`);
  report(options, {
    text: `signed for committee ${committee}: the chain continues after ${block} in epoch ${epoch}`,
    value: { epoch, block, committee },
  });
}
