import { join } from "node:path";

import type { Hash } from "../src/base/crypto/hash.ts";
import type { Clock } from "../src/base/runtime/clock.ts";
import type { Logger } from "../src/base/runtime/logger.ts";
import { contractInterface } from "../src/l1/contracts.ts";
import { readAddressBook, readRemoteBook, type AddressBook } from "../src/l1/deployment/addressBook.ts";
import { createL1Client, type L1Client } from "../src/l1/rpc/l1Client.ts";
import type { Domain } from "../src/protocol/Domain.ts";
import { configForRemote, type RelayerConfig, type RemoteClientConfig } from "./config.ts";
import { createDuties, createRemoteDuties } from "./duties/all.ts";
import type { ClientSources, ScheduledDuty } from "./duties/duty.ts";
import type { CheckedSigner } from "./keys/checkedSigner.ts";
import { signerForRemote } from "./keys/openSigner.ts";
import { askForProofs } from "./l1/askForProofs.ts";
import { createAttendanceReader } from "./l1/attendanceReader.ts";
import { classifyRevert } from "./l1/contractErrors.ts";
import { watchHeads, type HeadHints } from "./l1/headHints.ts";
import { createPostedBlocks, type PostedBlocks } from "./l1/postedBlock.ts";
import { createPostedFreeze, type PostedFreeze } from "./l1/postedFreeze.ts";
import { createL1Reader, type ClientReader } from "./l1/reader.ts";
import { createRemoteReader } from "./l1/remoteReader.ts";
import { createStakeState, type StakeState } from "./l1/stakeState.ts";
import { TxChain } from "./l1/txChain.ts";
import { createNodes } from "./nodes/httpNodes.ts";
import type { Nodes } from "./nodes/nodes.ts";
import { signedOnly } from "./nodes/signedOnly.ts";
import { openOutboxFolder } from "./outboxFolder.ts";
import { queueName } from "./queue.ts";
import type { Chain } from "./tx/chain.ts";
import type { LevelStore } from "./tx/levelStore.ts";
import type { Signer } from "./tx/signer.ts";
import type { RevertClass } from "./tx/txManager.ts";

/** The external dependencies of a relayer for one light client, except for the queue backend. */
export interface Ports {
  /** The L1 address book, with `lightClient` replaced by the one on this chain. */
  readonly book: AddressBook;
  readonly chain: Chain;
  readonly reader: ClientReader;
  /** The RPC client for the light client's chain. */
  readonly l1Client: L1Client;
  readonly stake: StakeState;
  readonly nodes: Nodes;
  /** The latest checkpoints on all chains with a light client. */
  readonly posted: readonly PostedBlocks[];
  /** The freezes of the light clients on all chains except this one. */
  readonly freezes: readonly PostedFreeze[];
  readonly signer: CheckedSigner;
  /** Name of this chain's queue. */
  readonly queue: string;
  createDuties(sources: ClientSources): readonly ScheduledDuty[];
  /** Calls `onHead` when a node of the chain announces a new block. */
  watchHeads(onHead: () => void): HeadHints;
  /** Opens the outbox on disk. Rejects with `KeyInUseError` if another process has it open. */
  openStore(): Promise<LevelStore>;
  readonly classify: (revertData: string) => RevertClass;
  close(): void;
}

/** The contracts that the relayer calls. */
export const CALLED_CONTRACTS = [
  "L1LightClient",
  "RemoteLightClient",
  "StakeTable",
  "Slasher",
  "Outages",
  "Leases",
  "Attendance",
] as const;

/** Creates the ports of the L1 relayer. */
export function createPorts(config: RelayerConfig, signer: CheckedSigner, clock: Clock, logger: Logger): Ports {
  const book = readAddressBook(config.addressBook);
  const chainId = BigInt(book.chainId);
  const l1Client = createL1Client({
    urls: config.l1Urls,
    chainId,
    finality: config.l1Finality,
    timeoutMs: config.l1TimeoutMs,
    agreement: true,
    clock,
    logger,
  });
  const cacheFile = join(config.dataDir, "l1-events");
  const snapshot = config.l1Snapshot === null ? {} : { snapshotFile: config.l1Snapshot };
  const stake = createStakeState({ client: l1Client, book, cacheFile, logger, ...snapshot });
  const l1 = createL1Reader(book, l1Client.provider, stake);
  const nodes = createNodes({ urls: config.nodeUrls, timeoutMs: config.nodeTimeoutMs, logger });
  return {
    book,
    l1Client,
    signer,
    stake,
    reader: l1,
    ...onChain(l1Client, config, signer, clock, logger),
    nodes: signedOnly(nodes, stake, domainOf(book), logger),
    posted: [createPostedBlocks(l1Client, book)],
    freezes: [],
    queue: queueName(signer.address),
    createDuties: (sources) =>
      createDuties({ ...sources, l1, attendance: createAttendanceReader(book, l1Client.provider) }),
    watchHeads: (onHead) => watchHeads({ urls: config.l1WsUrls ?? [], clock, logger, onHead }),
  };
}

