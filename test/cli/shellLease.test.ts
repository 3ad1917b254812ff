import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { expect, it, onTestFinished } from "vitest";

import { runSubmit } from "../../src/cli/shell/run.ts";

it("`crema submit` needs a namespace, and refuses one that is not its lease's", async () => {
  const folder = mkdtempSync(join(tmpdir(), "crema-shell-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [address, word] = [`0x${"11".repeat(20)}`, `0x${"22".repeat(32)}`];
  const leases = [{ id: "1", owner: address, bytesPerSecond: 3_200, firstDay: "2030-01-01", lastDay: "2030-01-02" }];
  const saved = { version: 1, genesisHash: word, contract: address, namespace: "7", key: word, leases };
  const lease = join(folder, "lease.json");
  writeFileSync(lease, JSON.stringify(saved), { mode: 0o600 });

  const options = { network: join(folder, "network.json"), text: "hello", timeout: 1 };
  await expect(runSubmit(options)).rejects.toThrow("with --namespace or --lease");
  await expect(runSubmit({ ...options, lease, namespace: 8n })).rejects.toThrow("the lease is for namespace 7, not 8");
});
