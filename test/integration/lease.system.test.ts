import { join } from "node:path";

import { afterAll, expect, it } from "vitest";

import { createLayout } from "../../localnet/layout.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { clientFromNetworkFile, readLeaseFile } from "../../src/sdk/networkFile.ts";
import { runCommand } from "../support/runCommand.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";
import { startTestNetwork, TIMEOUT_MS, type TestNetwork } from "./testNetwork.ts";

const folder = temporaryFolder();
const layout = createLayout(folder.path);
afterAll(() => folder.remove());

const DATA_BYTES = 1_000;
const ENVELOPE_BYTES = 81;

/** The most that any validator has charged, because one that gets a payload late does not charge it. */
async function chargedBytes({ validators }: TestNetwork): Promise<number> {
  const pages = await Promise.all(validators.map(async ({ apiUrl }) => (await fetch(`${apiUrl}/metrics`)).text()));
  return Math.max(...pages.map((page) => Number(/^crema_lease_charged_bytes_total (\d+)/m.exec(page)?.[1])));
}

it.each([
  ["a new local network", 4242n],
  ["the same network after a restart", 4243n],
])(
  "LEASE-11: %s charges a submission to a lease that was just bought with nothing but network.json",
  async (_, namespace) => {
    const network = await startTestNetwork({ layout, isRelayed: false, epochLength: 1_000 });
    try {
      const out = join(folder.path, `lease-${String(namespace)}.json`);
      const terms = ["--namespace", String(namespace), "--rate", "10kB/s", "--days", "7"];
      await runCommand(["lease", "buy", "--network", layout.networkFile, ...terms, "--out", out, "--yes"]);
      const client = await clientFromNetworkFile(layout.networkFile, { leases: [readLeaseFile(out)] });
      await client.submit(NamespaceId(namespace), new Uint8Array(DATA_BYTES));
      await expect.poll(() => chargedBytes(network), { timeout: 15_000 }).toBe(DATA_BYTES + ENVELOPE_BYTES);
    } finally {
      await network.close();
    }
  },
  TIMEOUT_MS,
);
