import { createPrivateKey, sign } from "node:crypto";

import { ed25519 } from "@noble/curves/ed25519.js";

import { toHex } from "../../../src/base/codec/hex.ts";
import { hashBytes, keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { apply, begin, type Chain, type ConfirmedChain } from "../../../src/opstack/chain/confirmedChain.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import { split } from "../../../src/opstack/chain/parts.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { ENTRIES_2 } from "../../../src/opstack/chain/switches.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";

/** An Ed25519 key; Node signs much faster than portable code. */
export interface Key {
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
  readonly sign: (message: Uint8Array) => Uint8Array;
}

/** The DER prefix of a seed (RFC 8410). */
const SEED_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");

export function keyOf(number: number): Key {
  const seed = new Uint8Array(32).fill(number);
  const key = createPrivateKey({ key: Buffer.concat([SEED_PREFIX, seed]), format: "der", type: "pkcs8" });
  return {
    seed,
    publicKey: ed25519.getPublicKey(seed),
    sign: (message) => new Uint8Array(sign(null, message, key)),
  };
}

export const OWNER = keyOf(255);
export const CHAIN: Chain = {
  genesis: keccakHash(Uint8Array.of(1)),
  namespace: NamespaceId(901n),
  owner: OWNER.publicKey,
};

export function blockId(number: bigint, label = ""): Entry.BlockId {
  return { number, hash: keccakHash(new TextEncoder().encode(`${String(number)}${label}`)) };
}
export const GENESIS = blockId(0n);

export interface SettingsChanges {
  readonly serial?: number;
  readonly signatures?: number;
  readonly continueFrom?: Entry.BlockId;
  /** Whether entry format 2 is allowed. */
  readonly hasParts?: boolean;
}

/** Settings with these keys as checkers. */
export function settingsOf(
  keys: readonly Key[],
  { serial = 1, signatures = 2, continueFrom, hasParts = false }: SettingsChanges = {},
): Settings.Settings {
  return Settings.parse({
    serial,
    signatures,
    forks: { granite: 0, ...(hasParts && { [ENTRIES_2]: 0 }) },
    checkers: keys.map(({ publicKey }, index) => ({ name: `checker-${String(index)}`, key: toHex(publicKey) })),
    ...(continueFrom && { continueFrom: { number: Number(continueFrom.number), hash: continueFrom.hash } }),
  });
}

export function settingsEntry(settings: Settings.Settings, counter = 0, owner = OWNER): Uint8Array {
  const bytes = Settings.encode(settings);
  const signature = owner.sign(Entry.settingsMessage(CHAIN, bytes));
  return Entry.encode({ kind: "settings", signature, counter, settings: bytes });
}

/** A block on `parent`, signed by the checkers at these indexes. */
export function blockEntry(
  parent: Entry.BlockId,
  { hash, number }: Entry.BlockId,
  keys: readonly Key[],
  { settings, places = [0, 1] }: { readonly settings: Hash; readonly places?: readonly number[] },
): Uint8Array {
  const body = Uint8Array.of(1, 2, 3);
  const statement: Entry.BlockStatement = { number, hash, parent: parent.hash, settings, body };
  const message = Entry.blockMessage(CHAIN, statement, places[0] ?? 0);
  const signatures = places.map((checker) => ({ checker, signature: keys[checker]!.sign(message) }));
  return Entry.encode({ kind: "block", ...statement, signatures });
}

export interface PartOptions {
  readonly settings: Hash;
  /** At most eight. */
  readonly count: number;
  readonly round?: bigint;
  readonly places?: readonly number[];
}

const PART_BYTES = 4;

export function bodyOf({ hash }: Entry.BlockId, count: number): Uint8Array {
  return hashBytes(hash).slice(0, PART_BYTES * count - 1);
}

/** Like `blockEntry`, in format 2. */
export function partEntries(
  parent: Entry.BlockId,
  block: Entry.BlockId,
  keys: readonly Key[],
  { settings, count, round = 1n, places = [0, 1] }: PartOptions,
): readonly Uint8Array[] {
  const body = bodyOf(block, count);
  const layout = Entry.layoutOf(body, Math.min(PART_BYTES, body.length), round);
  const statement = { number: block.number, hash: block.hash, parent: parent.hash, settings, body, layout };
  const message = Entry.blockMessage(CHAIN, statement, places[0] ?? 0);
  const signatures = places.map((checker) => ({ checker, signature: keys[checker]!.sign(message) }));
  return split({ kind: "block", ...statement, signatures }, layout).map(Entry.encode);
}

/** Applies the transactions to a reader that starts at this block. A number sets the timestamp of the next Crema block. */
export function read(transactions: readonly (Uint8Array | bigint)[], from: Entry.BlockId | ConfirmedChain = GENESIS) {
  let state = "head" in from ? from : begin(from);
  let timestampMs = 0n;
  const outcomes = [];
  const bodies = [];
  for (const each of transactions) {
    if (typeof each === "bigint") timestampMs = each;
    else {
      const step = apply(CHAIN, state, each, timestampMs);
      ({ state } = step);
      if (step.outcome.kind === "block") bodies.push(step.outcome.entry.body);
      outcomes.push(step.outcome.kind === "ignored" ? step.outcome.why : step.outcome.kind);
    }
  }
  return { state, outcomes, bodies };
}
