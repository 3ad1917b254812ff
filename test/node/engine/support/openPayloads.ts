import type { Hash } from "../../../../src/base/crypto/hash.ts";
import type { Store } from "../../../../src/base/storage/store.ts";
import { ChainStore } from "../../../../src/node/chain/chainStore.ts";
import type { PayloadFiles } from "../../../../src/node/chain/payloadFiles.ts";
import type { Members } from "../../../../src/node/engine/members.ts";
import { PayloadKeeper, type KeeperPorts } from "../../../../src/node/engine/payloads.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import { manualClock, type ManualClock } from "../../../support/manualClock.ts";
import { memoryPayloads } from "../../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../../support/memoryStore.ts";
import { config, membersFrom } from "./fourMembers.ts";

export interface Search {
  readonly block: Hash;
  readonly take: (payload: Uint8Array) => boolean;
  readonly signal: AbortSignal;
}

/** A member's payload keeper, with a record of its callbacks. */
export interface OpenPayloads {
  readonly keeper: PayloadKeeper;
  readonly clock: ManualClock;
  readonly chain: ChainStore;
  readonly certified: [Hash, string][];
  readonly arrived: Hash[];
  readonly searches: Search[];
  /** The seats whose deferred shards were false. */
  readonly liars: number[];
}

export interface PayloadsOptions {
  readonly members?: Members;
  readonly store?: Store;
  readonly payloads?: PayloadFiles;
  /** Defaults to 0, so every payload is sent as shards. */
  readonly inlineBytesMax?: number;
  readonly isIndexed?: KeeperPorts["isIndexed"];
}

export async function openPayloads(options: PayloadsOptions = {}): Promise<OpenPayloads> {
  const { members = membersFrom(1), store = createMemoryStore(), payloads, inlineBytesMax = 0 } = options;
  const clock = manualClock();
  const chain = await ChainStore.open(store, payloads ?? (await memoryPayloads()), Genesis.header(config));
  const certified: [Hash, string][] = [];
  const arrived: Hash[] = [];
  const searches: Search[] = [];
  const liars: number[] = [];
  const keeper = new PayloadKeeper(
    {
      clock,
      chain,
      limits: config.limits,
      inlineBytesMax,
      hashOf: () => undefined,
      isIndexed: options.isIndexed ?? (() => true),
      search: (block, take, signal) => searches.push({ block, take, signal }),
      certified: (_, hash, verdict) => certified.push([hash, verdict]),
      arrived: (hash) => arrived.push(hash),
      falseShard: (seat) => liars.push(seat),
      failed: (error) => {
        throw error;
      },
    },
    members,
  );
  return { keeper, clock, chain, certified, arrived, searches, liars };
}
