import { accessSync, constants, existsSync } from "node:fs";
import { dirname } from "node:path";

import { OptionError } from "../../base/program/options.ts";
import { lineWidth, printNotice } from "../../base/program/terminal.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { requestRetirementSignature } from "../../node/admin/adminClient.ts";
import { AdminError } from "../../node/admin/adminMessages.ts";
import { CommitteeId, Height } from "../../protocol/scalars.ts";
import { confirm } from "../output/confirm.ts";
import { paragraphs, report, type ReportOptions } from "../output/report.ts";
import { formatSignatureFile } from "./signatureFile.ts";

interface Options extends ReportOptions {
  readonly dataDir: string;
  readonly height: bigint;
  readonly committee: bigint;
  readonly out: string;
  readonly yes?: boolean;
}

/** `crema retire sign`. */
export async function signRetirement(options: Options): Promise<void> {
  const { dataDir, out } = options;
  const retire = { height: Height(options.height), committee: CommitteeId(options.committee) };
  const { height, committee } = retire;
  // The signature is only a copy, but the file may be anything, such as a key.
  if (existsSync(out)) throw new OptionError(`${out} exists: choose another file with --out`);
  try {
    accessSync(dirname(out), constants.W_OK);
  } catch (error) {
    throw new OptionError(`cannot write ${out}, so nothing was signed: ${messageOf(error)}`);
  }
  const checked = await requestRetirementSignature(dataDir, { ...retire, isDryRun: true });
  if (checked.kind === "refused") throw new AdminError(`nothing was signed: ${checked.reason}`);
  const chain = checked.kind === "valid" ? checked.chain : undefined;
  const terms = [
    ["the node", dataDir],
    ...(chain === undefined
      ? []
      : [
          ["the network", `${chain.name}, with genesis hash ${chain.genesisHash}`] as const,
          ["its newest block", `is ${chain.height}`] as const,
        ]),
    ["with a quorum", `anyone can end the deployment with block ${height}. Nobody can undo that`],
    ["your signature", `cannot be taken back. It counts for as long as committee ${committee} can end the deployment`],
    [
      "check first",
      "that this is the network to end, that the rollups have moved by then, and that the other operators sign the same height and committee",
    ],
  ] as const;
  printNotice(`\nEnd this deployment with block ${height}\n\n${paragraphs(terms, lineWidth())}\n`);
  if (options.yes !== true) await confirm(`retire at block ${height}`);
  const outcome = await requestRetirementSignature(dataDir, { ...retire, isDryRun: false });
  if (outcome.kind !== "signed") {
    throw new AdminError(
      `nothing was signed: ${outcome.kind === "refused" ? outcome.reason : "the node only checked"}`,
    );
  }
  writeFileDurably(out, formatSignatureFile({ ...retire, key: outcome.key, signature: outcome.signature }));
  report(options, {
    text: `The signature is in ${out}. Give that file to whoever runs \`crema retire send\`.`,
    value: { height, committee, file: out },
  });
}
