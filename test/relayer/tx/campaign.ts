import { Signature, Transaction } from "ethers";

import type { Chain } from "../../../relayer/tx/chain.ts";
import { intentId, type Intent } from "../../../relayer/tx/intent.ts";
import { localLock } from "../../../relayer/tx/keyLock.ts";
import { Outbox, type OutboxStore } from "../../../relayer/tx/outbox.ts";
import type { Signer, UnsignedTransaction } from "../../../relayer/tx/signer.ts";
import { TxManager, type RevertClass, type TxLimits, type TxObserver } from "../../../relayer/tx/txManager.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import type { Random } from "../../../src/base/runtime/random.ts";
import { manualClock, type ManualClock } from "../../support/manualClock.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import { CALM, ERRORS, ETHER, ModelL1, type Fate, type Conditions } from "./modelL1.ts";

const GWEI = 1_000_000_000n;
const CHAIN_ID = 1n;
const ACCOUNT = "0x00000000000000000000000000000000000000aa";
const INTENTS = 12;
const BAD_ROUNDS = 150;
/** More than an hour of fault-free blocks. */
const CALM_ROUNDS = 400;
const BLOCK_MS = 12_000;

const LIMITS: TxLimits = {
  fees: {
    minTipPerGas: GWEI / 100n,
    maxTipPerGas: 5n * GWEI,
    bumpPercent: 15n,
    ceilingPerGas: 100n * GWEI,
    urgentCeilingPerGas: 500n * GWEI,
  },
  times: { bumpAfterMs: 48_000, rebroadcastAfterMs: 25_000, lostAfterBlocks: 3, lostAfterMs: 60_000 },
  maxInFlight: 1,
  gasMarginPercent: 25n,
  retryAfterMs: 2_000,
};

/** The injected faults. Each seed chooses its own probability for each. */
const FAULTS = [
  ...["crash", "L1 away", "signer away", "endpoint away", "lagging", "unreadable", "not indexed", "no finality"],
  ...["forgotten", "reorg", "another sender", "withdrawn", "store lost"],
] as const;
type Fault = (typeof FAULTS)[number];

/** The result of one seed: the violations found and the situations exercised. */
export interface Report {
  readonly faults: readonly string[];
  readonly events: ReadonlyMap<string, number>;
}

/**
 * Runs the real transaction manager under random faults: fee caps, full mempools, dropped transactions, node errors,
 * reorgs, another sender with the same key, an empty account, and crashes between any two steps. After the faults stop,
 * every intent must be mined exactly once or dropped with a reason, and no nonce may be open.
 */
export async function runCampaign(seed: bigint): Promise<Report> {
  const campaign = new Campaign(seededRandom(seed));
  await campaign.storm();
  await campaign.calm();
  return campaign.report();
}

class Campaign {
  readonly #random: Random;
  readonly #clock: ManualClock = manualClock();
  readonly #fates = new Map<string, Fate>();
  readonly #intents: readonly Intent[];
  readonly #offered = new Set<Intent>();
  readonly #withdrawn = new Set<Intent>();
  readonly #l1: ModelL1;
  /** Redis and the disk. */
  readonly #stores = [new Map<string, string>(), new Map<string, string>()];
  readonly #events = new Map<string, number>();
  readonly #inFlightMax: number;
  readonly #deepestReorg: number;
  #rates: ReadonlyMap<Fault, number>;
  #isDead = false;
  #isStoredTwice = true;
  #unreadableUntil = 0;
  #manager: TxManager | undefined;
  #outbox: Outbox | undefined;

