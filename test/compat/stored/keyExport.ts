import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import * as z from "zod";

import { crema, flags } from "../program.ts";
import { subfolder, writeSecret, type Stage } from "./stage.ts";

const record = z.object({ genesisHash: z.string(), publicKey: z.string(), closedEpoch: z.string() });
const exportSchema = z.object({
  transport: z.unknown(),
  voting: z.array(z.object({ number: z.int(), key: z.unknown(), record })).min(1),
});

/** A validator may leave a machine that runs the release for one that runs the current version. */
export async function checkKeyExport(stage: Stage): Promise<void> {
  const { released, current, dataDir } = stage;
  const folder = subfolder(stage, "keys");
  const keyPasswordFile = writeSecret(join(folder, "password"), "a password for this test only");
  const keysIn = (name: string): readonly string[] =>
    flags({ keyDir: join(folder, name), keyPasswordFile, clusterFile: join(dataDir, "cluster.json") });
  const [first, second] = [join(folder, "first.json"), join(folder, "second.json")];
  await crema(released, ["keygen", ...keysIn("old")]);
  await crema(released, ["keys", "export", ...keysIn("old"), "--out", first]);
  await crema(current, ["keys", "import", ...keysIn("new"), "--in", first]);
  // A second export shows what has arrived.
  await crema(current, ["keys", "export", ...keysIn("new"), "--out", second]);
  const [sent, arrived] = [first, second].map((file) => exportSchema.parse(JSON.parse(readFileSync(file, "utf8"))));
  assert.deepEqual(arrived, sent);
}