/** Creates the ports that the transaction manager needs for one chain. */
function onChain(
  client: L1Client,
  { dataDir, lockTtlMs }: RelayerConfig,
  { address }: Signer,
  clock: Clock,
  logger: Logger,
): Pick<Ports, "chain" | "openStore" | "classify" | "close"> {
  const interfaces = CALLED_CONTRACTS.map(contractInterface);
  const folder = join(dataDir, "outbox", `${client.chainId.toString()}-${address.toLowerCase()}`);
  return {
    chain: new TxChain(client),
    // By default, this outlasts the slowest shutdown of a predecessor.
    openStore: () => openOutboxFolder({ folder, patienceMs: 2 * lockTtlMs, clock, logger }),
    classify: (revertData) => classifyRevert(interfaces, revertData),
    close: () => {
      client.close();
    },
  };
}

/** A light client on another chain. */
export interface RemotePart {
  readonly config: RelayerConfig;
  readonly ports: Ports;
}

/** Creates the ports for all other chains. Every relayer, including L1's, sees all chains' checkpoints and freezes. */
export function addRemotes(
  config: RelayerConfig,
  onL1: Ports,
  clock: Clock,
  logger: Logger,
): { readonly ports: Ports; readonly remotes: readonly RemotePart[] } {
  const parts = config.remoteClients.map((settings) => createRemotePorts(config, settings, onL1, clock, logger));
  const posted = [...onL1.posted, ...parts.flatMap((part) => part.ports.posted)];
  const all = [onL1, ...parts.map(({ ports }) => ports)];
  const freezes = all.map(({ l1Client, book }) => createPostedFreeze(l1Client, book));
  const link = (ports: Ports): Ports => ({ ...ports, posted, freezes: freezes.toSpliced(all.indexOf(ports), 1) });
  return { ports: link(onL1), remotes: parts.map((part) => ({ ...part, ports: link(part.ports) })) };
}

function createRemotePorts(
  config: RelayerConfig,
  settings: RemoteClientConfig,
  onL1: Ports,
  clock: Clock,
  logger: Logger,
): RemotePart {
  const { stake, book: l1Book, l1Client } = onL1;
  const signer = signerForRemote(settings, onL1.signer, clock);
  const remoteBook = readRemoteBook(settings.addressBook);
  const chainId = BigInt(remoteBook.chainId);
  const client = createL1Client({
    urls: settings.urls,
    chainId,
    finality: { kind: "tag" },
    timeoutMs: config.l1TimeoutMs,
    agreement: true,
    clock,
    logger,
  });
  const book = { ...l1Book, lightClient: remoteBook.lightClient, deployedAtBlock: remoteBook.deployedAtBlock };
  const l1 = createL1Reader(l1Book, l1Client.provider, stake);
  const remote = createRemoteReader(remoteBook, client, stake);
  const view = {
    remote,
    ask: askForProofs(l1Client),
    lightClient: l1Book.lightClient,
    liftFrozenAt: BigInt(settings.liftFrozenAt),
    standing: async () => ({ ...(await l1.standing()), ...(await l1.head()) }),
    numberOf: async (block: Hash) => (await l1Client.blockByHash(block))?.number,
  };
  const ports: Ports = {
    ...onL1,
    ...onChain(client, config, signer, clock, logger),
    book,
    l1Client: client,
    reader: remote,
    posted: [createPostedBlocks(client, book)],
    signer,
    queue: queueName(signer.address, chainId),
    createDuties: (sources) => createRemoteDuties(sources, view),
    watchHeads: (onHead) => watchHeads({ urls: [], clock, logger, onHead }),
  };
  return { config: configForRemote(config, settings), ports };
}

/** EIP-712 domain of everything that validators sign. */
export function domainOf(book: AddressBook): Domain & { readonly salt: Hash } {
  return { chainId: BigInt(book.chainId), stakeTable: book.stakeTable, salt: book.genesisHash };
}
