import assert from "node:assert/strict";
import { join } from "node:path";

import { toQuantity } from "ethers";
import * as z from "zod";

import { callRpc, freePort, getJson, localUrl } from "../http.ts";
import { crema, during, flags, Program } from "../program.ts";
import { servedAt, STATUS_ROUTES } from "../surface/served.ts";
import { assertKept, type Surface } from "../surface/surface.ts";
import { BOND, CHAIN_ID, startOpChain } from "./opChain.ts";
import { subfolder, type Stage } from "./stage.ts";

const SIGNED_UP_TO = 1_234;
const OWNER = `0x${"0a".repeat(32)}`;

/** The release creates a bond key and its signing record. The current version must know which blocks it may not sign. */
export async function checkOpSigner(stage: Stage): Promise<void> {
  const { released, current, networkFile: network } = stage;
  const folder = subfolder(stage, "op-signer");
  const [bondKeyFile, recordDir] = [join(folder, "bond.key"), join(folder, "record")];
  const [chain, httpPort] = await Promise.all([startOpChain(), freePort()]);
  const keygen = flags({ out: bondKeyFile, recordDir: join(folder, "first-record"), chainId: CHAIN_ID });
  chain.sequencer = z
    .object({ address: z.string() })
    .parse(await crema(released, ["op-signer", "keygen", ...keygen])).address;
  await crema(released, [
    "op-signer",
    "record",
    ...flags({ bondKeyFile, recordDir, chainId: CHAIN_ID, above: SIGNED_UP_TO }),
  ]);

  const settings = {
    network,
    owner: OWNER,
    l1Url: chain.url,
    l2Url: chain.url,
    bond: BOND,
    bondKeyFile,
    recordDir,
    httpPort,
  };
  const args = ["op-signer", "run", ...flags(settings)];
  const open = async (program: Program): Promise<Surface> => {
    await program.until("the signer has opened its record", () =>
      getJson(`${localUrl(httpPort)}/status`, z.object({ signed: z.literal(String(SIGNED_UP_TO)) })),
    );
    return servedAt(localUrl(httpPort), STATUS_ROUTES);
  };
  const before = await during(new Program(released, "crema", args), open);
  assertKept(before, await during(new Program(current, "crema", args), open), 10);
}

/** These two store nothing, but wallets rely on their endpoint. */
export async function checkOpProxies({ current, networkFile: network }: Stage): Promise<void> {
  const { url: gethUrl } = await startOpChain();
  for (const [name, settings] of Object.entries({ "op-tags": { sidecarUrl: gethUrl }, "op-order": { network } })) {
    const port = await freePort();
    await during(
      new Program(current, "crema", [name, "run", ...flags({ gethUrl, port }), ...flags(settings)]),
      (program) =>
        program.until(`${name} forwards a request`, async () => {
          assert.deepEqual(await callRpc(localUrl(port), "eth_chainId"), { result: toQuantity(CHAIN_ID) });
        }),
    );
  }
}
