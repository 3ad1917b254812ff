import { toHex } from "../../src/base/codec/hex.ts";
import type { Random } from "../../src/base/runtime/random.ts";
import type { Core } from "../../src/node/core/core.ts";
import { encode } from "../../src/node/mesh/message.ts";
import * as Rules from "../../src/protocol/Rules.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Upgrade from "../../src/protocol/Upgrade.ts";
import { isBelowThird } from "./committee.ts";
import { below, bringDown, count, pick, type FaultCounts } from "./faults.ts";
import { Forgeries } from "./forgeries.ts";
import type { Machine } from "./machine.ts";
import type { World } from "./world.ts";

export interface UpgradePlan {
  /** When the faults begin and end. */
  readonly startMs: number;
  readonly stabilizationMs: number;
  /** When the light client on L1 halts, if it does. */
  readonly haltMs: number | undefined;
  readonly honest: readonly number[];
}

/** The share of runs in which operators sign new rules, and the share of those in which they sign two sets. */
const UPGRADED_SHARE = 0.85;
const TWICE_SHARE = 0.5;
/** The share of second upgrades that need a version that some nodes cannot run. */
const VERSION_3_SHARE = 0.4;
/** The share of runs in which a heavy validator keeps the first release, so that version 2 never takes effect. */
const BLOCKED_SHARE = 0.12;
/** The share of changes of a node's rules after which it loses power. */
const CRASH_SHARE = 0.12;
/** How often an operator tries to sign, and how many times. */
const RETRY_MS = 500;
const TRIES = 20;
/** Signing again sends the signature again, sooner than the node would. */
const SIGNINGS = 3;

/**
 * Simulates operators, who replace their software one by one and then sign new rules. Some stay behind, some lose power just as
 * the rules change, and users and leaders forge records throughout.
 */
export class Upgrades {
  /** Honest machines that may still run old software when new rules take effect. Along with the dishonest, they are below a third. */
  readonly outdated: number[] = [];
  /** Those of them that keep the first release for good, and cannot be expected to follow the chain. */
  readonly abandoned: number[] = [];
  readonly #world: World;
  readonly #plan: UpgradePlan;
  readonly #random: Random;
  readonly #counts: FaultCounts;
  readonly #forgeries: Forgeries;
  /** The highest number that has taken effect anywhere. */
  #highest = 0;

  /** Call this before the machines start. */
  constructor(world: World, plan: UpgradePlan, counts: FaultCounts) {
    this.#world = world;
    this.#plan = plan;
    this.#random = world.random("upgrades");
    this.#counts = counts;
    this.#forgeries = new Forgeries(world, counts);
    const agreed = this.#agree();
    this.#install(agreed.at(-1)?.rules.version ?? Rules.VERSION_MAX);
    for (const { rules, atMs } of agreed) {
      world.upgradeDigests.add(toHex(Upgrade.digest(Upgrade.of(rules), world.domain)));
      count(counts, "signedUpgrades");
      for (const index of world.options.validators.keys()) {
        world.scheduler.at(atMs + this.#random.fraction() * RETRY_MS, () =>
          this.#sign(index, rules, { tries: TRIES, signings: SIGNINGS }),
        );
      }
    }
  }

