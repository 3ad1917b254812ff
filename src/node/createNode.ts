import { existsSync, statSync } from "node:fs";

import { Registry } from "@prometheus-io/client";

import { ConfigError } from "../base/config/configTable.ts";
import { toError } from "../base/runtime/errors.ts";
import { readAddressBook } from "../l1/deployment/addressBook.ts";
import { checkDeployment, readClusterFile } from "../l1/deployment/clusterFile.ts";
import type { NodeConfig } from "./setup/nodeConfig.ts";
import { isDatabaseDamage, setAside } from "./setup/openStorage.ts";
import type { NodePorts, Role } from "./startup/context.ts";
import { Parts } from "./startup/parts.ts";
import { startParts, type Started } from "./startup/startParts.ts";

/** How many times one process replaces a corrupt database. Beyond that, the disk itself is probably failing. */
export const RECOVERIES_MAX = 3;

export interface Node {
  /** Starts every part. If one fails, closes those that have already started. */
  start(): Promise<Started>;
  /** Resolves once the node has started and nothing is broken. It may still be catching up, or waiting for peers. */
  readonly working: Promise<void>;
  /** Closes every part in reverse order. May be called at any time, and more than once. */
  stop(): Promise<void>;
}

/** Builds a node from its parts. Throws `ConfigError` if one of the configured files cannot be used. */
export function createNode(config: NodeConfig, role: Role, ports: NodePorts): Node {
  if (role === "observer" && config.gateways === null) {
    throw new ConfigError(["gateways is missing: an observer gets its blocks from other nodes' gateways"]);
  }
  if (existsSync(config.dataDir) && !statSync(config.dataDir).isDirectory()) {
    throw new ConfigError([`dataDir: ${config.dataDir} is not a directory`]);
  }
  const cluster = readClusterFile(config.clusterFile);
  const book = readAddressBook(config.addressBook);
  checkDeployment(cluster, book);
  const parts = new Parts(ports.logger);
  let recoveries = 0;
  let starting: Promise<unknown> = Promise.resolve();
  let restarting = new AbortController();
  const working = Promise.withResolvers<undefined>();
  const begin = (): Promise<Started> => {
    restarting = new AbortController();
    const started = startParts({
      config,
      role,
      cluster,
      book,
      parts,
      registry: new Registry(),
      restart,
      ports: { ...ports, onFatal },
      restarting: restarting.signal,
      onWorking: () => working.resolve(undefined),
    });
    starting = started;
    return started;
  };
  /** Closes every part, runs `change`, and starts all parts again. */
  const restart = (change: () => Promise<void> | void): void => {
    const work = async (): Promise<void> => {
      restarting.abort();
      // A part that is still being opened cannot be closed.
      await Promise.allSettled([starting]);
      await parts.close();
      await change();
      ports.logger.warn("restarted", { ...(await begin()) });
    };
    work().catch((failure: unknown) => {
      ports.onFatal(toError(failure));
    });
  };
  /** HEAL-2: everything in the database can be fetched again, so a damaged one is replaced by an empty one. */
  const onFatal = (error: Error): void => {
    if (!isDatabaseDamage(error) || recoveries >= RECOVERIES_MAX) {
      ports.onFatal(error);
      return;
    }
    recoveries += 1;
    restart(() => {
      setAside(config.dataDir, error, ports.logger);
    });
  };
  return {
    start: async () => {
      try {
        return await begin();
      } catch (error) {
        await parts.close();
        throw error;
      }
    },
    working: working.promise,
    stop: () => parts.close(),
  };
}
