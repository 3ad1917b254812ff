import type { Command } from "commander";

import { toHex } from "../codec/hex.ts";
import { keyHash } from "../crypto/bls.ts";
import { readClusterFile } from "../l1/deployment/clusterFile.ts";
import { openBls } from "../node/setup/openBls.ts";
import { readPasswordFile } from "../program/keystore.ts";
import { busy } from "../program/terminal.ts";
import * as Genesis from "../protocol/Genesis.ts";
import { systemRandom } from "../runtime/random.ts";
import { createValidatorKeys } from "../signer/validatorKeys.ts";
import { nodeFileSystem } from "../storage/nodeFileSystem.ts";
import { addJsonOption, report, table, type ReportOptions } from "./report.ts";

interface Options extends ReportOptions {
  readonly keyDir: string;
  readonly keyPasswordFile: string;
  readonly clusterFile: string;
}

/** `crema keygen`. */
export function addKeygen(program: Command): void {
  addJsonOption(program.command("keygen"))
    .description("create the keys of a validator (EIP-2335) and the signing record that protects them")
    .requiredOption(
      "--key-dir <directory>",
      "directory for the keys; must be new or empty, because keys are never overwritten",
    )
    .requiredOption("--key-password-file <file>", "file whose first line is the new password; chmod 600")
    .requiredOption("--cluster-file <file>", "cluster config of the network")
    .action(async (options: Options) => {
      const genesis = Genesis.hash(readClusterFile(options.clusterFile));
      const password = await readPasswordFile(options.keyPasswordFile);
      const making = createValidatorKeys({
        fileSystem: nodeFileSystem,
        directory: options.keyDir,
        password,
        genesis,
        random: systemRandom,
        bls: await openBls(),
      });
      const keys = await busy("Creating the keys", making, options);
      const made = {
        keyDir: options.keyDir,
        keyHash: keyHash(keys.voting.publicKey),
        transportKey: toHex(keys.transport.publicKey).slice(2),
      };
      report(options, {
        text: table([
          ["keys", made.keyDir],
          ["voting key", `${made.keyHash} (hash)`],
          ["transport key", made.transportKey],
        ]),
        value: made,
      });
    });
}
