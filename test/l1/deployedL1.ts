import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { deployContracts } from "../../localnet/deployment.ts";
import { devChain, type DevChain } from "../../localnet/devChain.ts";
import { createLayout, writeCluster, type Layout } from "../../localnet/layout.ts";
import { L1_CHAIN_ID, localClusterConfig, SHORT_EPOCH_BLOCKS } from "../../localnet/localCluster.ts";
import { createProcesses, type Processes } from "../../localnet/processes.ts";
import { createStakers, type Stakers } from "../../localnet/stakers.ts";
import { buildContracts } from "../../localnet/tools.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { createL1Client, type L1Client } from "../../src/l1/rpc/l1Client.ts";
import { signRegistration, type RegistrationFile } from "../../src/node/setup/registration.ts";
import { createValidatorKeys, type ValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import type { ClusterConfig } from "../../src/protocol/ClusterConfig.ts";
import type { Anvil } from "../support/anvil.ts";
import { startPreparedL1 } from "../support/preparedL1.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

/** A real L1 process with all contracts, mining a block per transaction. */
export interface DeployedL1 {
  readonly url: string;
  readonly layout: Layout;
  readonly cluster: ClusterConfig;
  readonly book: AddressBook;
  readonly client: L1Client;
  readonly chain: DevChain;
  readonly stakers: Stakers;
  readonly processes: Processes;
  /** Registers a validator that listens on a local port, delegates to it, and takes a seat. */
  validator(
    port: number,
  ): Promise<{ readonly id: bigint; readonly keys: ValidatorKeys; readonly registration: RegistrationFile }>;
  /** Stops every process and removes the files. */
  close(): Promise<void>;
}

/** Deploys the contracts as a local network does. */
async function prepare({ url }: Anvil): Promise<Pick<DeployedL1, "cluster" | "book">> {
  await buildContracts(new AbortController().signal);
  const folder = temporaryFolder();
  const layout = createLayout(folder.path);
  const cluster = localClusterConfig(systemClock.wallMs(), SHORT_EPOCH_BLOCKS);
  writeCluster(layout, cluster);
  const client = connect(url);
  try {
    return { cluster, book: await deployContracts(layout, client) };
  } finally {
    client.close();
    folder.remove();
  }
}

export async function startDeployedL1(): Promise<DeployedL1> {
  const { anvil, facts } = await startPreparedL1({ key: "a local network's contracts", prepare });
  const { url } = anvil;
  const { cluster, book } = facts;
  const processes = createProcesses();
  const folder = temporaryFolder();
  const layout = createLayout(folder.path);
  writeCluster(layout, cluster);
  writeFileSync(layout.addressBook, JSON.stringify(book));
  const client = connect(url);
  const stakers = await createStakers(client.provider, book);
  const bls = await createNativeBls();
  return {
    url,
    layout,
    cluster,
    book,
    client,
    stakers,
    processes,
    chain: devChain(client.provider),
    validator: async (port) => {
      const directory = mkdtempSync(join(layout.dataDir, "keys-"));
      const keys = await createValidatorKeys({
        fileSystem: nodeFileSystem,
        directory,
        genesis: book.genesisHash,
        bls,
        random: systemRandom,
        password: "test",
        derivation: "pbkdf2",
      });
      const wallet = await stakers.fundedWallet();
      const operator = `0x${wallet.address.slice(2).toLowerCase()}` as const;
      const address = `/ip4/127.0.0.1/tcp/${String(port)}`;
      const { stakeTable } = book;
      const registration = signRegistration(bls, { keys, operator, l1ChainId: L1_CHAIN_ID, stakeTable, address });
      const id = await stakers.register(wallet, registration);
      await stakers.delegate([id]);
      await stakers.takeSeat(wallet, id);
      return { id, keys, registration };
    },
    close: async () => {
      client.close();
      await processes.stopAll();
      await anvil.stop();
      folder.remove();
    },
  };
}

export function connect(url: string): L1Client {
  return createL1Client({
    urls: [url],
    chainId: BigInt(L1_CHAIN_ID),
    finality: { kind: "tag" },
    timeoutMs: 10_000,
    clock: systemClock,
    logger: silentLogger,
    pollingIntervalMs: 50,
  });
}
