import { equalBytes } from "../../base/codec/hex.ts";
import { verifyEd25519Native } from "../../base/crypto/ed25519Native.ts";
import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import * as Entry from "./entry.ts";
import { isIntact, join, type Assembly } from "./parts.ts";
import * as Settings from "./settings.ts";
import { ENTRIES_2 } from "./switches.ts";

/** The constants of a chain. */
export interface Chain extends Entry.Place {
  /** The owner's Ed25519 key. */
  readonly owner: Uint8Array;
}

/** Settings in force. */
export interface InForce {
  readonly hash: Hash;
  readonly settings: Settings.Settings;
  /** The entry that published them. Sidecars resubmit it periodically (CHAIN-6). */
  readonly entry: Entry.SettingsEntry;
}

/** The state of a reader. */
export interface ConfirmedChain {
  /** The reader's starting block: either a block derived from L1, or genesis. */
  readonly begin: Entry.BlockId;
  /** Whether the reader has reached the entry that confirmed `begin`. Earlier block entries are ignored (CHAIN-7). */
  readonly hasBegun: boolean;
  readonly head: Entry.BlockId;
  /** The checker that submitted the head, as an index in the settings. Undefined if no checker did. */
  readonly submitter: number | undefined;
  readonly settings: InForce | undefined;
  /** Timestamp of the newest Crema block that contains the settings in force. */
  readonly settingsAtMs: bigint;
  /** PART-4: the incomplete candidates for the next block, by the index of their submitter. */
  readonly assemblies: ReadonlyMap<number, Assembly>;
}

export const NO_ASSEMBLIES: ConfirmedChain["assemblies"] = new Map();

/** Why an entry is ignored. These values are also metric labels. */
export type Ignored =
  | "not an entry"
  | "no settings yet"
  | "other settings"
  | "not the next block"
  | "too few signatures"
  | "parts are not allowed"
  | "damaged part"
  | "repeated part"
  | "replaced part"
  | "not the owner's"
  | "old settings"
  /** A repetition of the settings in force (CHAIN-6). */
  | "present settings";

export type Outcome =
  | { readonly kind: "block"; readonly entry: Entry.BlockEntry }
  /** A part of a block that is still incomplete. */
  | { readonly kind: "part" }
  /** `abandoned` is the previous head, if the settings abandon confirmed blocks. */
  | { readonly kind: "settings"; readonly inForce: InForce; readonly abandoned: Entry.BlockId | undefined }
  | { readonly kind: "ignored"; readonly why: Ignored };

export interface Step {
  readonly state: ConfirmedChain;
  readonly outcome: Outcome;
}

/** CHAIN-6: a checker signs nothing if the newest settings entry is older than this. */
export const SETTINGS_AGE_MS_MAX = 10 * 60_000;
/** CHAIN-6: the age at which sidecars resubmit the settings. */
export const SETTINGS_REPEAT_MS = 5 * 60_000;

/** Infinite if there are no settings. `nowMs` is the timestamp of Crema's newest block. */
export function settingsAgeMs({ settings, settingsAtMs }: ConfirmedChain, nowMs: bigint): number {
  return settings === undefined ? Infinity : Number(nowMs - settingsAtMs);
}

export function begin(from: Entry.BlockId): ConfirmedChain {
  const nothing = { submitter: undefined, settings: undefined, settingsAtMs: 0n, assemblies: NO_ASSEMBLIES };
  return { begin: from, hasBegun: from.number === 0n, head: from, ...nothing };
}

/**
 * CHAIN-1, CHAIN-4, CHAIN-5: applies the next transaction of the namespace. The result depends only on the namespace, so all
 * readers derive the same chain. A transaction from an outsider costs at most one signature check.
 */
export function apply(chain: Chain, state: ConfirmedChain, transaction: Uint8Array, timestampMs: bigint): Step {
  const entry = Entry.decode(transaction);
  if (entry === undefined) return ignored(state, "not an entry");
  if (entry.kind === "part") return applyPart(chain, state, entry);
  return entry.kind === "block" ? applyBlock(chain, state, entry) : applySettings(chain, state, entry, timestampMs);
}

function ignored(state: ConfirmedChain, why: Ignored): Step {
  return { state, outcome: { kind: "ignored", why } };
}

function applyBlock(chain: Chain, state: ConfirmedChain, entry: Entry.BlockEntry): Step {
  const { settings } = state;
  if (!isNext(state, entry)) return ignored(state, "not the next block");
  if (settings === undefined) return ignored(state, "no settings yet");
  if (entry.settings !== settings.hash) return ignored(state, "other settings");
  if (!isSigned(chain, settings.settings, entry)) return ignored(state, "too few signatures");
  return confirm(state, entry);
}

/** PART-4: a block takes its place in the order with the last of its parts. */
function applyPart(chain: Chain, state: ConfirmedChain, part: Entry.PartEntry): Step {
  const { settings, hasBegun, head } = state;
  // A reader that has not begun also follows the rivals of its starting block, because they can replace that block's parts.
  if (hasBegun ? !isNext(state, part) : part.number !== head.number) return ignored(state, "not the next block");
  if (settings === undefined) return ignored(state, "no settings yet");
  if (part.settings !== settings.hash) return ignored(state, "other settings");
  if (!(ENTRIES_2 in settings.settings.forks)) return ignored(state, "parts are not allowed");
  if (!isSigned(chain, settings.settings, part)) return ignored(state, "too few signatures");
  if (!isIntact(part)) return ignored(state, "damaged part");
  const { index, data, ...heading } = part;
  const { layout } = part;
  const submitter = part.signatures[0]?.checker ?? 0;
  const id = assemblyId(chain, part, submitter);
  const held = layout.digests.length === 1 ? undefined : state.assemblies.get(submitter);
  if (held !== undefined && held.id !== id && held.round >= layout.round) return ignored(state, "replaced part");
  const pieces = new Map(held?.id === id ? held.pieces : []);
  if (pieces.has(index)) return ignored(state, "repeated part");
  const body = join(layout, pieces.set(index, data));
  if (body !== undefined) {
    return isNext(state, part)
      ? confirm(state, { ...heading, kind: "block", body })
      : ignored(state, "not the next block");
  }
  const assemblies = new Map(state.assemblies).set(submitter, { round: layout.round, id, pieces });
  return { state: { ...state, assemblies }, outcome: { kind: "part" } };
}

