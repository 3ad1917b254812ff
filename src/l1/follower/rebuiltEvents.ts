import { toHex } from "../../base/codec/hex.ts";
import { keyHash } from "../../base/crypto/bls.ts";
import { ZERO_HASH } from "../../base/crypto/hash.ts";
import * as Committee from "../../protocol/Committee.ts";
import { CommitteeId, Height } from "../../protocol/scalars.ts";
import { contractInterface, lightClientAt, stakeTableAt, type StakeTable } from "../contracts.ts";
import { dayOf } from "../leases.ts";
import { InstalledCommittees } from "../lightClient/installedCommittee.ts";
import { L1HistoryError, unlessDropped } from "../rpc/history.ts";
import type { EventLog, L1Block } from "../rpc/l1Data.ts";
import { unlessReleased } from "../rpc/newerGetter.ts";
import { mapInBatches, numbersFrom } from "../rpc/ranges.ts";
import { readStoredLeases } from "../storedLeases.ts";
import { readEvents, type Deployment } from "./contractEvents.ts";
import type { EventFile } from "./eventFile.ts";
import { parseEvent } from "./stakeTableFold.ts";

const ADDRESSES = { StakeTable: "stakeTable", L1LightClient: "lightClient", Leases: "leases" } as const;

interface Source extends Deployment {
  readonly block: L1Block;
  readonly table: StakeTable;
  readonly at: { readonly blockTag: bigint };
}

/** A committee's event, and the keys that must be registered before it, with their validators. */
interface Rebuilt {
  readonly log: EventLog;
  readonly keys: readonly { readonly validator: bigint; readonly key: string; readonly hash: string }[];
}

/**
 * ETH-21: makes up events that lead to the contracts' state at a final block, for endpoints that have dropped the real ones.
 * They are stored and continued like any others. Undefined for the contracts of release 0.1.0, whose state lacks too much.
 */
export async function rebuildEvents(deployment: Deployment, block: L1Block): Promise<EventFile | undefined> {
  const { client, book } = deployment;
  const at = { blockTag: block.number };
  const lightClient = lightClientAt(book.lightClient, client.provider);
  const resumes = await unlessReleased(lightClient.resumes(at));
  if (resumes === undefined) return undefined;
  const source = { client, book, block, at, table: stakeTableAt(book.stakeTable, client.provider) };
  // Whatever can change is read first, because the endpoint drops this block's state within minutes.
  const [state, isFrozen, trustedFrom, count] = await Promise.all([
    lightClient.state(at),
    lightClient.isFrozen(at),
    lightClient.trustedFrom(at),
    source.table.committeeCount(at),
  ]);
  const ids = numbersFrom(1, Number(await source.table.validatorCount(at)));
  const validators = await mapInBatches(ids, (id) => validatorEvents(source, id));
  const leases = await leaseEvents(source);
  const installed = new InstalledCommittees(client.provider, book);
  const committees = await mapInBatches(numbersFrom(1, Number(count)), (id) =>
    committeeEvent(source, installed, CommitteeId(BigInt(id)), state.committee),
  );

  const keys = new Map(committees.flatMap((each) => each.keys).map((each) => [each.hash, each]));
  const froze = isFrozen ? [logOf(source, "L1LightClient", "LightClientFroze", [state.committee])] : [];
  const logs = [
    ...validators.map(({ registered }) => registered),
    ...[...keys.values()].map(({ validator, hash, key }) =>
      logOf(source, "StakeTable", "KeyChanged", [validator, hash, key]),
    ),
    ...validators.flatMap(({ rest }) => rest),
    ...[...resumes].map(({ epoch, committee, blockHash, height }) => ({
      ...logOf(source, "L1LightClient", "ResumeApplied", [epoch, committee, blockHash]),
      resumedHeight: height,
    })),
    // A freeze ends the trust in the committees that exist by then.
    ...committees.flatMap(({ log }, index) => (BigInt(index + 2) === trustedFrom ? [log, ...froze] : [log])),
    ...leases,
    logOf(source, "L1LightClient", "CommitteeTookOver", [state.committee, 0, state.trustedUntil]),
  ];
  return { number: block.number, hash: block.hash, timestamp: block.timestamp, height: Height(state.height), logs };
}

