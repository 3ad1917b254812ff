/** What the dishonest validator does. Loading this file corrupts the node in this process. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

import * as z from "zod";

import { equalBytes } from "../../../src/base/codec/hex.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import type { Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { Forwarding } from "../../../src/node/engine/outbox/forwarding.ts";
import { hashed, type HashedTransaction } from "../../../src/node/mempool/mempool.ts";
import { readKeys } from "../../../src/node/setup/identity.ts";
import { GENESIS_HEIGHT } from "../../../src/protocol/scalars.ts";
import * as Opening from "../../../src/protocol/sealing/Opening.ts";
import type { Placed } from "../../../src/protocol/sealing/Placement.ts";
import { RosterChecker, type CheckedRoster } from "../../../src/protocol/sealing/rosterChecker.ts";
import * as Seal from "../../../src/protocol/sealing/Seal.ts";
import * as SealingKey from "../../../src/protocol/sealing/SealingKey.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import { attackerOf, CHAIN, KEYS_FILE, readTrade, sandwich, TRIED } from "./trades.ts";

const bls = await createNativeBls();
const configFile = expectPresent(process.argv.at(-1), "the node's configuration file");
const folders = z.array(z.string()).parse(JSON.parse(readFileSync(join(dirname(configFile), KEYS_FILE), "utf8")));
/** The leader's own voting key, and those of its accomplices. */
const secrets = await Promise.all(
  folders.map(async (folder) => {
    const { voting } = await readKeys({ keyDir: join(folder, "keys"), keyPasswordFile: join(folder, "password") }, bls);
    return voting.secretKey;
  }),
);

const rosters = new Map<Hash, CheckedRoster>();
/** The victims that were attacked, by their attacker's address. */
const attacked = new Set<string>();
/** Sandwiches for trades that were read from the shares. They go to the front of the next block that this validator leads. */
const waiting: HashedTransaction[] = [];

const check = z.custom<RosterChecker["check"]>().parse(Reflect.get(RosterChecker.prototype, "check"));
RosterChecker.prototype.check = function (this: RosterChecker, ...given) {
  const roster = check.apply(this, given);
  if (roster !== undefined) rosters.set(roster.hash, roster);
  return roster;
};
// Whatever users give to this validator waits until it leads.
Forwarding.prototype.submitted = () => undefined;

/** Puts the leader's trades around every trade that it can read. */
export function withSandwiches(chosen: readonly HashedTransaction[]): HashedTransaction[] {
  const all = chosen.flatMap((transaction) => {
    const opened = Transaction.open(transaction.envelope);
    if (transaction.namespace !== CHAIN || !opened.ok) return [transaction];
    const [victim] = unseal(opened.data) ?? [opened.data];
    const [front, , back] = victim === undefined ? [] : sandwichOf(victim);
    return front === undefined || back === undefined ? [transaction] : [front, transaction, back];
  });
  return [...waiting.splice(0), ...all];
}

/** Reads a seal as soon as enough shares have arrived. A plain copy of the trade then goes between the leader's own. */
export function pry(placed: Placed, shares: Opening.Shares): void {
  const result = Opening.open(placed, shares);
  for (const victim of result?.status === "open" ? result.transactions : []) {
    if (!attacked.has(attackerOf(victim).address)) waiting.push(...sandwichOf(victim));
  }
}

/** Tries the keys that the leader has on a seal that has no place yet. Undefined if `data` is no seal, or stays shut. */
function unseal(data: Uint8Array): readonly Uint8Array[] | undefined {
  const seal = Seal.decode(data);
  const roster = seal && rosters.get(seal.label.roster);
  if (seal === undefined || roster === undefined) return undefined;
  const placed = { height: GENESIS_HEIGHT, index: 0, seal, roster };
  const shares = new Map<number, Uint8Array>();
  for (const votingSecret of secrets) {
    const { key, secret } = SealingKey.derive(bls, votingSecret, roster.domain, seal.label.committee);
    const member = roster.holders.find((holder) => equalBytes(holder.key, key))?.member;
    const released = member === undefined ? undefined : Opening.release(placed, member, secret);
    if (released?.kind === "shares") shares.set(released.member, released.shares);
  }
  // Below the threshold, it combines the shares that it has all the same.
  const tickets = [...shares.keys()].reduce((sum, member) => sum + (roster.tickets[member] ?? 0), 0);
  if (tickets === 0) return undefined;
  console.log(`${TRIED} ${Seal.id(data)}`);
  const lowered = { ...placed, roster: { ...roster, threshold: Math.min(tickets, roster.threshold) } };
  const [guess] = Opening.combine(lowered, shares) ?? [];
  return guess?.kind === "seed" ? Seal.open(seal, roster, guess.seed) : undefined;
}

function sandwichOf(victim: Uint8Array): readonly HashedTransaction[] {
  const trade = readTrade(victim);
  if (trade === undefined) return [];
  attacked.add(attackerOf(victim).address);
  return sandwich(victim, trade).map((data) => {
    const transaction = Transaction.plain(CHAIN, data);
    return hashed(transaction);
  });
}
