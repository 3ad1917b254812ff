import { toHex } from "../../../src/base/codec/hex.ts";
import type { Hash } from "../../../src/base/crypto/hash.ts";
import {
  apply,
  begin,
  SETTINGS_AGE_MS_MAX,
  settingsAgeMs,
  type ConfirmedChain,
} from "../../../src/opstack/chain/confirmedChain.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import { LEAD_MS } from "../../../src/opstack/chain/readChain.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { seededRandom } from "../../support/seededRandom.ts";
import {
  blockEntry,
  blockId,
  CHAIN,
  GENESIS,
  keyOf,
  partEntries,
  settingsEntry,
  settingsOf,
  type Key,
  type SettingsChanges,
} from "./namespace.ts";

/** The next event. Its numbers select among the available options. */
export interface Event {
  readonly kind:
    | "confirm"
    | "build"
    | "include"
    | "read"
    | "wait"
    | "outage"
    | "stranger"
    | "thief"
    | "owner"
    | "restart"
    | "safe"
    | "arrival";
  readonly a: number;
  readonly b: number;
  readonly c: number;
}

interface Included {
  readonly atMs: number;
  readonly transaction: Uint8Array;
}

/** A block that has been built, whether or not it was confirmed. */
interface Built extends Entry.BlockId {
  readonly parent: Entry.BlockId;
  readonly timeMs: number;
}

/** A reader that starts at the safe head at the time of its arrival. */
export interface Arrival {
  readonly block: Entry.BlockId;
  /** The first transaction that it reads. */
  readonly from: number;
}

const BLOCK_MS = 1_000;
/** How far ahead of their clocks checkers accept a block. */
const AHEAD_MS = 1_000;
const KEYS: readonly Key[] = Array.from({ length: 9 }, (_, index) => keyOf(index + 1));
const CHECKERS = 3;

/** Settings that the owner has signed. */
interface Published {
  readonly settings: Settings.Settings;
  readonly hash: Hash;
  /** Indexes into `KEYS`. */
  readonly keys: readonly number[];
}

function pick<T>(items: readonly T[], index: number): T | undefined {
  return items[index % items.length];
}

/** A sidecar with what it has read so far. */
class Checker {
  state = begin(GENESIS);
  at = 0;
  timeMs = 0;

  read(namespace: readonly Included[], count: number): void {
    for (const { atMs, transaction } of namespace.slice(this.at, this.at + count)) {
      this.timeMs = atMs;
      this.state = apply(CHAIN, this.state, transaction, BigInt(atMs)).state;
      this.at++;
    }
  }

  maySign(): boolean {
    return this.state.hasBegun && settingsAgeMs(this.state, BigInt(this.timeMs)) <= SETTINGS_AGE_MS_MAX;
  }
}

/**
 * A namespace written to by sequencers, a stranger, a thief and the owner. The thief holds the keys of all former checkers, and
 * as many current keys as possible without reaching the threshold. Pending transactions are public, and can be included in any
 * order.
 */
export class History {
  readonly namespace: Included[] = [];
  readonly arrivals: Arrival[] = [];
  /** The state after each transaction, for a reader that started at the beginning. */
  readonly states: ConfirmedChain[] = [];
  readonly #sidecars = KEYS.map(() => new Checker());
  readonly #whole = new Checker();
  readonly #built = new Map<string, Built>();
  readonly #published: Published[] = [];
  readonly #known = new Set<string>();
  readonly #pending: Uint8Array[] = [];
  readonly #random = seededRandom(1n);
  #nowMs = LEAD_MS;
  #safe: Built = { ...GENESIS, parent: GENESIS, timeMs: LEAD_MS };

  constructor() {
    this.#built.set(GENESIS.hash, this.#safe);
    this.#publish([0, 1, 2], { serial: 1, signatures: 2, continueFrom: GENESIS });
    this.#include(0);
    this.#readAll();
  }

