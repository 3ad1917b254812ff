import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

import type { Ports } from "../assemble.ts";

/** Tries out a part that may break while the relayer is idle or on standby. `run` fails with the cause. */
export interface Probe {
  readonly part: string;
  run(): Promise<void> | void;
}

/** The probes for one chain. `label` goes in front of the names of their parts. */
export function chainProbes({ signer, chain }: Pick<Ports, "signer" | "chain">, label = ""): readonly Probe[] {
  const checkBalance = async (): Promise<void> => {
    if ((await chain.balance(signer.address)) === 0n) throw new Error(`${signer.address} has no ether: send it some`);
  };
  return [
    { part: `${label}the account`, run: checkBalance },
    { part: `${label}the signer`, run: () => signer.check?.(chain.chainId) },
  ];
}

/** All chains need L1's committees, and a node with blocks that they have signed. */
export function sourceProbe({ stake, nodes }: Pick<Ports, "stake" | "nodes">): Probe {
  return {
    part: "the newest final block",
    run: async () => {
      await stake.refresh();
      if ((await nodes.newest()).length > 0) return;
      throw new Error("no node in nodeUrls has a block that a committee of this network has signed");
    },
  };
}

/** Nothing can be sent while the outbox cannot be written. */
export function diskProbe(dataDir: string): Probe {
  return {
    part: "dataDir",
    run: async () => {
      const path = join(dataDir, "write-probe");
      await mkdir(dataDir, { recursive: true, mode: 0o700 });
      await writeFile(path, "probe").finally(() => rm(path, { recursive: true, force: true }));
    },
  };
}
