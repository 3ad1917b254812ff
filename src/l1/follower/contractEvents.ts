import { CommitteeId, Height } from "../../protocol/scalars.ts";
import { contractInterface, type ContractName } from "../contracts.ts";
import type { AddressBook } from "../deployment/addressBook.ts";
import type { L1Client } from "../rpc/l1Client.ts";
import type { EventLog, L1Log } from "../rpc/l1Data.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import type { EventsOf, LogQuery } from "../rpc/l1Logs.ts";
import { mapInBatches, type Page } from "../rpc/ranges.ts";
import { applyLeaseEvent, LEASE_EVENTS, type LeaseFold } from "./leaseFold.ts";
import {
  applyLightClientEvent,
  emptyLightClient,
  LIGHT_CLIENT_EVENTS,
  type LightClientFold,
} from "./lightClientFold.ts";
import { applyEvent, emptyFold, parseEvent, STAKE_EVENTS, type StakeFold } from "./stakeTableFold.ts";

/** A network's contracts, and the client that reaches them. */
export interface Deployment {
  readonly client: L1Client;
  readonly book: AddressBook;
}

/** The state of the contracts, as their events describe it. */
export interface Folds {
  readonly stake: StakeFold;
  readonly leases: LeaseFold;
  readonly lightClient: LightClientFold;
}

export type BlockRange = Pick<LogQuery, "from" | "to" | "blocks">;

export function emptyFolds(): Folds {
  return { stake: emptyFold(), leases: { newest: 0n, leases: new Map() }, lightClient: emptyLightClient() };
}

/** Reads the events that `applyLog` takes, page by page. */
export async function* readEvents(
  deployment: Deployment,
  range: BlockRange,
): AsyncGenerator<Page<readonly EventLog[]>, void, undefined> {
  const { client, book } = deployment;
  const events = [
    eventsOf("StakeTable", book.stakeTable, STAKE_EVENTS),
    eventsOf("Leases", book.leases, LEASE_EVENTS),
    eventsOf("L1LightClient", book.lightClient, LIGHT_CLIENT_EVENTS),
  ];
  for await (const page of client.logs({ ...range, events })) {
    yield { ...page, found: await mapInBatches(page.found, (log) => complete(deployment, log)) };
  }
}

/** ETH-12: throws if the contracts cannot have emitted the event at this point. */
export function applyLog({ stake, leases, lightClient }: Folds, book: AddressBook, log: EventLog): void {
  if (log.address === book.leases) {
    if (leases.newest === 0n) leases.newest = log.skippedLeases ?? 0n;
    applyLeaseEvent(leases, contractInterface("Leases"), log);
  } else if (log.address === book.stakeTable) applyEvent(stake, parseEvent(contractInterface("StakeTable"), log));
  else {
    const newest = CommitteeId(BigInt(stake.committees.length));
    applyLightClientEvent(lightClient, contractInterface("L1LightClient"), log, newest);
  }
}

/** The height of the newest checkpoint in a range of blocks. */
export async function newestCheckpoint({ client, book }: Deployment, range: BlockRange): Promise<Height | undefined> {
  for await (const { found } of client.logs({ ...range, events: checkpointsOf(book), isBackward: true })) {
    const height = found.at(-1)?.topics[1];
    if (height !== undefined) return Height(BigInt(height));
  }
  return undefined;
}

/** Adds the block time or resumed height, which the event itself does not contain. */
async function complete({ client, book }: Deployment, log: L1Log): Promise<EventLog> {
  const [topic] = log.topics;
  if (topic === topicOf("StakeTable", "CommitteeCreated")) {
    const block = await client.blockByHash(log.blockHash);
    if (block !== undefined) return { ...log, blockTime: block.timestamp };
    throw new L1DataError(`L1 returned events from block ${String(log.blockNumber)}, but not the block`);
  }
  if (topic !== topicOf("L1LightClient", "ResumeApplied")) return log;
  // Applying a resume also creates a checkpoint, whose event contains the height.
  const query = { events: checkpointsOf(book), from: log.blockNumber, to: log.blockNumber };
  for await (const { found } of client.logs(query)) {
    const made = found.find(({ topics }) => topics[2] === log.topics[3]);
    if (made !== undefined) return { ...log, resumedHeight: BigInt(made.topics[1] ?? 0) };
  }
  throw new L1DataError(`L1 block ${String(log.blockNumber)} applies a resume but has no matching checkpoint event`);
}

function checkpointsOf(book: AddressBook): readonly EventsOf[] {
  return [eventsOf("L1LightClient", book.lightClient, ["CheckpointAdvanced"])];
}

function topicOf(contract: ContractName, event: string): string {
  const topic = contractInterface(contract).getEvent(event)?.topicHash;
  if (topic !== undefined) return topic;
  throw new L1DataError(`the build output of ${contract} has no event ${event}: npm run build`);
}

function eventsOf(contract: ContractName, address: string, names: readonly string[]): EventsOf {
  return { address, topics: names.map((name) => topicOf(contract, name)) };
}
