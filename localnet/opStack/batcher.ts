import { join } from "node:path";

import type { Wallet } from "ethers";

import type { Layout } from "../layout.ts";
import type { Processes } from "../processes.ts";
import { createService, type Service } from "../service.ts";
import type { NodeSet } from "./nodeSet.ts";
import type { Software } from "./software.ts";

/** How op-batcher is set up. Changes apply when it next starts. */
export interface Batching {
  /** The set whose blocks are posted to L1. */
  source: NodeSet;
  /** Additional flags. */
  flags: readonly string[];
}

export interface BatcherOptions {
  readonly processes: Processes;
  readonly binaries: Software;
  readonly layout: Pick<Layout, "dataDir" | "logs">;
  readonly chainId: number;
  readonly l1Url: string;
  readonly key: Wallet;
  readonly batching: Batching;
  /** The sets that build blocks, and so have to obey the throttle. */
  readonly sequencers: readonly NodeSet[];
}

/** Creates the op-batcher service, which posts the chain's blocks to L1. Returns undefined without its binary. */
export function createBatcher(options: BatcherOptions): Service | undefined {
  const { processes, binaries, layout, chainId, l1Url, key, batching, sequencers } = options;
  const { opBatcher } = binaries;
  if (opBatcher === undefined) return undefined;
  const name = `${chainId}-batcher`;
  const throttle = (): readonly string[] => {
    const others = sequencers.map(({ rpcUrl }) => rpcUrl).filter((url) => url !== batching.source.rpcUrl);
    return binaries.throttlesOthers && others.length > 0 ? ["--throttle.additional-endpoints", others.join(",")] : [];
  };
  return createService(
    processes,
    name,
    () => ({
      command: opBatcher,
      args: [
        ...["--l1-eth-rpc", l1Url, "--l2-eth-rpc", batching.source.rpcUrl, "--rollup-rpc", batching.source.nodeUrl],
        ...["--poll-interval", "1s", "--max-channel-duration", "1"],
        // A batch that is reorged out of L1 must be posted again, or the chain's safe head stalls.
        ...["--num-confirmations", "10", "--max-pending-tx", "20"],
        ...["--txmgr.receipt-query-interval", "500ms", "--resubmission-timeout", "12s"],
        ...["--rpc.addr", "127.0.0.1", "--rpc.port", "0"],
        ...throttle(),
        ...batching.flags,
      ],
      env: { OP_BATCHER_PRIVATE_KEY: key.privateKey },
      cwd: layout.dataDir,
      logFile: join(layout.logs, `${name}.log`),
    }),
    // There is no readiness check. The chain's safe head shows whether the batcher is working.
    () => Promise.resolve(true),
  );
}
