import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { createLayout } from "../../localnet/layout.ts";
import { SHORT_EPOCH_BLOCKS } from "../../localnet/localCluster.ts";
import { bringUp, type BringUp, type LocalNetwork } from "../../localnet/network.ts";
import { createProcesses, type Processes } from "../../localnet/processes.ts";

export const TIMEOUT_MS = 300_000;

export interface TestNetwork extends LocalNetwork {
  readonly processes: Processes;
  /** Stops every process and removes the files. */
  close(): Promise<void>;
}

/** Starts L1, four validators and a relayer as separate processes, with short epochs and the version that we ship for mainnet. */
export async function startTestNetwork({
  processes = createProcesses(),
  ...changes
}: Partial<BringUp> = {}): Promise<TestNetwork> {
  const dataDir = mkdtempSync(join(tmpdir(), "crema-network-"));
  const control = new AbortController();
  const close = async (): Promise<void> => {
    control.abort();
    await processes.stopAll();
    rmSync(dataDir, { recursive: true, force: true });
  };
  try {
    const network = await bringUp({
      options: { blocks: undefined, json: true, chaos: false, validators: 4, dataDir, timeoutSeconds: 280 },
      layout: createLayout(dataDir),
      epochLength: SHORT_EPOCH_BLOCKS,
      processes,
      signal: control.signal,
      progress: { step: () => undefined, event: () => undefined, note: () => undefined },
      ...changes,
      clusterChanges: { protocolVersion: 2, ...changes.clusterChanges },
    });
    return { ...network, processes, close };
  } catch (error) {
    await close();
    throw error;
  }
}
