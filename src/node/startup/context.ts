import type { Registry } from "@prometheus-io/client";

import type { Hash } from "../../base/crypto/hash.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Random } from "../../base/runtime/random.ts";
import type { AddressBook } from "../../l1/deployment/addressBook.ts";
import type * as ClusterConfig from "../../protocol/ClusterConfig.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import type { NodeConfig } from "../setup/nodeConfig.ts";
import type { Parts } from "./parts.ts";

export type Role = "validator" | "observer";

/** The services that the host process provides to a node. */
export interface NodePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Called once if the node hits a local error and must be stopped. */
  readonly onFatal: (error: Error) => void;
}

/** State that the startup steps share. Each restart gets a new context. */
export interface Context {
  readonly config: NodeConfig;
  readonly role: Role;
  readonly ports: NodePorts;
  readonly cluster: ClusterConfig.ClusterConfig;
  readonly book: AddressBook;
  readonly parts: Parts;
  readonly registry: Registry;
  readonly restart: (change: () => Promise<void> | void) => void;
  /** Aborts when the parts are about to be closed and started again. */
  readonly restarting: AbortSignal;
  readonly onWorking: () => void;
}

/** The domain of this network's signatures. */
export function domainOf({ cluster, book }: Context): Domain & { readonly salt: Hash } {
  return { chainId: BigInt(cluster.l1ChainId), stakeTable: book.stakeTable, salt: Genesis.hash(cluster) };
}