function logOf(
  { book, block }: Source,
  contract: keyof typeof ADDRESSES,
  name: string,
  values: readonly unknown[],
): EventLog {
  return {
    address: book[ADDRESSES[contract]],
    ...contractInterface(contract).encodeEventLog(name, values),
    blockNumber: block.number,
    blockHash: block.hash,
    transactionHash: ZERO_HASH,
    logIndex: 0,
  };
}

async function validatorEvents(
  source: Source,
  id: number,
): Promise<{ readonly registered: EventLog; readonly rest: readonly EventLog[] }> {
  const { table, at } = source;
  const [{ operator, commission, keyHash: newest, exitedAt, slashedAt }, { previous }, network] = await Promise.all([
    table.validator(id, at),
    table.keyChange(id, at),
    table.networkOf(id, at),
  ]);
  const log = (name: string, ...values: readonly unknown[]): EventLog =>
    logOf(source, "StakeTable", name, [id, ...values]);
  // The next committee may still get the previous key.
  const hashes = [previous, newest].filter((hash) => hash !== ZERO_HASH);
  const keys = await mapInBatches(hashes, async (hash) => log("KeyChanged", hash, await table.keyBytes(hash)));
  return {
    registered: log("ValidatorRegistered", operator, commission),
    rest: [
      ...keys,
      log("Announced", network),
      ...(exitedAt === 0n ? [] : [log("ValidatorExited")]),
      ...(slashedAt === 0n ? [] : [log("ValidatorSlashed", newest, operator, 0)]),
    ],
  };
}

async function leaseEvents(source: Source): Promise<readonly EventLog[]> {
  const { client, book, block } = source;
  const today = dayOf(Number(block.timestamp) * 1_000);
  const stored = await readStoredLeases(client.provider, book.leases, today, block.number);
  if (stored === undefined)
    throw new L1HistoryError(`${book.leases} is of release 0.1.0, and does not store its leases`);
  return stored.leases.map(({ id, namespace, owner, submitter, bytesPerSecond, firstDay, lastDay }, index) => ({
    ...logOf(source, "Leases", "Leased", [id, namespace, owner, submitter, bytesPerSecond, firstDay, lastDay]),
    ...(index === 0 && id > 1n && { skippedLeases: id - 1n }),
  }));
}

/** The stake table only commits to the members. The light client has those of every committee that has taken over. */
async function committeeEvent(
  source: Source,
  installed: InstalledCommittees,
  id: CommitteeId,
  current: bigint,
): Promise<Rebuilt> {
  const { table } = source;
  const [{ createdBlock }, randomness, found] = await Promise.all([
    table.committee(id),
    table.randomnessOf(id),
    installed.read(id),
  ]);
  const logWith = (members: string, blockTime: bigint): EventLog => ({
    ...logOf(source, "StakeTable", "CommitteeCreated", [id, randomness, 0, members]),
    blockNumber: createdBlock,
    blockHash: ZERO_HASH,
    blockTime,
  });
  if (found !== undefined) {
    const keys = found.members.map(({ validator, key }) => ({ validator, key: toHex(key), hash: keyHash(key) }));
    return { log: logWith(toHex(Committee.encodeMembers(found)), found.createdAt), keys };
  }
  // The light client has passed it over, so it has signed nothing that counts.
  if (id < current) return { log: logWith("0x", 0n), keys: [] };
  const real = await unlessDropped(realEvent(source, createdBlock));
  if (real !== undefined) return real;
  throw new L1HistoryError(
    `the members of committee ${String(id)} are only in its event, until a relayer installs it or a newer one takes over`,
  );
}

async function realEvent(source: Source, number: bigint): Promise<Rebuilt | undefined> {
  const { book, table } = source;
  for await (const { found } of readEvents(source, { from: number, to: number })) {
    for (const log of found.filter(({ address }) => address === book.stakeTable)) {
      const event = parseEvent(contractInterface("StakeTable"), log);
      if (event.kind !== "committee") continue;
      const keys = await mapInBatches(Committee.decodeMembers(event.members) ?? [], async (member) => ({
        validator: member.validator,
        hash: member.keyHash,
        key: await table.keyBytes(member.keyHash),
      }));
      return { log, keys };
    }
  }
  return undefined;
}