  /** Now and then, a forged record, or a transaction that only new rules allow. */
  transaction(): Transaction.Transaction | undefined {
    const { l1, config, trace } = this.#world;
    const chance = this.#random.fraction();
    if (chance < 0.02) {
      const data = new Uint8Array(config.limits.transactionBytesMax + below(this.#random, 1_000));
      data.set(this.#random.bytes(8));
      return Transaction.plain(NamespaceId(1n), data);
    }
    const committee = l1.committees[Number(trace.stored.at(-1)?.committee ?? 1n) - 1];
    if (chance > 0.25 || committee === undefined) return undefined;
    count(this.#counts, "forgedRecords");
    return this.#forgeries.transaction(committee);
  }

  /** A time during the faults, between two shares of their duration. */
  #between(from: number, to: number): number {
    const { startMs, stabilizationMs } = this.#plan;
    return startMs + (from + this.#random.fraction() * (to - from)) * (stabilizationMs - startMs);
  }

  /** The rules that operators sign, with the time at which they begin to. The second may replace the first, or follow it. */
  #agree(): { readonly rules: Rules.Rules; readonly atMs: number }[] {
    const random = this.#random;
    const { config } = this.#world;
    const { haltMs } = this.#plan;
    if (random.fraction() >= UPGRADED_SHARE) return [];
    const draw = (number: number, version: number, dueMs: number): Rules.Rules => {
      const notBeforeMs = config.genesisTimeMs + Math.round(dueMs);
      const { limits } = config;
      return {
        ...Rules.first(config),
        number,
        version,
        notBeforeMs,
        expiresMs: notBeforeMs + (random.fraction() < 0.15 ? 1_000 : 1_000_000),
        deltaMs: config.deltaMs + below(random, 50),
        inlineTotalBytesMax: random.fraction() < 0.5 ? 0 : 8_192,
        freeBytesPerSecond: config.freeBytesPerSecond + number,
        limits: {
          ...limits,
          transactionBytesMax: 2 * limits.transactionBytesMax,
          payloadBytesMax: number * limits.payloadBytesMax,
        },
      };
    };
    // Nodes vote until they have seen the halt, so a resume may then undo the upgrade.
    const dueMs = haltMs !== undefined && random.fraction() < 0.6 ? haltMs : this.#between(0.2, 0.6);
    const first = { rules: draw(1, 2, dueMs), atMs: this.#between(0.15, 0.25) };
    if (random.fraction() >= TWICE_SHARE) return [first];
    const version = random.fraction() < VERSION_3_SHARE ? 3 : 2;
    return [first, { rules: draw(2, version, this.#between(0.5, 1)), atMs: this.#between(0.3, 0.7) }];
  }

  /** Chooses each machine's software, and when it is replaced by one that runs `newest`. */
  #install(newest: number): void {
    const { machines, config, options } = this.#world;
    const { honest } = this.#plan;
    const random = this.#random;
    const oldest = config.protocolVersion ?? Rules.FIRST_VERSION;
    const isFirst = oldest === Rules.FIRST_VERSION;
    const blocker = isFirst && random.fraction() < BLOCKED_SHARE ? this.#heavy() : undefined;
    const laggard = blocker === undefined && oldest < newest ? this.#dispensable() : undefined;
    for (const [index, machine] of machines.entries()) {
      machine.versionMax = newest;
      if (!honest.includes(index)) {
        const chance = options.side === undefined ? random.fraction() : 1;
        if (chance < 0.5) machine.forge = this.#forgeries.leader(machine);
        else if (chance < 0.65) machine.versionMax = oldest;
        continue;
      }
      machine.onOpen = (core) => this.#watch(index, machine, core);
      if (index === blocker) count(this.#counts, "blockedUpgrades");
      else if (index === laggard) this.#lag(index, machine, isFirst);
      else if (isFirst && random.fraction() < 0.3) this.#replace(machine, newest, this.#between(0, 0.15));
      else continue;
      machine.versionMax = oldest;
    }
  }

  /** It upgrades late or never, and never beyond version 2. */
  #lag(index: number, machine: Machine, isFirst: boolean): void {
    count(this.#counts, "outdatedNodes");
    if (!isFirst) return;
    this.outdated.push(index);
    if (this.#random.fraction() < 0.3) this.abandoned.push(index);
    else this.#replace(machine, Rules.RECORD_VERSION, this.#between(0.3, 0.95));
  }

  #replace(machine: Machine, versionMax: number, atMs: number): void {
    this.#world.scheduler.at(atMs, () => {
      count(this.#counts, "replacedSoftware");
      machine.versionMax = versionMax;
      if (!machine.isUp) return;
      machine.crash();
      machine.restart();
    });
  }

  /** An honest validator with more than a sixth of every committee. */
  #heavy(): number | undefined {
    const { validators } = this.#world.options;
    const isHeavy = (index: number): boolean =>
      validators[index]?.weights.every((weight, round) => {
        return 6n * weight > validators.reduce((sum, { weights }) => sum + (weights[round] ?? 0n), 0n);
      }) === true;
    return pick(this.#random, this.#plan.honest.filter(isHeavy));
  }

  /** An honest machine that the network can do without. */
  #dispensable(): number | undefined {
    const { validators } = this.#world.options;
    const plans = validators.map(({ weights }) => weights);
    const dishonest = validators.flatMap(({ isHonest }, index) => (isHonest ? [] : [index]));
    const candidates = this.#plan.honest.filter((index) => isBelowThird(plans, new Set([...dishonest, index])));
    return this.#random.fraction() < 0.6 ? pick(this.#random, candidates) : undefined;
  }

  #watch(index: number, machine: Machine, core: Core): void {
    const { scheduler } = this.#world;
    const { clock } = machine;
    let number = core.upgrades().rules.number;
    core.onRules(() => {
      this.#world.noteRules(index);
      const before = number;
      number = core.upgrades().rules.number;
      if (number < before) count(this.#counts, "upgradesUndoneByResume");
      if (number > this.#highest) count(this.#counts, "upgrades");
      this.#highest = Math.max(this.#highest, number);
      if (this.#random.fraction() >= CRASH_SHARE) return;
      scheduler.after(this.#random.fraction() * 30, () => {
        if (machine.clock !== clock || !machine.isUp || scheduler.nowMs >= this.#plan.stabilizationMs) return;
        count(this.#counts, "crashesAtUpgrade");
        const plan = { ...this.#plan, stabilizationMs: Math.min(this.#plan.stabilizationMs, scheduler.nowMs + 2_000) };
        bringDown(machine, this.#world, { ...plan, pauseMs: 0 }, this.#random, this.#counts);
      });
    });
  }

  /** An operator tries until its node has signed. A dishonest one sends its signature itself, each time. */
  #sign(index: number, rules: Rules.Rules, left: { tries: number; signings: number }): void {
    const { machines, scheduler, bls, domain } = this.#world;
    const machine = machines[index];
    const secretKey = machine?.options.secretKey;
    if (machine === undefined || secretKey === undefined || left.tries-- === 0 || left.signings <= 0) return;
    scheduler.after(RETRY_MS, () => this.#sign(index, rules, left));
    if (!machine.isUp) return;
    if (this.#plan.honest.includes(index)) {
      void machine.engine?.core.signUpgrade(rules).then((refusal) => (left.signings -= refusal === undefined ? 1 : 0));
      return;
    }
    const signature = bls.sign(secretKey, Upgrade.digest(Upgrade.of(rules), domain));
    const bytes = encode({ type: "upgrades", signatures: [{ rules, key: bls.publicKey(secretKey), signature }] });
    for (const { id } of machine.transport?.peers() ?? []) machine.transport?.send(id, bytes, "bulk");
  }
}
