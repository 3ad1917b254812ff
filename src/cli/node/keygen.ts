import { toHex } from "../../base/codec/hex.ts";
import { keyHash } from "../../base/crypto/bls.ts";
import { readNewPassword } from "../../base/program/keystore.ts";
import { busy } from "../../base/program/terminal.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { nodeFileSystem } from "../../base/storage/nodeFileSystem.ts";
import { readClusterFile } from "../../l1/deployment/clusterFile.ts";
import { openBls } from "../../node/setup/openBls.ts";
import { createValidatorKeys } from "../../node/signer/validatorKeys.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import { report, table, type ReportOptions } from "../output/report.ts";

interface Options extends ReportOptions {
  readonly keyDir: string;
  readonly keyPasswordFile: string;
  readonly clusterFile: string;
}

/** `crema keygen`. */
export async function keygen(options: Options): Promise<void> {
  const genesis = Genesis.hash(readClusterFile(options.clusterFile));
  const password = await readNewPassword(options.keyPasswordFile);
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
}