  constructor(random: Random) {
    this.#random = random;
    // Most faults are rare in most seeds.
    this.#rates = new Map(FAULTS.map((fault) => [fault, random.fraction() ** 4 / 3]));
    // Another sender and deep reorgs together can get a call mined under two nonces, which only the contracts can prevent.
    this.#deepestReorg = this.#pick([2, 9]);
    if (this.#deepestReorg > LIMITS.times.lostAfterBlocks)
      this.#rates = new Map([...this.#rates, ["another sender", 0]]);
    this.#inFlightMax = this.#pick([1, 1, 2, 3]);
    this.#intents = Array.from({ length: INTENTS }, (_, index) => this.#intent(index));
    this.#l1 = new ModelL1(random, this.#fates);
  }

  async storm(): Promise<void> {
    for (let round = 0; round < BAD_ROUNDS; round++) {
      this.#changeWeather();
      this.#clock.advance(1 + Math.floor(this.#random.fraction() * BLOCK_MS));
      if (this.#chance(0.3)) this.#l1.mine();
      await this.#live(async (manager) => {
        const intent = this.#pick(this.#intents);
        if (this.#chance(0.2)) {
          await manager.offer(intent);
          this.#offered.add(intent);
        }
        if (this.#fails("withdrawn") && this.#offered.has(intent)) {
          this.#withdrawn.add(intent);
          await manager.withdraw(intent.id, "not wanted any more");
        }
        await manager.tick();
      });
    }
  }

  async calm(): Promise<void> {
    this.#rates = new Map();
    this.#l1.conditions = CALM;
    for (let round = 0; round < CALM_ROUNDS && !this.#isSettled(); round++) {
      this.#events.set("calm rounds", Math.max(this.#events.get("calm rounds") ?? 0, round));
      this.#clock.advance(BLOCK_MS);
      this.#l1.mine();
      await this.#live((manager) => manager.tick());
    }
  }