  happen({ kind, a, b, c }: Event): void {
    this.#nowMs += 1;
    switch (kind) {
      case "confirm":
        this.#nowMs += BLOCK_MS;
        // Usually all of the block's entries are included, and sometimes all but one.
        for (let left = this.#build(a, c) - (b % 8 === 0 ? 1 : 0); left > 0; left--) {
          this.#include(this.#pending.length - 1);
        }
        this.#readAll();
        break;
      case "build":
        this.#build(a, c);
        break;
      case "include":
        this.#include(a);
        break;
      case "read":
        this.#sidecars[a % KEYS.length]?.read(this.namespace, 1 + (b % 8));
        break;
      case "wait":
        this.#nowMs += 500 * (a % 8);
        this.#readAll();
        break;
      case "outage":
        this.#nowMs += 60_000 * (a % 60);
        // Either Crema stalls, or only the chain does.
        if (b % 2 === 0) this.#readAll();
        break;
      case "stranger":
        this.#repeat(a, b, c);
        break;
      case "thief":
        this.#steal(a, b, c);
        if (c % 2 === 0) this.#include(this.#pending.length - 1);
        break;
      case "owner":
        this.#change(a, b, undefined);
        break;
      case "restart": {
        // Never continue from below the safe head (CHAIN-5).
        const candidates = [...this.#built.values()].filter(
          (block) => block.number >= this.#safe.number && this.#isOn(block, this.#safe),
        );
        this.#change(a, b, pick(candidates, c));
        break;
      }
      case "safe": {
        const { head } = this.#whole.state;
        const block = this.#built.get(head.hash);
        if (block !== undefined && this.#isOn(block, this.#safe)) this.#safe = block;
        break;
      }
      case "arrival": {
        const from = this.namespace.findIndex(({ atMs }) => atMs >= this.#safe.timeMs - LEAD_MS);
        this.arrivals.push({ block: { number: this.#safe.number, hash: this.#safe.hash }, from });
        break;
      }
    }
  }

  /** Includes all pending transactions, and lets every reader catch up. */
  end(): void {
    while (this.#pending.length > 0) this.#include(0);
  }

  #readAll(): void {
    for (const sidecar of this.#sidecars) {
      sidecar.read(this.namespace, Infinity);
      // Empty Crema blocks also advance the time.
      sidecar.timeMs = this.#nowMs;
    }
  }

  #isOn(block: Built, ancestor: Entry.BlockId): boolean {
    let at: Built | undefined = block;
    while (at !== undefined && at.number > ancestor.number) at = this.#built.get(at.parent.hash);
    return at?.hash === ancestor.hash;
  }

  /** Duplicate transactions are dropped. */
  #submit(transaction: Uint8Array): void {
    const name = toHex(transaction);
    if (!this.#known.has(name)) this.#pending.push(transaction);
    this.#known.add(name);
  }

  #include(index: number): void {
    const [transaction] = this.#pending.splice(index % Math.max(1, this.#pending.length), 1);
    if (transaction === undefined) return;
    this.namespace.push({ atMs: this.#nowMs, transaction });
    this.#whole.read(this.namespace, 1);
    this.states.push(this.#whole.state);
  }

  /** CHAIN-2, CHAIN-6: a checker offers a block on its head, and the checkers with the same view sign it. Returns the number of entries. */
  #build(which: number, label: number): number {
    const index =
      pick(
        this.#published.slice(-2).flatMap(({ keys }) => keys),
        which,
      ) ?? 0;
    const builder = this.#sidecars[index];
    const { head, settings } = builder?.state ?? {};
    if (builder === undefined || head === undefined || settings === undefined) return 0;
    if (!builder.maySign()) {
      this.#submit(Entry.repeated(settings.entry, this.#random));
      return 1;
    }
    const { signatures } = settings.settings;
    const keys = this.#published.find(({ hash }) => hash === settings.hash)?.keys ?? [];
    const own = keys.indexOf(index);
    const parent = this.#built.get(head.hash);
    const nextMs = (parent?.timeMs ?? 0) + BLOCK_MS;
    // One block can represent many earlier ones that no reader observed.
    const timeMs = label % 4 === 0 ? nextMs : Math.max(nextMs, builder.timeMs);
    if (own === -1 || parent === undefined || timeMs > this.#nowMs + AHEAD_MS) return 0;
    const others = keys.flatMap((key, place) => {
      const sidecar = this.#sidecars[key];
      const agrees = sidecar?.state.head.hash === head.hash && sidecar.state.settings?.hash === settings.hash;
      return place !== own && agrees && sidecar.maySign() ? [place] : [];
    });
    const places = [own, ...others].slice(0, signatures);
    if (places.length < signatures) return 0;
    const block = blockId(head.number + 1n, `on ${head.hash} ${String(label % 3)} ${String(timeMs)}`);
    this.#built.set(block.hash, { ...block, parent: head, timeMs });
    const options = { settings: settings.hash, places, count: label % 5, round: BigInt(which % 3) };
    const entries =
      options.count === 0
        ? [blockEntry(head, block, signersOf(keys), options)]
        : partEntries(head, block, signersOf(keys), options);
    for (const entry of entries) this.#submit(entry);
    return entries.length;
  }

  /** Replays an existing entry, either corrupted or with only its unsigned fields changed. */
  #repeat(index: number, how: number, at: number): void {
    const all = [...this.namespace.map(({ transaction }) => transaction), ...this.#pending];
    const transaction = pick(all, index);
    const entry = transaction && Entry.decode(transaction);
    if (transaction === undefined || entry === undefined) return;
    if (how % 3 === 0) {
      const damaged = Uint8Array.from(transaction);
      damaged[at % damaged.length] = how % 256;
      this.#submit(damaged);
    } else if (entry.kind === "settings") this.#submit(Entry.repeated(entry, this.#random));
    else this.#submit(Entry.encode({ ...entry, signatures: entry.signatures.toReversed() }));
  }

  /** Replaces old keys with new ones. Old keys are never reused. */
  #change(which: number, how: number, continueFrom: Entry.BlockId | undefined): void {
    const last = this.#published.at(-1);
    if (last === undefined) return;
    const fresh = Math.max(...this.#published.flatMap(({ keys }) => keys)) + 1;
    const keys = fresh < KEYS.length ? last.keys.with(which % CHECKERS, fresh) : last.keys;
    // An owner may sign twice with one serial number by mistake.
    const serial = last.settings.serial + (how % 4 === 0 ? 0 : 1);
    this.#publish(keys, { serial, signatures: 1 + (how % CHECKERS), ...(continueFrom && { continueFrom }) });
  }

  #publish(keys: readonly number[], changes: SettingsChanges): void {
    const settings = settingsOf(signersOf(keys), { ...changes, hasParts: true });
    this.#published.push({ settings, hash: Settings.hashOf(settings), keys });
    this.#submit(settingsEntry(settings));
  }

  /** Signs any existing block, or a new child of one, under any past or current settings. */
  #steal(which: number, block: number, label: number): void {
    const target = pick(this.#published, which);
    const base = pick([...this.#built.values()].toReversed(), block);
    if (target === undefined || base === undefined) return;
    const stolen = this.#stolen();
    const { signatures } = target.settings;
    const places = target.keys.flatMap((key, place) => (stolen.has(key) ? [place] : [])).slice(0, signatures);
    if (places.length < signatures) return;
    const other = blockId(base.number + 1n, `stolen ${base.hash} ${String(label % 2)}`);
    const [parent, next] = label % 3 === 0 ? [base.parent, base] : [base, other];
    const options = { settings: target.hash, places, count: 2, round: 9n };
    for (const part of partEntries(parent, next, signersOf(target.keys), options)) this.#submit(part);
    this.#submit(blockEntry(parent, next, signersOf(target.keys), options));
    // Replay the settings as well, in case a reader accepts them.
    const entry = Entry.decode(settingsEntry(target.settings));
    if (entry?.kind === "settings") this.#submit(Entry.repeated(entry, this.#random));
  }

  /** The most keys that stay below the threshold of all current and pending settings. */
  #stolen(): ReadonlySet<number> {
    const present = this.#whole.state.settings;
    const isLive = ({ settings, hash }: Published): boolean => {
      const ahead = settings.serial - (present?.settings.serial ?? 0);
      return ahead > 0 || (ahead === 0 && hash >= (present?.hash ?? ""));
    };
    const live = this.#published.filter(isLive);
    const stolen = new Set<number>();
    for (const key of new Set(this.#published.flatMap(({ keys }) => keys))) {
      const isTooMany = live.some(
        ({ keys, settings }) =>
          keys.includes(key) && keys.filter((each) => stolen.has(each)).length + 1 >= settings.signatures,
      );
      if (!isTooMany) stolen.add(key);
    }
    return stolen;
  }
}

function signersOf(keys: readonly number[]): readonly Key[] {
  return keys.flatMap((key) => KEYS[key] ?? []);
}
