import { join } from "node:path";

import { Wallet } from "ethers";

import { urlBelow } from "../src/base/http/httpAddress.ts";
import { expectPresent } from "../src/base/runtime/assert.ts";
import { readSecret, writeSecret, type Layout } from "./layout.ts";
import type { Managed, Processes } from "./processes.ts";
import { INSTALLED, type Programs } from "./programs.ts";
import { respondsAt, untilReady } from "./ready.ts";
import { ROOT } from "./tools.ts";

/** The local network's relayer. Its queue and poster share one process, with a private Redis if one is installed. */
export interface LocalRelayer {
  readonly address: string;
  readonly url: string;
  start(remoteClients?: readonly RemoteClientSettings[]): void;
  readonly process: () => Managed | undefined;
}

/** The relayer's settings for a light client on another chain. */
export interface RemoteClientSettings {
  readonly addressBook: string;
  readonly urls: readonly string[];
  readonly feeCeilingGwei: string;
}

export interface RelayerSetup {
  readonly processes: Processes;
  readonly layout: Layout;
  readonly l1Url: string;
  readonly nodeUrls: readonly string[];
  readonly account: Wallet;
  readonly port: number;
  readonly programs?: Programs;
}

export function createRelayer(setup: RelayerSetup): LocalRelayer {
  const { layout, programs = INSTALLED } = setup;
  writeSecret(layout.relayerKeyFile, setup.account.privateKey);
  let running: Managed | undefined;
  return {
    address: setup.account.address,
    url: `http://127.0.0.1:${String(setup.port)}`,
    process: () => running,
    start: (remoteClients = []) => {
      running = setup.processes.start({
        name: "relayer",
        command: process.execPath,
        args: [programs.relayer, "run"],
        env: {
          CREMA_L1_URLS: setup.l1Url,
          CREMA_L1_FINALITY: "tag",
          CREMA_ADDRESS_BOOK: layout.addressBook,
          CREMA_NODE_URLS: setup.nodeUrls.join(","),
          CREMA_DATA_DIR: layout.relayerDir,
          CREMA_RELAYER_KEY_FILE: layout.relayerKeyFile,
          CREMA_POST_EVERY_BLOCKS: "1",
          CREMA_POST_EVERY_SECONDS: "5",
          CREMA_POLL_MS: "250",
          // The local L1 mines every second, so a transaction still pending after a few blocks was dropped.
          CREMA_BUMP_AFTER_MS: "4000",
          CREMA_REBROADCAST_AFTER_MS: "2000",
          // Disable rotation: local committees could change every few seconds, and each must be proven on every other
          // chain.
          ...(remoteClients.length > 0 && {
            CREMA_REMOTE_CLIENTS: JSON.stringify(remoteClients),
            CREMA_ROTATE: "false",
            // Swaps do not wait for L1, and posting every block would take CPU time from them.
            CREMA_POST_EVERY_BLOCKS: "100",
          }),
          CREMA_HTTP_HOST: "127.0.0.1",
          CREMA_HTTP_PORT: String(setup.port),
        },
        cwd: ROOT,
        logFile: join(layout.logs, "relayer.log"),
      });
    },
  };
}

/** Reads the relayer account that an earlier run created. */
export function readRelayerAccount({ relayerKeyFile }: Layout): Wallet {
  return new Wallet(readSecret(relayerKeyFile));
}

/** Waits until the relayer reports that it is healthy. Throws if its process exits first. */
export function untilRelayerReady(relayer: LocalRelayer): Promise<void> {
  return untilReady(
    expectPresent(relayer.process(), "the relayer's process"),
    respondsAt(urlBelow(relayer.url, "/healthz")),
  );
}
