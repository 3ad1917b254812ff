import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";

import * as z from "zod";

import { callRpc, freePort, getJson, getText, localUrl } from "../http.ts";
import { crema, during, flags, Program } from "../program.ts";
import { servedAt, STATUS_ROUTES } from "../surface/served.ts";
import { assertKept, type Surface } from "../surface/surface.ts";
import { blockId, nowSeconds, startOpChain } from "./opChain.ts";
import { subfolder, writeSecret, type Stage } from "./stage.ts";

/** A sidecar saves a checkpoint when the chain passes a multiple of 100, here by the owner's settings. */
const [FIRST_BLOCK, LATER_BLOCK] = [99, 200];
const DAY_SECONDS = 86_400;

const keySchema = z.object({ publicKey: z.string() });
const publishedSchema = z.object({ serial: z.int(), isInForce: z.literal(true) });
const statusSchema = z.object({ head: z.object({ number: z.coerce.number(), hash: z.string() }) });

/** The release creates the keys, publishes settings, signs a draft and saves a checkpoint. The current version takes over. */
export async function checkSidecar(stage: Stage): Promise<void> {
  const { released, current, networkFile: network } = stage;
  const folder = subfolder(stage, "sidecar");
  const [ownerKey, keyFile, draft, dataDir] = ["owner.key", "checker.key", "draft.json", "data"].map((name) =>
    join(folder, name),
  ) as [string, string, string, string];
  const keygen = async (out: string): Promise<string> =>
    keySchema.parse(await crema(released, ["op-sidecar", "keygen", "--out", out])).publicKey;
  const [owner, checker, chain] = await Promise.all([keygen(ownerKey), keygen(keyFile), startOpChain()]);

  chain.head = { number: FIRST_BLOCK, timestamp: nowSeconds() };
  const publish = ["op-sidecar", "settings", "--yes", ...flags({ network, ownerKey, opNode: chain.url })];
  await crema(released, [...publish, "--checker", `first=${checker}`]);
  const file = writeSecret(join(folder, "settings.json"), JSON.stringify({ continueFrom: blockId(LATER_BLOCK) }));
  await crema(released, [...publish, "--file", file, "--out", draft]);
  const submitted = await crema(current, ["op-sidecar", "settings", "--in", draft, "--network", network]);
  assert.equal(publishedSchema.parse(submitted).serial, 2);

  const [rpcPort, peerPort] = [await freePort(), await freePort()];
  const engineJwtFile = writeSecret(join(folder, "jwt"), `0x${"11".repeat(32)}`);
  const urls = { opNodeUrl: chain.url, engineUrl: chain.url, l1Url: stage.network.l1Url };
  const listening = { rpcPort, peerHost: "127.0.0.1", peerPort };
  const args = [
    "op-sidecar",
    "run",
    ...flags({ network, owner, keyFile, dataDir, engineJwtFile, ...urls, ...listening }),
  ];
  const url = localUrl(rpcPort);
  const follow = async (program: Program): Promise<Surface> => {
    await program.until(`the sidecar is a checker at block ${LATER_BLOCK}`, async () => {
      assert.deepEqual((await getJson(`${url}/status`, statusSchema)).head, blockId(LATER_BLOCK));
      assert(/^crema_op_checker 1$/m.test(await getText(`${url}/metrics`)), "its key is not in the settings");
    });
    return servedAt(localUrl(peerPort), ["POST /attest"], await servedAt(url, [...STATUS_ROUTES, "POST /"]));
  };
  const before = await during(new Program(released, "crema", args), async (program) => {
    await program.until("a checkpoint is saved", () => assert(existsSync(join(dataDir, "checkpoints"))));
    return follow(program);
  });

  // Without its checkpoint, a sidecar starts reading at the time of the safe block. From there, it would never see the settings.
  chain.head = { number: LATER_BLOCK, timestamp: nowSeconds() + DAY_SECONDS };
  await during(new Program(current, "crema", args), async (program) => {
    assertKept(before, await follow(program), 50);
    assert.deepEqual(await callRpc(url, "conductor_active"), { result: true });
  });
}