  report(): Report {
    const faults: string[] = [];
    for (const slot of this.#outbox?.slots() ?? []) {
      this.#events.set("max attempts", Math.max(this.#events.get("max attempts") ?? 0, slot.attempts.length));
      if (slot.status === "pending")
        faults.push(`nonce ${String(slot.nonce)} is open: ${JSON.stringify(slot, textOf)}`);
    }
    for (const intent of this.#offered) {
      const status = this.#manager?.status(intent.id);
      const successes = this.#l1.successes(intent.data);
      const fate = this.#fates.get(intent.data)?.kind ?? "works";
      const story = `${intent.label} (${fate}) was mined ${String(successes)} times and is ${JSON.stringify(status, textOf)}`;
      const isMined = status?.kind === "mined" || status?.kind === "safe" || status?.kind === "final";
      const isRefused = (status?.kind === "dropped" || status?.kind === "reverted") && status.reason !== "";
      const mustBeMined =
        ["works", "early", "waits"].includes(fate) && intent.group === "" && !this.#withdrawn.has(intent);
      // A reorg of finalized blocks may have let another sender do the work first.
      const isDone = successes === 1 || (successes === 0 && fate === "done");
      if (isMined ? !isDone : !isRefused || successes > 0 || mustBeMined) faults.push(story);
    }
    return { faults, events: this.#events };
  }

  #isSettled(): boolean {
    const isOpen = this.#outbox?.slots().some(({ status }) => status === "pending") ?? true;
    const kinds = [...this.#offered].map((intent) => this.#manager?.status(intent.id)?.kind ?? "planned");
    return !isOpen && !kinds.some((kind) => kind === "planned" || kind === "pending");
  }

  /** Runs work in the simulated process. After a crash, the next run starts from the stored state. */
  async #live(work: (manager: TxManager) => Promise<void>): Promise<void> {
    try {
      await work((this.#manager ??= await this.#start()));
    } catch (error) {
      if (!this.#isDead && !(error instanceof Error && / away$/.test(error.message))) throw error;
      if (this.#isDead) this.#manager = undefined;
      this.#isDead = false;
    }
  }

  async #start(): Promise<TxManager> {
    // One store may lose everything while the other is intact.
    if (this.#isStoredTwice && this.#fails("store lost")) this.#pick(this.#stores).clear();
    this.#isStoredTwice = false;
    this.#outbox = await Outbox.open(this.#stores.map((records) => this.#store(records)));
    this.#isStoredTwice = true;
    const ports = { chain: this.#chain(), signer: this.#signer(), outbox: this.#outbox, lock: localLock };
    const rest = { clock: this.#clock, logger: silentLogger, observer: this.#observer(), classify };
    return new TxManager({ ...ports, ...rest }, { ...LIMITS, maxInFlight: this.#inFlightMax });
  }

  /** May inject a crash, or an outage of the service that is being called. */
  #step(away?: "L1 away" | "signer away"): void {
    // A tick has about ten steps.
    this.#isDead ||= this.#chance((this.#rates.get("crash") ?? 0) / 10);
    if (this.#isDead) throw new Error("crashed");
    if (away !== undefined && this.#fails(away)) throw new Error(away);
  }

  #fails(fault: Fault): boolean {
    return this.#chance(this.#rates.get(fault) ?? 0);
  }

  #store(records: Map<string, string>): OutboxStore {
    return {
      load: () => Promise.resolve(new Map(records)),
      commit: async (puts, deletes) => {
        this.#step();
        for (const key of deletes) records.delete(key);
        for (const [key, value] of puts) records.set(key, value);
        this.#step();
        return Promise.resolve();
      },
    };
  }

  #signer(): Signer {
    return {
      address: ACCOUNT,
      sign: async (transaction) => {
        this.#step("signer away");
        return Promise.resolve(sign(transaction));
      },
    };
  }

  #chain(): Chain {
    const l1 = this.#l1;
    const answer = async <T>(ask: () => T): Promise<T> => {
      this.#step("L1 away");
      return Promise.resolve(ask());
    };
    return {
      chainId: CHAIN_ID,
      status: () =>
        answer(() => {
          const status = l1.status(Math.max(0, l1.head - (this.#fails("lagging") ? 2 : 0)));
          return {
            ...status,
            ...(this.#fails("no finality") && { safeNumber: undefined, finalizedNumber: undefined }),
          };
        }),
      receipts: (hashes, head) =>
        answer(() => {
          if (this.#fails("unreadable")) this.#unreadableUntil = l1.head + 8;
          const isUnreadable = l1.head < this.#unreadableUntil && this.#rates.size > 0;
          const unreadable = new Set(hashes.filter(() => isUnreadable && this.#chance(0.9)));
          // An index that lags does not have the newest block yet.
          const indexed = this.#fails("not indexed") ? head - 1 : head;
          const receipts = new Map(
            [...l1.receipts(hashes, head)].filter(
              ([hash, mined]) => !unreadable.has(hash) && mined.blockNumber <= indexed,
            ),
          );
          return { receipts, unreadable };
        }),
      pendingNonce: () => answer(() => l1.nonceAt()),
      market: () => answer(() => l1.market()),
      simulate: ({ data }) => answer(() => l1.simulate(data)),
      balance: () => answer(() => l1.conditions.balance),
      broadcast: async (raw) => {
        this.#step();
        const outcome = l1.broadcast(raw, [!this.#fails("endpoint away"), !this.#fails("endpoint away")]);
        this.#step();
        return Promise.resolve({ outcome, messages: [] });
      },
    };
  }

  #observer(): TxObserver {
    const count = (event: string): void => void this.#events.set(event, (this.#events.get(event) ?? 0) + 1);
    return {
      signed: (purpose) => {
        count(`signed ${purpose}`);
      },
      broadcast: (outcome) => {
        count(`broadcast ${outcome}`);
      },
      mined: ({ succeeded }) => {
        count(succeeded ? "mined" : "reverted");
      },
      reorged: () => {
        count("reorged");
      },
      lost: () => {
        count("lost");
      },
      held: () => {
        count("held");
      },
      updated: () => undefined,
    };
  }

  #changeWeather(): void {
    const { conditions } = this.#l1;
    const change: Partial<Conditions> = {};
    if (this.#chance(0.05)) Object.assign(change, { baseFee: this.#pick([1n, 5n, 20n, 60n, 150n, 400n]) * GWEI });
    if (this.#chance(0.02)) Object.assign(change, { minTip: this.#pick([0n, 0n, 1n, 3n]) * GWEI });
    if (this.#chance(0.02)) Object.assign(change, { roomTip: this.#pick([0n, 0n, 1n, 3n]) * GWEI });
    if (this.#chance(0.02))
      Object.assign(change, { costCap: this.#pick([ETHER / 10n, ETHER / 2n, ETHER, 9n * ETHER]) });
    if (this.#chance(0.02))
      Object.assign(change, { balance: this.#pick([0n, ETHER / 100n, ETHER / 2n, 100n * ETHER]) });
    this.#l1.conditions = { ...conditions, ...change };
    if (this.#fails("forgotten")) this.#l1.forget();
    if (this.#fails("reorg")) this.#l1.reorg(this.#pick([1, 1, 2, this.#deepestReorg]), this.#chance(0.3));
    if (this.#fails("another sender")) this.#sendAsAnother();
  }

  /** Another process has the key. */
  #sendAsAnother(): void {
    const maxPriorityFeePerGas = this.#pick([1n, 100n, 3_000n]) * (GWEI / 1_000n);
    const maxFeePerGas = this.#pick([2n, 30n, 90n]) * GWEI + maxPriorityFeePerGas;
    const nonce = this.#l1.nonceAt() + (this.#chance(0.2) ? 1 : 0);
    const call = { to: ACCOUNT, data: "0xff", value: 0n, gasLimit: 100_000n };
    this.#l1.broadcast(sign({ chainId: CHAIN_ID, nonce, maxFeePerGas, maxPriorityFeePerGas, ...call }), []);
  }

  #intent(index: number): Intent {
    const label = `call-${String(index)}`;
    const data = `0x${Buffer.from(label).toString("hex")}${index % 4 === 0 ? "00" : "01"}`;
    this.#fates.set(data, this.#fate());
    const isGrouped = this.#chance(0.3);
    return {
      id: intentId(CHAIN_ID, label, ACCOUNT, data),
      label,
      to: ACCOUNT,
      data,
      gasMax: 1n << 24n,
      group: isGrouped ? "client" : "",
      rank: BigInt(index),
      priority: index % 3,
      urgentAtMs: this.#chance(0.5) ? 0 : Number.MAX_SAFE_INTEGER,
    };
  }

  #fate(): Fate {
    const block = Math.floor(this.#random.fraction() * 60);
    const rare: readonly Fate[] = [
      { kind: "early", until: block / 4 },
      { kind: "waits", until: block },
      { kind: "done", from: block },
      { kind: "hopeless" },
      { kind: "trap" },
      { kind: "invalid" },
    ];
    return this.#chance(0.5) ? { kind: "works" } : this.#pick(rare);
  }

  #chance(probability: number): boolean {
    return this.#random.fraction() < probability;
  }

  #pick<T>(values: readonly T[]): T {
    const value = values[Math.floor(this.#random.fraction() * values.length)];
    if (value === undefined) throw new RangeError("nothing to pick from");
    return value;
  }
}

function classify(revertData: string): RevertClass {
  if (revertData === ERRORS.waits) return { verdict: "retry", name: "Waits" };
  if (revertData === ERRORS.done) return { verdict: "already-done", name: "Done" };
  return { verdict: "unrecoverable", name: "Hopeless" };
}

/** The model's nodes do not check signatures, so any signature will do. */
function sign(transaction: UnsignedTransaction): string {
  const signature = Signature.from({ r: `0x${"11".repeat(32)}`, s: `0x${"22".repeat(32)}`, v: 27 });
  return Transaction.from({ type: 2, ...transaction, signature }).serialized;
}

function textOf(_name: string, value: unknown): unknown {
  return typeof value === "bigint" ? value.toString() : value;
}
