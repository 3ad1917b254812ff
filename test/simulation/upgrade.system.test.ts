import { describe, expect, it } from "vitest";

import { toHex, type Hex } from "../../src/base/codec/hex.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import type { Core } from "../../src/node/core/core.ts";
import type { SubmitOutcome } from "../../src/protocol/api/submission.ts";
import type { ClusterConfig } from "../../src/protocol/ClusterConfig.ts";
import * as HandoverIndex from "../../src/protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../src/protocol/HandoverRecord.ts";
import * as Header from "../../src/protocol/Header.ts";
import { firstIdOf, type Lease } from "../../src/protocol/Lease.ts";
import * as Rules from "../../src/protocol/Rules.ts";
import { Epoch, Height, NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Upgrade from "../../src/protocol/Upgrade.ts";
import * as RecordProof from "../../src/protocol/upgrades/recordProof.ts";
import { includedIn } from "../support/included.ts";
import { PAYLOADS_DIRECTORY } from "./disk.ts";
import type { FaultCounts } from "./faults.ts";
import { Forgeries } from "./forgeries.ts";
import type { Machine } from "./machine.ts";
import { judge, whileRunning } from "./verdict.ts";
import { quickConfig, World } from "./world.ts";

const EPOCH = 6n;
/** Three heavy validators have five sixths, so they can do without the light one, which is machine 3. */
const LIGHT = 3;
const ALL = [0, 1, 2, 3];

/** A network of four validators and a follower, without faults. */
class Network {
  readonly world: World;
  readonly logs: string[] = [];
  readonly #offered = new Set<string>();

  constructor(changes: Partial<ClusterConfig> = {}) {
    const note = (message: string): void => void this.logs.push(message);
    this.world = new World({
      seed: 11n,
      validators: [2n, 2n, 2n, 1n].map((weight) => ({ weights: [weight], isHonest: true })),
      followers: 1,
      config: quickConfig({ epochLength: Number(EPOCH), ...changes }),
      logger: (machine) => (machine === LIGHT ? { ...silentLogger, warn: note, error: note } : undefined),
    });
  }

  machine(index: number): Machine {
    return expectPresent(this.world.machines[index], "a machine");
  }

  core(index: number): Core {
    return expectPresent(this.machine(index).engine, "a running node").core;
  }

  async start(): Promise<void> {
    for (const index of ALL) this.machine(index).start();
    await this.until(() => (this.world.heights[0] ?? 0n) > 0n);
  }

  async until(isDone: () => boolean): Promise<void> {
    await this.world.run(this.world.scheduler.nowMs + 30_000, isDone);
    expect(isDone()).toBe(true);
  }

  epochs(count: bigint): Promise<void> {
    const goal = (this.world.heights[0] ?? 0n) + count * EPOCH;
    return this.until(() => (this.world.heights[0] ?? 0n) >= goal);
  }

  /** The heavy validators sign rules that double the transaction limit. */
  async sign(changes: Partial<Rules.Rules> = {}, inMs = 0): Promise<Rules.Rules> {
    const { config, scheduler, domain, upgradeDigests } = this.world;
    const notBeforeMs = Math.round(config.genesisTimeMs + scheduler.nowMs + inMs);
    const limits = { ...config.limits, transactionBytesMax: 2 * config.limits.transactionBytesMax };
    const dates = { notBeforeMs, expiresMs: notBeforeMs + 600_000 };
    const rules = { ...Rules.first(config), number: 1, version: 2, ...dates, limits, ...changes };
    upgradeDigests.add(toHex(Upgrade.digest(Upgrade.of(rules), domain)));
    for (const index of [0, 1, 2])
      expect(await whileRunning(this.world, this.core(index).signUpgrade(rules))).toBeUndefined();
    return rules;
  }

  inForce(number: number, index = 0): Promise<void> {
    return this.until(() => this.machine(index).engine?.core.upgrades().rules.number === number);
  }

  submit(transaction: Transaction.Transaction): Promise<SubmitOutcome> {
    this.#offered.add(`${String(transaction.namespace)}/${toHex(transaction.envelope)}`);
    return whileRunning(this.world, this.core(0).submit(transaction));
  }

  /** Resolves once a machine has signed another vote. */
  votes(index: number): Promise<void> {
    const { signed } = this.world.trace;
    const from = signed.length;
    return this.until(() => signed.slice(from).some(({ machine }) => machine === index));
  }

  async check(outdated: readonly number[] = []): Promise<void> {
    expect(await judge(this.world, ALL, this.#offered, false, outdated)).toEqual([]);
  }
}

const plain = (namespace: bigint, bytes: number): Transaction.Transaction => {
  return Transaction.plain(NamespaceId(namespace), new Uint8Array(bytes));
};

describe("an upgrade", () => {
  it("UPGRADE-13, UPGRADE-5, ATTEND-4: changes the limits, closes the namespace, and marks each epoch", async () => {
    const network = new Network();
    const { world } = network;
    await network.start();
    const large = plain(1n, 12_000);
    expect(await network.submit(large)).toMatchObject({ kind: "too-large", maximum: 8_192 });
    expect(await network.submit(plain(HandoverRecord.NAMESPACE, 1))).toEqual({ kind: "accepted" });
    const rules = await network.sign({}, 2_000);
    await network.until(() => network.core(LIGHT).upgrades().pending !== undefined);
    expect(network.core(LIGHT).upgrades()).toMatchObject({ pending: { rules }, signed: [{ signers: [1n, 2n, 3n] }] });
    await network.inForce(1);
    expect(await network.submit(large)).toEqual({ kind: "accepted" });
    expect(await network.submit(plain(HandoverRecord.NAMESPACE, 2))).toMatchObject({ kind: "invalid" });
    await network.epochs(2n);
    const engine = expectPresent(network.machine(LIGHT).engine, "a node");
    const included = await whileRunning(world, includedIn(engine));
    expect(included.has(Transaction.keyOf(large.namespace, Transaction.hash(large)))).toBe(true);
    const first = await whileRunning(world, engine.payload(Height(network.core(0).upgrades().since + 1n)));
    expect(first?.at(-1)).toEqual({
      namespace: HandoverIndex.NAMESPACE,
      envelopes: [HandoverIndex.VERSION_MARK.envelope],
    });
    await network.check();
  });

  it("UPGRADE-7: later rules replace pending ones, which then never take effect", async () => {
    const network = new Network({ protocolVersion: 2 });
    await network.start();
    const replaced = await network.sign({}, 3_000);
    await network.until(() => network.core(0).upgrades().pending?.rules.number === 1);
    await network.sign({ number: 2 }, 5_000);
    await network.inForce(2);
    expect(network.world.trace.applied.filter(({ rules }) => rules === Rules.hash(replaced))).toEqual([]);
    await network.check();
  });

  it("UPGRADE-5, ATTEND-1: no block with a false record or false totals becomes final", async () => {
    const network = new Network({ protocolVersion: 2, epochLength: 2 });
    const { world } = network;
    const counts: FaultCounts = {};
    const forger = network.machine(2);
    // With a signing record, it would stop at the first signature that it has forged.
    forger.isRecordless = true;
    forger.forge = new Forgeries(world, counts).leader(forger);
    await network.start();
    await network.until(() => (counts["forgedBlocks"] ?? 0) >= 8);
    await network.epochs(1n);
    expect(await judge(world, [0, 1, LIGHT], new Set(), false, [])).toEqual([]);
  });

  it("UPGRADE-7: rules that lapse keep their number", async () => {
    const network = new Network({ protocolVersion: 2 });
    const { config, scheduler } = network.world;
    await network.start();
    // No handover falls into a window of one millisecond.
    const notBeforeMs = Math.round(config.genesisTimeMs + scheduler.nowMs + 4_000);
    await network.sign({ notBeforeMs, expiresMs: notBeforeMs + 1 });
    await network.until(() => network.core(0).upgrades().pending !== undefined);
    expect(network.core(0).upgrades().lapsedNumber).toBeUndefined();
    await network.until(() => network.core(0).upgrades().pending === undefined);
    await network.epochs(1n);
    expect(network.core(0).upgrades()).toMatchObject({ rules: { number: 0 }, lapsedNumber: 1 });
  });

  it("UPGRADE-8: a node that ran the first release until after the upgrade votes again on its old store", async () => {
    const network = new Network();
    const late = network.machine(LIGHT);
    late.versionMax = Rules.FIRST_VERSION;
    await network.start();
    await network.sign();
    await network.inForce(1);
    await network.epochs(3n);
    const { since } = network.core(0).upgrades();
    expect(network.world.heights[LIGHT]).toBeGreaterThan(since + EPOCH);
    late.crash();
    late.versionMax = Rules.VERSION_MAX;
    late.restart();
    await network.inForce(1, LIGHT);
    await network.votes(LIGHT);
    await network.epochs(2n);
    await network.check([LIGHT]);
  });

  it("UPGRADE-8: a node that joins later learns the rules from peers that have lost every payload", async () => {
    const network = new Network();
    const { world } = network;
    await network.start();
    await network.sign();
    await network.inForce(1);
    await network.epochs(4n);
    // The chain stops, so that no newer handover can help.
    world.l1.halt("expired");
    await world.run(world.scheduler.nowMs + 3_000);
    const height = network.core(0).upgrades().handover;
    const joiner = network.machine(4);
    joiner.retentionHeights = EPOCH;
    joiner.versionMax = Rules.FIRST_VERSION;
    joiner.start();
    await network.until(() => (world.heights[4] ?? 0n) >= height);
    joiner.crash();
    for (const { disk } of world.machines) {
      for (const [path, file] of disk.files) {
        if (path.startsWith(`${PAYLOADS_DIRECTORY}/`)) for (const bytes of [file.current, file.durable]) bytes.fill(0);
      }
    }
    joiner.versionMax = Rules.VERSION_MAX;
    joiner.restart();
    await network.inForce(1, 4);
    const { chain } = network.core(4);
    const { header } = expectPresent(await whileRunning(world, chain.blockAt(height)), "the handover");
    expect(await whileRunning(world, chain.payload(Header.hash(header)))).toBeUndefined();
    const proof = await whileRunning(world, network.core(4).recordProof(height));
    expect(proof !== undefined && RecordProof.verify(header, proof)).toBe(true);
  });

  it("UPGRADE-8, ATTEND-2: a resume below the upgrade brings the old rules back, until a handover adopts the new ones again", async () => {
    const network = new Network();
    const { world } = network;
    await network.start();
    await network.epochs(1n);
    await network.sign();
    await network.inForce(1);
    await network.epochs(1n);
    const height = Height(network.core(0).upgrades().since - 2n);
    const { header } = expectPresent(await whileRunning(world, network.core(0).chain.blockAt(height)), "a block");
    const numbers: number[] = [];
    network.core(0).onRules(() => numbers.push(network.core(0).upgrades().rules.number));
    world.l1.halt("expired");
    world.rotate();
    await world.run(world.scheduler.nowMs + 4_000);
    world.l1.apply({ epoch: Epoch(100n), block: Header.hash(header), height });
    await network.until(() => numbers.at(-1) === 1 && numbers.includes(0));
    expect(network.core(0).upgrades().since).toBe(height + 2n);
    await network.epochs(2n);
    await network.check();
  });

  it("UPGRADE-12: a node that cannot run the rules warns, stops voting, keeps following, and votes again once upgraded", async () => {
    const network = new Network({ protocolVersion: 2 });
    const { world } = network;
    for (const index of [0, 1, 2]) network.machine(index).versionMax = 3;
    await network.start();
    const { notBeforeMs } = await network.sign({ version: 3, extension: Uint8Array.of(1) }, 2_000);
    await network.inForce(1, LIGHT);
    expect(network.logs).toEqual([
      expect.stringContaining(`version 3: install a newer release before ${new Date(notBeforeMs).toISOString()}`),
      expect.stringContaining("does not vote, because the rules in force need protocol version 3"),
    ]);
    const [from, { since }] = [world.trace.signed.length, network.core(LIGHT).upgrades()];
    await network.until(() => (world.heights[LIGHT] ?? 0n) > since + 2n * EPOCH);
    expect(world.trace.signed.slice(from).filter(({ machine }) => machine === LIGHT)).toEqual([]);
    network.machine(LIGHT).crash();
    network.machine(LIGHT).versionMax = 3;
    network.machine(LIGHT).restart();
    await network.votes(LIGHT);
    await network.check();
  });

  it("UPGRADE-13, UPGRADE-14: nodes follow a pending Leases contract, and honour it instead of the old one from its epoch", async () => {
    const network = new Network();
    const { world } = network;
    const address: Hex = `0x${"a1".repeat(20)}`;
    const leaseOf = (id: bigint): Lease => {
      return {
        id,
        namespace: NamespaceId(9n),
        submitter: new Uint8Array(32),
        bytesPerSecond: 1,
        fromMs: 0n,
        untilMs: 2n ** 50n,
      };
    };
    world.l1.leases = [leaseOf(1n)];
    world.l1.addedLeases.set(address, [leaseOf(firstIdOf(1))]);
    // A node refuses a submission for the wrong namespace only if it honours the lease.
    let serial = 0;
    const honoured = async (): Promise<boolean[]> => {
      const outcomes: SubmitOutcome[] = [];
      for (const lease of [1n, firstIdOf(1)]) {
        const use = { lease, expiryMs: 0n, signature: new Uint8Array(64) };
        outcomes.push(await network.submit(Transaction.leased(NamespaceId(8n), Uint8Array.of(++serial), use)));
      }
      return outcomes.map(({ kind }) => kind === "invalid");
    };
    await network.start();
    await network.sign({ leases: { original: false, added: [{ number: 1, address, deployedAtBlock: 0 }] } }, 3_000);
    await network.until(() => network.core(0).upgrades().pending !== undefined);
    expect([world.l1Views[0]?.followed, await honoured()]).toEqual([[address], [true, false]]);
    await network.inForce(1);
    expect(await honoured()).toEqual([false, true]);
  });
});
