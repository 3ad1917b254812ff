import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { expect, it, onTestFinished } from "vitest";

import { localClusterConfig } from "../../localnet/localCluster.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { readClusterFile } from "../../src/l1/deployment/clusterFile.ts";
import { readSignerConfig } from "../../src/node/setup/signerConfig.ts";
import { runSigner } from "../../src/node/setup/signerProcess.ts";
import { createValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { book } from "../l1/fakeL1.ts";

it("a remote signer logs `ready` only once a key can sign", async () => {
  const base = mkdtempSync(join(tmpdir(), "crema-signer-"));
  onTestFinished(() => rmSync(base, { recursive: true }));
  const file = (name: string, text: string): string => {
    writeFileSync(join(base, name), text, { mode: 0o600 });
    return join(base, name);
  };
  const clusterFile = file("cluster.json", JSON.stringify(localClusterConfig(1, 1_000)));
  const genesis = Genesis.hash(readClusterFile(clusterFile));
  const [keyDir, password] = [join(base, "keys"), "pass"];
  const ports = { fileSystem: nodeFileSystem, bls: await createNativeBls(), random: systemRandom };
  await createValidatorKeys({ ...ports, directory: keyDir, password, genesis, derivation: "pbkdf2" });
  const [record, away] = [join(keyDir, "voting-1-record"), join(base, "away")];
  renameSync(record, away);
  const flags = {
    listen: join(base, "signer.sock"),
    keyDir,
    keyPasswordFile: file("password", password),
    clusterFile,
    addressBook: file("addresses.json", JSON.stringify({ ...book, genesisHash: genesis })),
  };
  const lines: string[] = [];
  const note = (message: string): void => void lines.push(message);
  const stop = new AbortController();
  const logger = { ...silentLogger, info: note, error: note };
  const running = runSigner(readSignerConfig({ flags, env: {} }), logger, stop.signal);
  await expect.poll(() => lines).toContain("started");
  expect(lines).toEqual([expect.stringContaining("record is lost"), "started"]);
  renameSync(away, record);
  await expect.poll(() => lines).toContain("ready");
  stop.abort();
  await running;
});
