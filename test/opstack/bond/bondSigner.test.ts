import { afterEach, describe, expect, it, vi } from "vitest";

import type { Rpc } from "../../../src/base/http/rpcClient.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { createBondFilter, PART_BLOCKS_MAX } from "../../../src/opstack/bond/bondFilter.ts";
import { BondSigner, COPIES_MAX, DATA_AGE_MAX, KeyInUseError } from "../../../src/opstack/bond/bondSigner.ts";
import { createSigningRecord, openSigningRecord, type SigningRecord } from "../../../src/opstack/bond/signingRecord.ts";
import type { BlockId } from "../../../src/opstack/chain/entry.ts";
import { decode as decodeEntry } from "../../../src/opstack/chain/entry.ts";
import { Bodies } from "../../../src/opstack/chain/parts.ts";
import type { Payload } from "../../../src/opstack/payload.ts";
import * as Statement from "../../../src/protocol/rollup/Statement.ts";
import * as WithSequencer from "../../../src/protocol/rollup/withSequencer.ts";
import { SimulatedDisk } from "../../base/storage/simulatedFileSystem.ts";
import { DOMAIN, SEQUENCER, sign, STRANGER } from "../../protocol/rollup/toyRollup.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { CHAIN } from "../chain/namespace.ts";
import { blockAfter, l1Hash, settings } from "./chainBlocks.ts";
import { MemoryCrema } from "./memoryCrema.ts";

const L1 = 5_000n;
const genesis = blockAfter({ number: 0n, hash: l1Hash(0n) }, L1);
const first = settings(1, genesis);
const signatory = { address: SEQUENCER.address, namespace: CHAIN.namespace };

/** A chain of blocks after `parent`. */
function chain(parent: BlockId, length: number, { l1 = L1, salt = 0 } = {}): Payload[] {
  const blocks: Payload[] = [];
  for (let i = 0; i < length; i++) blocks.push(blockAfter(blocks.at(-1) ?? parent, l1, salt));
  return blocks;
}

/** A test environment in which the signer can be restarted repeatedly. */
class World {
  readonly crema = new MemoryCrema(L1);
  readonly disk = new SimulatedDisk(seededRandom(7n));
  readonly refused: string[] = [];
  readonly l1Blocks = new Map([[L1, l1Hash(L1)]]);
  safe: Payload = genesis;
  copies = 0;
  nowMs = 0;
  backlogMax = 1_000;
  #control = new AbortController();
  #record: SigningRecord | undefined;
  #running: Promise<unknown> = Promise.resolve();

  async prepare(above?: bigint): Promise<this> {
    await createSigningRecord(this.disk.fileSystem, "record", signatory, above);
    this.crema.append(first.entry);
    return this;
  }

