import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

import * as z from "zod";

import { ROOT } from "../../localnet/tools.ts";
import { l1Provider } from "../../src/sdk/l1/l1Provider.ts";
import { readNetworkFile } from "../../src/sdk/networkFile.ts";
import { until } from "../support/until.ts";

const proofSchema = z.looseObject({ hash: z.string(), to: z.string(), calldata: z.string(), validUntil: z.string() });

/** Follows docs/shell.md on a running network, with real pipes. */
export async function submitFollowAndProve(networkFile: string): Promise<void> {
  const network = readNetworkFile(networkFile);
  const env = { ...process.env, CREMA_NETWORK_FILE: networkFile };
  const shell = async (line: string): Promise<string> => {
    const script = `set -o pipefail; main=$1; crema() { "$0" "$main" "$@"; }; ${line}`;
    const args = ["-c", script, process.execPath, join(ROOT, "src/cli/main.ts")];
    return (await promisify(execFile)("bash", args, { env })).stdout;
  };

  const printed = await shell("printf hello | crema submit --namespace 515 --file - --json | crema prove --json");
  const proof = proofSchema.parse(JSON.parse(printed));
  assert.match(await shell("crema follow --namespace 515 --from first --to latest"), /5 bytes {2}"hello"\n$/);
  // Without `--to`, only the closed pipe ends this.
  await shell("crema follow --namespace 515 --from first --json | true");

  const route = `${network.nodeUrls[0] ?? ""}/v1/namespaces/515/transactions/${proof.hash}/calldata`;
  await until("the gateway has read the checkpoint", async () => (await fetch(route)).ok);
  assert.deepEqual(await (await fetch(route)).json(), proof);

  const l1 = l1Provider({ urls: [network.l1Url], chainId: BigInt(network.chainId) });
  try {
    assert.equal(await l1.call({ to: proof.to, data: proof.calldata }), "0x");
  } finally {
    l1.destroy();
  }
}
