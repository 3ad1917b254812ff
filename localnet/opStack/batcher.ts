import { join } from "node:path";

import type { Wallet } from "ethers";

import type { Layout } from "../layout.ts";
import type { Binaries } from "../options.ts";
import type { Processes } from "../processes.ts";
import { createService, type Service } from "../service.ts";
import type { NodeSet } from "./nodeSet.ts";

export interface BatcherOptions {
  readonly processes: Processes;
  readonly binaries: Binaries;
  readonly layout: Pick<Layout, "dataDir" | "logs">;
  readonly chainId: number;
  readonly l1Url: string;
  readonly key: Wallet;
  /** The node set whose blocks are posted to L1. */
  readonly source: NodeSet;
}

/** Creates the op-batcher service, which posts the chain's blocks to L1. Returns undefined without its binary. */
export function createBatcher(options: BatcherOptions): Service | undefined {
  const { processes, binaries, layout, chainId, l1Url, key, source } = options;
  const { opBatcher } = binaries;
  if (opBatcher === undefined) return undefined;
  const name = `${chainId}-batcher`;
  return createService(
    processes,
    name,
    () => ({
      command: opBatcher,
      args: [
        ...["--l1-eth-rpc", l1Url, "--l2-eth-rpc", source.rpcUrl, "--rollup-rpc", source.nodeUrl],
        ...["--poll-interval", "1s", "--max-channel-duration", "4"],
        // A batch that is reorged out of L1 must be posted again, or the chain's safe head stalls.
        ...["--num-confirmations", "10", "--max-pending-tx", "20"],
        ...["--txmgr.receipt-query-interval", "500ms", "--resubmission-timeout", "10s"],
        ...["--rpc.addr", "127.0.0.1", "--rpc.port", "0"],
      ],
      env: { OP_BATCHER_PRIVATE_KEY: key.privateKey },
      cwd: layout.dataDir,
      logFile: join(layout.logs, `${name}.log`),
    }),
    // There is no readiness check. The chain's safe head shows whether the batcher is working.
    () => Promise.resolve(true),
  );
}
