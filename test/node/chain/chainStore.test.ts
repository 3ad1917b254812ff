import { describe, expect, it } from "vitest";

import { keccakHash, ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { put, type Store } from "../../../src/base/storage/store.ts";
import { beginningOf } from "../../../src/node/chain/beginning.ts";
import * as Keys from "../../../src/node/chain/chainKeys.ts";
import { ChainStore, OtherChainError, ROLLBACK_BLOCKS_MAX } from "../../../src/node/chain/chainStore.ts";
import { EVIDENCE_PER_VALIDATOR_MAX } from "../../../src/node/chain/evidenceStore.ts";
import { NO_PLACE, type PayloadPlace } from "../../../src/node/chain/payloadFiles.ts";
import * as Records from "../../../src/node/chain/records.ts";
import type * as Certificate from "../../../src/protocol/Certificate.ts";
import type { Evidence } from "../../../src/protocol/Evidence.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as History from "../../../src/protocol/History.ts";
import { CommitteeId, Epoch, Height, ValidatorId, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { SimulatedDisk } from "../../base/storage/simulatedFileSystem.ts";
import { quickConfig } from "../../simulation/world.ts";
import { memoryPayloads } from "../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { seededRandom } from "../../support/seededRandom.ts";

const genesis = Genesis.header(quickConfig());
const epoch = Epoch(1n);
const tx = (label: string): ReturnType<typeof keccakHash> => keccakHash(new TextEncoder().encode(label));

function child(parent: Header.Header, history: History.History, changes: Partial<Header.Header> = {}): Header.Header {
  return {
    ...parent,
    height: Height(parent.height + 1n),
    epoch,
    viewNumber: View(parent.viewNumber + 1n),
    committee: CommitteeId(1n),
    timestamp: parent.timestamp + 1n,
    parent: Header.hash(parent),
    history: History.root(history),
    nextCommittee: CommitteeId(0n),
    ...changes,
  };
}

function finalization(header: Header.Header): Certificate.Certificate {
  const vote = Vote.finalize(epoch, header.viewNumber, Header.hash(header));
  return { vote, absent: Uint8Array.of(0), signature: new Uint8Array(96).fill(1) };
}

/** The state that survives a restart: a store, and the disk with the payload files. */
interface Machine {
  readonly store: Store;
  readonly disk: SimulatedDisk;
}

const machine = (): Machine => ({ store: createMemoryStore(), disk: new SimulatedDisk(seededRandom(3n)) });

/** Small files, so that a short chain fills several. */
const FILE_BYTES = 150;

async function open({ store, disk }: Machine, of = genesis): Promise<ChainStore> {
  return ChainStore.open(store, await memoryPayloads(disk, FILE_BYTES), of);
}

const save = (chain: ChainStore, header: Header.Header, payload: Uint8Array): Promise<PayloadPlace> =>
  chain.savePayload({ epoch: header.epoch, view: header.viewNumber, block: Header.hash(header) }, payload);

/** A chain of `count` blocks; block i has the payload `i`. */
async function filled(on: Machine, count: number): Promise<{ chain: ChainStore; headers: Header.Header[] }> {
  const chain = await open(on);
  let history = History.append(History.EMPTY, Header.hash(genesis));
  const headers = [genesis];
  for (let i = 1; i <= count; i++) {
    const header = child(headers.at(-1) ?? genesis, history);
    history = History.append(history, Header.hash(header));
    const place = await save(chain, header, Uint8Array.of(i));
    await chain.append([{ header, place }], finalization(header), history);
    headers.push(header);
  }
  return { chain, headers };
}

describe("ChainStore", () => {
  it("STORE-1: blocks, payloads and certificates survive reopening", async () => {
    const on = machine();
    const { headers } = await filled(on, 9);
    const chain = await open(on);
    expect(chain.height).toBe(9n);
    for (const [height, header] of headers.entries()) {
      const hash = Header.hash(header);
      expect((await chain.blockAt(Height(BigInt(height))))?.header).toEqual(header);
      expect(await chain.heightOf(hash)).toBe(BigInt(height));
    }
    expect(await chain.payload(Header.hash(headers[3] ?? genesis))).toEqual(Uint8Array.of(3));
  });

  it("STORE-1: a saved payload survives a crash, even if its block is not final", async () => {
    const on = machine();
    const { chain, headers } = await filled(on, 3);
    const pending = child(headers[3] ?? genesis, chain.tip?.history ?? History.EMPTY);
    await save(chain, pending, Uint8Array.of(9));
    on.disk.restart();
    const reopened = await open(on);
    expect(reopened.saving(Header.hash(pending))).toBeDefined();
    expect(reopened.saving(Header.hash(headers[3] ?? genesis))).toBeUndefined();
    expect(await reopened.payload(Header.hash(pending))).toEqual(Uint8Array.of(9));
  });

  it("GENESIS-2: the store of another chain is refused, before and after its first block", async () => {
    const other = Genesis.header(quickConfig({ genesisTimeMs: 1 }));
    const on = machine();
    await filled(on, 0);
    await expect(open(on, other)).rejects.toThrow(OtherChainError);
    await filled(on, 1);
    await expect(open(on, other)).rejects.toThrow(OtherChainError);
    expect((await open(on)).height).toBe(1n);
  });

  it("STORE-1: finalizations are found at, below and above a height", async () => {
    const { chain } = await filled(machine(), 4);
    const at = async (from: bigint, to: bigint, highest: boolean): Promise<bigint | undefined> =>
      (await chain.finalization(Height(from), Height(to), highest))?.height;
    expect([
      await at(2n, 2n, false),
      await at(0n, 3n, true),
      await at(2n, 100n, false),
      await at(5n, 9n, false),
    ]).toEqual([2n, 3n, 2n, undefined]);
  });

  it("once a view is final, the losing block's payload is forgotten and the winner's is kept", async () => {
    const { chain, headers } = await filled(machine(), 1);
    const [, first = genesis] = headers;
    const history = chain.tip?.history ?? History.EMPTY;
    const winner = child(first, history, { timestamp: first.timestamp + 5n });
    const loser = child(first, history, { timestamp: first.timestamp + 6n });
    const later = child(first, history, { viewNumber: View(9n) });
    const place = await save(chain, winner, Uint8Array.of(1));
    for (const header of [loser, later]) await save(chain, header, Uint8Array.of(1));
    await chain.append([{ header: winner, place }], finalization(winner), History.append(history, Header.hash(winner)));
    expect(await chain.payload(Header.hash(winner))).toBeDefined();
    expect(await chain.payload(Header.hash(loser))).toBeUndefined();
    expect(await chain.payload(Header.hash(later))).toBeDefined();
  });

  it("pruning deletes the files in which every block is old, and leaves headers", async () => {
    const on = machine();
    const { chain, headers } = await filled(on, 12);
    const before = on.disk.files().length;
    await chain.prunePayloads(Height(7n));
    expect(on.disk.files().length).toBeLessThan(before);
    const kept = await Promise.all(headers.map((header) => chain.payload(Header.hash(header))));
    expect(kept[1]).toBeUndefined();
    expect(kept.slice(7).every((payload) => payload !== undefined)).toBe(true);
    expect((await chain.blockAt(Height(1n)))?.header.height).toBe(1n);
  });

  it("HEAL-1: a damaged payload reads as absent until it is restored", async () => {
    const on = machine();
    const { chain, headers } = await filled(on, 6);
    const header = headers[2] ?? genesis;
    const [path = ""] = on.disk.files();
    on.disk.overwrite(path, on.disk.content(path).fill(0));
    expect(await chain.payload(Header.hash(header))).toBeUndefined();
    expect(await chain.payload(Header.hash(headers[6] ?? genesis))).toEqual(Uint8Array.of(6));
    await chain.restorePayload(header, Uint8Array.of(2));
    for (const same of [chain, await open(on)]) {
      expect(await same.payload(Header.hash(header))).toEqual(Uint8Array.of(2));
    }
  });

  it("ACC-1: evidence is deduplicated and keeps its order across a restart", async () => {
    const on = machine();
    const chain = await open(on);
    const about = (view: bigint): Evidence => {
      const signers = { kind: "key" as const, validator: ValidatorId(3n) };
      const signature = new Uint8Array(96).fill(2);
      return {
        first: { message: Vote.notarize(epoch, View(view), ZERO_HASH), signers, signature },
        second: { message: Vote.notarize(epoch, View(view), tx("other")), signers, signature },
      };
    };
    expect(await chain.evidenceStore.save(about(1n))).toBe(true);
    expect(await chain.evidenceStore.save(about(2n))).toBe(true);
    expect(await chain.evidenceStore.save(about(1n))).toBe(false);
    const reopened = await open(on);
    expect(await reopened.evidenceStore.save(about(2n))).toBe(false);
    expect(await reopened.evidenceStore.save(about(3n))).toBe(true);
    const found = await reopened.evidenceStore.read(1, 10);
    expect(found.map(({ number }) => number)).toEqual([1, 2]);
    expect(found[0]?.evidence).toEqual(about(2n));
  });

  it("ACC-4: evidence from one validator's signatures is limited to its quota", async () => {
    const on = machine();
    const chain = await open(on);
    const about = (validator: bigint, view: bigint): Evidence => {
      const signers = { kind: "key" as const, validator: ValidatorId(validator) };
      const signature = new Uint8Array(96).fill(2);
      return {
        first: { message: Vote.notarize(epoch, View(view), ZERO_HASH), signers, signature },
        second: { message: Vote.notarize(epoch, View(view), tx("other")), signers, signature },
      };
    };
    for (let view = 1n; view <= EVIDENCE_PER_VALIDATOR_MAX; view++) {
      expect(await chain.evidenceStore.save(about(3n, view))).toBe(true);
    }
    const over = about(3n, BigInt(EVIDENCE_PER_VALIDATOR_MAX) + 1n);
    expect(await chain.evidenceStore.save(over)).toBe(false);
    expect(await chain.evidenceStore.save(about(4n, 1n))).toBe(true);
    const reopened = await open(on);
    expect(await reopened.evidenceStore.save(over)).toBe(false);
    expect(await reopened.evidenceStore.read(0, 100)).toHaveLength(EVIDENCE_PER_VALIDATOR_MAX + 1);
  });

  it("EPOCH-1: handovers are found by epoch, committees by id", async () => {
    const chain = await open(machine());
    const history = History.append(History.EMPTY, Header.hash(genesis));
    const handover = child(genesis, history, { nextCommittee: CommitteeId(2n) });
    await chain.append(
      [{ header: handover, place: NO_PLACE }],
      finalization(handover),
      History.append(history, Header.hash(handover)),
    );
    expect(await chain.handoverHeight(epoch)).toBe(1n);
    expect(await chain.handoverHeight(Epoch(2n))).toBeUndefined();
    const member = {
      validator: ValidatorId(7n),
      key: new Uint8Array(96).fill(4),
      weight: 65_535n,
      transportKey: new Uint8Array(32).fill(5),
      address: "/ip4/127.0.0.1/tcp/1",
    };
    const committee = {
      id: CommitteeId(2n),
      members: [member],
      randomness: ZERO_HASH,
      createdNumber: 8n,
      createdAt: 9n,
    };
    await chain.saveCommittee(committee);
    expect(await chain.committee(CommitteeId(2n))).toEqual(committee);
    expect(await chain.committee(CommitteeId(3n))).toBeUndefined();
  });

  describe("after a resume", () => {
    const LENGTH = 2 * ROLLBACK_BLOCKS_MAX + 7;

    it("RESUME-7: a rollback removes all data above the block, and leaves the rest intact", async () => {
      const on = machine();
      const { chain, headers } = await filled(on, LENGTH);
      await chain.rollback(Height(5n));
      for (const same of [chain, await open(on)]) {
        expect(same.height).toBe(5n);
        expect(same.tip?.certificate).toEqual(finalization(headers[5] ?? genesis));
        for (const height of [6, LENGTH]) {
          const hash = Header.hash(headers[height] ?? genesis);
          expect(await same.blockAt(Height(BigInt(height)))).toBeUndefined();
          expect(await same.heightOf(hash)).toBeUndefined();
          expect(await same.payload(hash)).toBeUndefined();
        }
        expect(await same.finalization(Height(6n), Height(1_000n), true)).toBeUndefined();
        // The frontier is the same as if the removed blocks had never existed.
        const history = headers
          .slice(0, 6)
          .reduce((sum, each) => History.append(sum, Header.hash(each)), History.EMPTY);
        expect(same.tip?.history).toEqual(history);
      }
    });

    it("RESUME-7: a different branch can replace the old one", async () => {
      const { chain, headers } = await filled(machine(), 9);
      await chain.rollback(Height(4n));
      const parent = headers[4] ?? genesis;
      const history = chain.tip?.history ?? History.EMPTY;
      const other = child(parent, history, { epoch: Epoch(3n), viewNumber: View(1n) });
      const longer = History.append(history, Header.hash(other));
      await chain.append([{ header: other, place: NO_PLACE }], undefined, longer);
      expect(chain.tip).toMatchObject({ certificate: undefined, header: other });
      expect((await chain.blockAt(Height(5n)))?.header).toEqual(other);
    });

    it("RESUME-7: a rollback to genesis leaves no tip", async () => {
      const on = machine();
      const { chain } = await filled(on, 3);
      await chain.rollback(Height(0n));
      expect(chain.tip).toBeUndefined();
      expect((await open(on)).height).toBe(0n);
    });

    it("RESUME-7: a crash between two batches leaves a shorter chain", async () => {
      const on = machine();
      const { chain, headers } = await filled(on, LENGTH);
      let left = 1;
      const { store } = on;
      const batch = store.batch.bind(store);
      store.batch = (...given) => (left-- > 0 ? batch(...given) : Promise.reject(new Error("power loss")));
      await expect(chain.rollback(Height(5n))).rejects.toThrow("power loss");
      store.batch = batch;
      const reopened = await open(on);
      const height = LENGTH - ROLLBACK_BLOCKS_MAX;
      expect(reopened.height).toBe(BigInt(height));
      expect(reopened.tip?.header).toEqual(headers[height]);
      await reopened.rollback(Height(5n));
      expect(reopened.height).toBe(5n);
    });

    it("RESUME-8: a fork recorded while its resume is being applied does not stop the node", async () => {
      const on = machine();
      const { chain, headers } = await filled(on, 3);
      const tip = headers[3] ?? genesis;
      const resume = { epoch: Epoch(6n), block: Header.hash(tip), committee: CommitteeId(2n) };
      const theirs = finalization(headers[2] ?? genesis);
      const noting = chain.saveFork({ mine: undefined, theirs });
      const written = put(Keys.fork, Records.fork.encode({ mine: undefined, theirs }));
      await chain.takeResume({ ...resume, height: tip.height });
      await noting;
      // The two writes can reach the disk in either order.
      await on.store.batch([written], { sync: true });
      expect(await (await open(on)).fork()).toBeUndefined();
      // The same conflict in the resumed epoch is a new fork.
      const later = { ...theirs, vote: Vote.finalize(Epoch(6n), View(1n), tx("another block")) };
      await chain.saveFork({ mine: undefined, theirs: later });
      expect(await (await open(on)).fork()).toEqual({ mine: undefined, theirs: later });
    });

    it("RESUME-8: deletes data that could be mistaken for the new epoch's, and keeps the rest of the archive", async () => {
      const on = machine();
      const { chain, headers } = await filled(on, 3);
      const nullified = (epochOf: bigint): Certificate.Certificate => ({
        vote: Vote.nullify(Epoch(epochOf), View(2n)),
        absent: Uint8Array.of(0),
        signature: new Uint8Array(96).fill(1),
      });
      await chain.saveCertificates([nullified(1n), nullified(6n), nullified(7n)], true);
      const pending = tx("a block that never became final");
      await chain.savePayload({ epoch: Epoch(6n), view: View(1n), block: pending }, Uint8Array.of(1));
      const tip = headers[3] ?? genesis;
      const theirs = finalization(headers[2] ?? genesis);
      await chain.saveFork({ mine: finalization(tip), theirs });
      expect(await (await open(on)).fork()).toEqual({ mine: finalization(tip), theirs });
      const taken = {
        epoch: Epoch(6n),
        block: Header.hash(tip),
        committee: CommitteeId(2n),
        height: tip.height,
      };
      await chain.takeResume(taken);
      for (const same of [chain, await open(on)]) {
        expect(same.resumes).toEqual([taken]);
        expect(await same.certificate(epoch, View(2n), "nullify")).toEqual(nullified(1n));
        expect(await same.certificate(Epoch(6n), View(2n), "nullify")).toBeUndefined();
        expect(await same.certificate(Epoch(7n), View(2n), "nullify")).toBeUndefined();
        expect(await same.payload(pending)).toBeUndefined();
        expect(await same.payload(Header.hash(tip))).toEqual(Uint8Array.of(3));
        expect(await same.fork()).toBeUndefined();
      }
      // This is not a fork, because a resume has already ended the other branch.
      await chain.saveFork({ mine: undefined, theirs });
      expect(await chain.fork()).toBeUndefined();
    });

    it("RESUME-6: the next block uses the resumed epoch and its committee", async () => {
      const { chain, headers } = await filled(machine(), 3);
      const tip = headers[3] ?? genesis;
      expect(beginningOf(chain)).toEqual({ epoch: tip.epoch, committee: tip.committee });
      const taken = {
        epoch: Epoch(6n),
        block: Header.hash(tip),
        committee: CommitteeId(2n),
        height: tip.height,
      };
      await chain.takeResume(taken);
      expect(beginningOf(chain)).toEqual({ epoch: 6n, committee: 2n });
    });
  });

  it("ETH-14: stores the last known light client state", async () => {
    const on = machine();
    const chain = await open(on);
    expect(await chain.lightClient()).toBeUndefined();
    for (const state of ["live", "frozen", "expired"] as const) {
      await chain.saveLightClient(state);
      expect(await (await open(on)).lightClient()).toBe(state);
    }
  });
});