  readonly #l1: Rpc = {
    call: (_method, [number]) => {
      const hash = this.l1Blocks.get(BigInt(String(number)));
      return Promise.resolve(hash === undefined ? null : { hash });
    },
  };
  /** The signer only requests blocks derived from L1. */
  readonly #l2: Rpc = {
    call: (_method, [tag]) => {
      const known = tag === "safe" ? this.safe : this.confirmed.find(({ number }) => number === BigInt(String(tag)));
      const { number, hash, timestamp } = known ?? this.safe;
      return Promise.resolve({ hash, number: `0x${number.toString(16)}`, timestamp: `0x${timestamp.toString(16)}` });
    },
  };
  confirmed: Payload[] = [genesis];

  /** Confirms blocks, one in each Crema block. */
  confirm(blocks: readonly Payload[], under = first): void {
    for (const block of blocks) this.crema.append(under.entryOf(block));
    this.confirmed.push(...blocks);
  }

  async start(): Promise<{ readonly ended: Promise<unknown> }> {
    const record = await openSigningRecord(this.disk.fileSystem, "record", signatory);
    this.#record = record;
    this.#control = new AbortController();
    const signer = new BondSigner({
      client: this.crema.client,
      chain: CHAIN,
      domain: DOMAIN,
      record,
      l1: this.#l1,
      l2: this.#l2,
      key: { address: SEQUENCER.address, sign: (digest) => sign(SEQUENCER.secret, digest) },
      clock: { ...systemClock, wallMs: () => this.nowMs },
      random: systemRandom,
      backlogMax: this.backlogMax,
      logger: silentLogger,
      observer: {
        stated: () => undefined,
        copied: () => this.copies++,
        refused: (reason) => this.refused.push(reason),
      },
    });
    const ended = signer.run(this.#control.signal).catch((error: unknown) => error);
    this.#running = ended;
    return { ended };
  }

  async stop(): Promise<void> {
    this.#control.abort();
    await this.#running;
    await this.#record?.close();
    this.#record = undefined;
  }

  get statements(): readonly Statement.Statement[] {
    return this.crema.transactions.flatMap((data) => Statement.decode(data) ?? []);
  }

  /** Waits until these blocks, and no others, have statements. */
  async expectSigned(blocks: readonly BlockId[]): Promise<void> {
    const seen = () => [...new Map(this.statements.map(({ number, blockHash }) => [number, blockHash]))];
    await expect.poll(seen).toEqual(blocks.map(({ number, hash }) => [number, hash]));
  }

  /** Gives a faulty signer time to misbehave. */
  async settle(): Promise<void> {
    for (let i = 0; i < 20; i++) {
      this.crema.append();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Runs a rollup's filter over the namespace. */
  accepted(): readonly bigint[] {
    const [start, ...blocks] = this.crema.blocks;
    if (start === undefined) return [];
    const filter = createBondFilter({
      isSigned: Statement.signedBy(SEQUENCER.address, DOMAIN),
      start: start.header.height,
      isValid: () => true,
      blockOfEntries: () => l1Hash(0n),
    });
    let state = WithSequencer.begin(start.header, genesis.hash);
    const numbers: bigint[] = [];
    for (const [i, block] of blocks.entries()) {
      const recent = blocks.slice(Math.max(0, i - PART_BLOCKS_MAX), i);
      const step = filter.apply(state, recent, block, { upTo: 1_000_000n, entries: [] });
      ({ state } = step);
      for (const item of step.input) if (item.kind === "signed") numbers.push(item.number);
    }
    return numbers;
  }
}

let world: World;
afterEach(() => world.stop());

describe("BOND-1: the bond signer", () => {
  it("signs each confirmed block in order, and a rollup's filter accepts them", async () => {
    world = await new World().prepare();
    await world.start();
    const blocks = chain(genesis, 5);
    world.confirm(blocks);
    await world.expectSigned(blocks);
    expect(world.accepted()).toEqual([2n, 3n, 4n, 5n, 6n]);
  });

  it("does not sign a block that lost", async () => {
    world = await new World().prepare();
    await world.start();
    const [won, lost] = [blockAfter(genesis, L1, 1), blockAfter(genesis, L1, 2)];
    world.crema.append(first.entryOf(won), first.entryOf(lost));
    await world.expectSigned([won]);
    await world.settle();
    await world.expectSigned([won]);
  });

  it("signs a block only once Crema considers its L1 origin final", async () => {
    world = await new World().prepare();
    await world.start();
    world.l1Blocks.set(L1 + 1n, l1Hash(L1 + 1n));
    const block = blockAfter(genesis, L1 + 1n);
    world.confirm([block]);
    await world.settle();
    await world.expectSigned([]);
    world.crema.l1Number = L1 + 1n;
    world.crema.append();
    await world.expectSigned([block]);
  });

  it("stops signing at a block whose L1 origin was reorged out", async () => {
    world = await new World().prepare();
    await world.start();
    world.l1Blocks.set(L1, l1Hash(1n));
    world.confirm(chain(genesis, 3));
    await expect.poll(() => world.refused).toEqual(["l1-origin"]);
    await world.settle();
    await world.expectSigned([]);
  });

  it("signs every block even if the backlog overflows", async () => {
    world = await new World().prepare();
    world.backlogMax = 2;
    const blocks = chain(genesis, 5);
    world.confirm(blocks);
    await world.start();
    await world.expectSigned(blocks);
  });

  it("waits for an L1 node that is behind", async () => {
    world = await new World().prepare();
    await world.start();
    world.l1Blocks.delete(L1);
    const blocks = chain(genesis, 1);
    world.confirm(blocks);
    await world.settle();
    await world.expectSigned([]);
    world.l1Blocks.set(L1, l1Hash(L1));
    world.crema.append();
    await world.expectSigned(blocks);
  });

  it("signs nothing while the latest Crema block is stale, because an endpoint may be hiding later ones", async () => {
    world = await new World().prepare();
    world.nowMs = 60_001;
    await world.start();
    const blocks = chain(genesis, 1);
    world.confirm(blocks);
    await world.settle();
    await world.expectSigned([]);
    world.nowMs = 60_000;
    world.crema.append();
    await world.expectSigned(blocks);
  });
});

describe("BOND-2: no number is signed twice", () => {
  it("a restart repeats the last statement with the same bytes, and continues", async () => {
    world = await new World().prepare();
    await world.start();
    const blocks = chain(genesis, 4);
    world.confirm(blocks.slice(0, 2));
    await world.expectSigned(blocks.slice(0, 2));
    await world.stop();
    world.confirm(blocks.slice(2));
    await world.start();
    await world.expectSigned(blocks);
    expect(world.statements.length).toBe(4);
  });

  it("a statement that was signed and never submitted is submitted after a restart", async () => {
    world = await new World().prepare();
    await world.start();
    const blocks = chain(genesis, 2);
    world.crema.isDown = true;
    world.confirm(blocks);
    await world.settle();
    await world.stop();
    world.crema.isDown = false;
    await world.start();
    await world.expectSigned(blocks);
  });

  it("a full disk stops the signer before it signs", async () => {
    world = await new World().prepare();
    const { ended } = await world.start();
    world.disk.failsSync = true;
    world.confirm(chain(genesis, 1));
    expect(await ended).toMatchObject({ name: "WriteAheadLogFailedError" });
    world.disk.failsSync = false;
    expect(world.statements).toEqual([]);
  });

  it("a key without its record signs nothing up to the number that the operator specifies", async () => {
    world = await new World().prepare(4n);
    await world.start();
    const blocks = chain(genesis, 5);
    world.confirm(blocks);
    await world.expectSigned(blocks.slice(3));
  });
});

describe("BOND-3: when confirmed blocks are abandoned", () => {
  it("signing continues above all of them, signed or not", async () => {
    world = await new World().prepare();
    await world.start();
    const blocks = chain(genesis, 3);
    world.confirm(blocks.slice(0, 2));
    await world.expectSigned(blocks.slice(0, 2));
    // The third one waits, because Crema's view of L1 is behind.
    world.l1Blocks.set(L1 + 1n, l1Hash(L1 + 1n));
    world.confirm([blockAfter(blocks[1] ?? genesis, L1 + 1n)]);
    const back = settings(2, blocks[0]);
    world.crema.append(back.entry);
    world.crema.l1Number = L1 + 1n;
    const others = chain(blocks[0] ?? genesis, 4, { salt: 9 });
    world.confirm(others, back);
    await world.expectSigned([...blocks.slice(0, 2), ...others.slice(2)]);
  });

  it("a signer that starts later does not sign them either", async () => {
    world = await new World().prepare();
    const blocks = chain(genesis, 3);
    world.confirm(blocks);
    const back = settings(2, genesis);
    world.crema.append(back.entry);
    const others = chain(genesis, 4, { salt: 9 });
    world.confirm(others, back);
    await world.start();
    await world.expectSigned(others.slice(3));
  });

  it("they are not signed if the chain returns with a longer branch", async () => {
    world = await new World().prepare();
    world.confirm(chain(genesis, 1));
    const others = chain(genesis, 4, { salt: 9 });
    const back = settings(2, others[2]);
    world.crema.append(back.entry);
    world.confirm(others.slice(3), back);
    await world.start();
    await world.expectSigned(others.slice(3));
  });
});

describe("BOND-4: another signer", () => {
  const statement = (block: BlockId, secret: Uint8Array): Uint8Array => {
    const signed = { number: block.number, blockHash: block.hash };
    return Statement.encode({ ...signed, signature: sign(secret, Statement.digest(signed, DOMAIN)), counter: 0 });
  };

  it("with the same key stops this one, even after a restart", async () => {
    world = await new World().prepare();
    const [block = genesis, next = genesis] = chain(genesis, 2);
    world.crema.append(statement(next, SEQUENCER.secret));
    world.confirm([block]);
    for (let i = 0; i < 2; i++) {
      const { ended } = await world.start();
      expect(await ended).toEqual(new KeyInUseError(next.number));
      await world.stop();
    }
    expect(world.statements.length).toBe(1);
  });

  it("with a different key is ignored", async () => {
    world = await new World().prepare();
    await world.start();
    const blocks = chain(genesis, 1);
    const mine = statement({ number: 9n, hash: genesis.hash }, STRANGER.secret);
    world.crema.append(mine);
    world.confirm(blocks);
    await expect.poll(() => world.statements.length).toBe(2);
  });
});

describe("BOND-5: a late statement", () => {
  it("is preceded by a fresh copy of its data, and a rollup's filter accepts the block", async () => {
    world = await new World().prepare();
    const blocks = chain(genesis, COPIES_MAX + 3);
    world.confirm(blocks);
    for (let i = 0n; i <= DATA_AGE_MAX; i++) world.crema.append();
    await world.start();
    await world.expectSigned(blocks);
    expect(world.copies).toBeGreaterThanOrEqual(blocks.length);
    expect(world.accepted()).toEqual(blocks.map(({ number }) => number));
  });

  it("is resubmitted if a third party submitted it before its data", async () => {
    world = await new World().prepare();
    const [block = genesis] = chain(genesis, 1);
    world.confirm([block]);
    for (let i = 0n; i <= DATA_AGE_MAX; i++) world.crema.append();
    const isCopy = (data: Uint8Array): boolean => data[0] === 3 && decodeEntry(data) === undefined;
    world.crema.onSubmit = (data) => {
      // Delays the statement until its data is too old again.
      if (isCopy(data) || world.statements.length > 0) return;
      for (let i = 0; i <= WithSequencer.DATA_BLOCKS_MAX; i++) world.crema.append();
    };
    await world.start();
    await expect.poll(() => world.accepted()).toEqual([block.number]);
    expect(world.statements.length).toBeGreaterThan(1);
  });
});

describe("BOND-5, BOND-6: blocks in entry format 2", () => {
  const [small = genesis, large = genesis] = chain(genesis, 2);
  const parts = first.partsOf(large, 3);

  it("are accepted by the filter with their parts far apart, and with forged parts in between", async () => {
    world = await new World().prepare();
    await world.start();
    world.crema.append(...first.partsOf(small, 1));
    await world.expectSigned([small]);
    for (const part of parts) {
      for (let i = 0; i < 40; i++) world.crema.append();
      world.crema.append(part.with(-1, (part.at(-1) ?? 0) ^ 1), part);
    }
    await world.expectSigned([small, large]);
    expect([world.accepted(), world.copies]).toEqual([[2n, 3n], 0]);
  });

  it("cost the filter no more if a stranger repeats their statement", async () => {
    world = await new World().prepare();
    const signed = { number: large.number, blockHash: large.hash };
    const signature = sign(SEQUENCER.secret, Statement.digest(signed, DOMAIN));
    const damaged = parts.map((part) => part.with(-1, (part.at(-1) ?? 0) ^ 1));
    world.crema.append(...damaged, ...[0, 1, 2].map((counter) => Statement.encode({ ...signed, signature, counter })));
    const add = vi.spyOn(Bodies.prototype, "add");
    expect([world.accepted(), add.mock.calls.length]).toEqual([[], damaged.length]);
    add.mockRestore();
  });

  it("are copied in parts if their statement is late", async () => {
    world = await new World().prepare();
    for (const entry of [...first.partsOf(small, 1), ...parts]) world.crema.append(entry);
    for (let i = 0; i < PART_BLOCKS_MAX; i++) world.crema.append();
    await world.start();
    await world.expectSigned([small, large]);
    expect([world.accepted(), world.copies]).toEqual([[2n, 3n], 2]);
  });
});