/** Parts belong together if the checkers signed the same message for them. */
export function assemblyId(place: Entry.Place, block: Entry.BlockStatement | Entry.PartEntry, submitter: number): Hash {
  return keccakHash(Entry.blockMessage(place, block, submitter));
}

function confirm(state: ConfirmedChain, entry: Entry.BlockEntry): Step {
  const head = { number: entry.number, hash: entry.hash };
  const submitter = entry.signatures[0]?.checker;
  return {
    state: { ...state, hasBegun: true, head, submitter, assemblies: NO_ASSEMBLIES },
    outcome: { kind: "block", entry },
  };
}

/** CHAIN-7: until a reader has found its starting block, it accepts only that block. */
function isNext({ hasBegun, head }: ConfirmedChain, { number, parent, hash }: Entry.BlockPosition): boolean {
  return hasBegun ? number === head.number + 1n && parent === head.hash : number === head.number && hash === head.hash;
}

/** Whether exactly the required number of checkers have signed. */
export function isSigned(
  place: Entry.Place,
  settings: Settings.Settings,
  entry: Entry.BlockEntry | Entry.PartEntry,
): boolean {
  const { signatures } = entry;
  const { checkers } = settings;
  const areDifferent = new Set(signatures.map(({ checker }) => checker)).size === signatures.length;
  const [first] = signatures;
  if (first === undefined || !areDifferent || signatures.length !== settings.signatures) return false;
  const message = Entry.blockMessage(place, entry, first.checker);
  return signatures.every(({ checker, signature }) => {
    const member = checkers[checker];
    return member !== undefined && verifyEd25519Native(Settings.keyOf(member), message, signature);
  });
}

function applySettings(chain: Chain, state: ConfirmedChain, entry: Entry.SettingsEntry, timestampMs: bigint): Step {
  const present = state.settings;
  if (present !== undefined && isRepetition(entry, present.entry)) {
    return ignored({ ...state, settingsAtMs: timestampMs }, "present settings");
  }
  const inForce = inForceOf(entry);
  if (inForce === undefined) return ignored(state, "not an entry");
  if (present !== undefined && !isAbove(inForce, present)) return ignored(state, "old settings");
  const message = Entry.settingsMessage(chain, entry.settings);
  if (!verifyEd25519Native(chain.owner, message, entry.signature)) return ignored(state, "not the owner's");
  const next = continued({ ...state, settingsAtMs: timestampMs, assemblies: NO_ASSEMBLIES }, inForce);
  const abandoned = next.head.number < state.head.number || isSibling(next.head, state.head) ? state.head : undefined;
  return { state: next, outcome: { kind: "settings", inForce, abandoned } };
}

/** Undefined if the settings in the entry are invalid. */
export function inForceOf(entry: Entry.SettingsEntry): InForce | undefined {
  const settings = Settings.decode(entry.settings);
  return settings && { hash: keccakHash(entry.settings), settings, entry };
}

function isRepetition(entry: Entry.SettingsEntry, present: Entry.SettingsEntry): boolean {
  return equalBytes(entry.signature, present.signature) && equalBytes(entry.settings, present.settings);
}

/**
 * CHAIN-4: if the owner signs two versions of the settings with the same serial number, the one with the higher hash wins. Their
 * order in the namespace must not matter, because anyone can repeat either of them.
 */
function isAbove(settings: InForce, present: InForce): boolean {
  const [serial, presentSerial] = [settings.settings.serial, present.settings.serial];
  return serial === presentSerial ? settings.hash > present.hash : serial > presentSerial;
}

/**
 * CHAIN-5: applies `continueFrom`. A reader that has not found its starting block may be seeing a repetition of these settings,
 * long after the chain moved on. In that case, `continueFrom` is below the starting block and is ignored.
 */
function continued(state: ConfirmedChain, inForce: InForce): ConfirmedChain {
  const { continueFrom } = inForce.settings;
  const head = continueFrom && { number: BigInt(continueFrom.number), hash: continueFrom.hash };
  if (head === undefined || (!state.hasBegun && head.number < state.begin.number)) {
    return { ...state, submitter: sameSubmitter(state, inForce), settings: inForce };
  }
  return { ...state, hasBegun: true, head, submitter: undefined, settings: inForce };
}

/** Finds the submitter in the new settings, which may list the checkers in a different order. */
function sameSubmitter({ submitter, settings }: ConfirmedChain, inForce: InForce): number | undefined {
  const key = submitter === undefined ? undefined : settings?.settings.checkers[submitter]?.key;
  const place = inForce.settings.checkers.findIndex((checker) => checker.key === key);
  return place === -1 ? undefined : place;
}

function isSibling(a: Entry.BlockId, b: Entry.BlockId): boolean {
  return a.number === b.number && a.hash !== b.hash;
}
