import { keccak_256 } from "@noble/hashes/sha3.js";

import type { Committee } from "../../../src/protocol/Committee.ts";
import { open } from "../../../src/protocol/HandoverRecord.ts";
import type { Header } from "../../../src/protocol/Header.ts";
import type { Payload } from "../../../src/protocol/Payload.ts";
import { first, hash, type Rules } from "../../../src/protocol/Rules.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { digest, of, type CertifiedUpgrade } from "../../../src/protocol/Upgrade.ts";
import type { ReadableNode } from "../../support/readable.ts";
import type { World } from "../world.ts";
import type { Violation } from "./violation.ts";

/**
 * Only encodings and hashes come from the production code. Nodes read the rules from the last handover alone, whereas this
 * replays the chain from genesis.
 */

const INDEX = 2n ** 64n - 1n;
const RECORD = INDEX - 1n;

/**
 * Rules: all honest nodes apply the same rules above each block, and those are the ones that the specification derives. Every
 * final block keeps to them, and no node votes under a version that it cannot run.
 */
export async function checkRules(
  world: World,
  engine: ReadableNode,
  honest: ReadonlySet<number>,
): Promise<Violation[]> {
  const details: string[] = [];
  const replay = new Replay(world, (detail) => details.push(detail));
  const above = new Map<string, string>();
  const { height: top } = await engine.status();
  for (let height = Height(0n); height <= top; height = Height(height + 1n)) {
    const [block, payload] = [await engine.blockAt(height), await engine.payload(height)];
    if (block === undefined || payload === undefined) break;
    if (height > 0n) replay.add(block.header, payload, block.payloadBytes);
    above.set(block.hash, hash(replay.rules));
  }
  for (const { machine, block, rules, version, versionMax, hasVoted } of world.trace.applied) {
    if (!honest.has(machine)) continue;
    // On an abandoned branch, the nodes only have to agree with each other.
    const expected = above.get(block) ?? rules;
    above.set(block, expected);
    if (rules !== expected) details.push(`machine ${String(machine)} applies ${rules} above ${block}, not ${expected}`);
    if (hasVoted && version > versionMax)
      details.push(`machine ${String(machine)} votes under version ${String(version)}`);
  }
  return [...new Set(details)].map((detail) => ({ property: "rules", detail }));
}

class Replay {
  rules: Rules;
  readonly #world: World;
  readonly #wrong: (detail: string) => void;
  #since = 0n;
  #pending: CertifiedUpgrade | undefined;
  #parent: Header | undefined;
  /** `led` and `produced` of each member, one after the other. */
  #totals: number[] = [];

  constructor(world: World, wrong: (detail: string) => void) {
    this.#world = world;
    this.#wrong = wrong;
    this.rules = first(world.config);
  }

  add(header: Header, payload: Payload, bytes: number): void {
    const wrong = (what: string): void => this.#wrong(`height ${String(header.height)}: ${what}`);
    const inside = (id: bigint): readonly Uint8Array[] =>
      payload.find(({ namespace }) => namespace === id)?.envelopes ?? [];
    const { limits, version } = this.rules;
    const envelopes = payload.flatMap((row) => row.envelopes);
    const isLong = envelopes.some(({ length }) => length > limits.transactionBytesMax);
    const isMany = envelopes.length > limits.transactionsMax || payload.length > limits.namespacesMax;
    if (isLong || isMany || bytes > limits.payloadBytesMax) wrong("exceeds the limits");
    if (version > 1) this.#count(header);
    this.#parent = header;
    if (header.nextCommittee !== 0n) {
      if (version > 1) this.#record(header, inside(RECORD), wrong);
      else this.#adoption(header, inside(RECORD));
      this.#activate(header);
      return;
    }
    const isMarked = version > 1 && header.height % BigInt(this.#world.config.epochLength) === 1n;
    if (inside(INDEX).length !== (isMarked ? 1 : 0)) wrong("version mark");
    if (version > 1 && inside(RECORD).length > 0) wrong("writes to the namespace of records");
  }

  #adoption(header: Header, [envelope]: readonly Uint8Array[]): void {
    const record = envelope && open(envelope);
    const isAdopted = record?.kind === "adoption" && this.#isAdoptable(record.certified, header);
    this.#pending = isAdopted ? record.certified : undefined;
  }

  #record(header: Header, [envelope, totals, ...others]: readonly Uint8Array[], wrong: (what: string) => void): void {
    const expected = `0002${this.#totals.map((each) => each.toString(16).padStart(8, "0")).join("")}`;
    if (totals === undefined || others.length > 0 || Buffer.from(totals).toString("hex") !== expected)
      wrong("attendance");
    const record = envelope && open(envelope);
    if (record?.kind !== "record" || hash(record.rules) !== hash(this.rules) || record.since !== this.#since) {
      wrong("the record does not repeat the rules");
      return;
    }
    const [before, { pending }] = [this.#pending, record];
    this.#pending = pending;
    if (nameOf(pending) === nameOf(before)) return;
    const isLater = pending !== undefined && pending.rules.number > (before ?? this).rules.number;
    const isAgain = pending !== undefined && before !== undefined && hash(pending.rules) === hash(before.rules);
    if (!(isLater || isAgain) || !this.#isAdoptable(pending, header))
      wrong("the pending rules changed without a certificate");
  }

  #isAdoptable(certified: CertifiedUpgrade, header: Header): boolean {
    const { bls, domain } = this.#world;
    if (certified.committee !== header.committee || header.timestamp >= certified.rules.expiresMs) return false;
    const keys = this.#signers(certified).map(({ key }) => key);
    const isSigned = bls.verifyAggregate(keys, digest(of(certified.rules), domain), certified.signature);
    return isSigned && this.#holdFiveSixths(certified, header.committee);
  }

  #activate({ timestamp, height, nextCommittee }: Header): void {
    const pending = this.#pending;
    if (pending === undefined || timestamp < pending.rules.notBeforeMs || timestamp >= pending.rules.expiresMs) return;
    if (!this.#holdFiveSixths(pending, nextCommittee)) return;
    [this.rules, this.#since, this.#pending] = [pending.rules, height, undefined];
  }

  #signers({ committee, absent }: CertifiedUpgrade): Committee["members"] {
    return this.#committee(committee).members.filter(
      (_, index) => (((absent[index >> 3] ?? 0) >> (index % 8)) & 1) === 0,
    );
  }

  #holdFiveSixths(certified: CertifiedUpgrade, id: bigint): boolean {
    const signers = new Set(this.#signers(certified).map(({ validator }) => validator));
    const { members } = this.#committee(id);
    return 6n * weightOf(members.filter(({ validator }) => signers.has(validator))) >= 5n * weightOf(members);
  }

  #count(header: Header): void {
    const parent = this.#parent;
    const committee = this.#committee(header.committee);
    const isSameEpoch = parent?.epoch === header.epoch;
    const isNext = parent !== undefined && parent.nextCommittee !== 0n && parent.epoch + 1n === header.epoch;
    const isContinued = isSameEpoch || (isNext && parent.committee === header.committee);
    if (!isContinued || this.#totals.length === 0) this.#totals = committee.members.flatMap(() => [0, 0]);
    const add = (at: number): void => void (this.#totals[at] = (this.#totals[at] ?? 0) + 1);
    for (let view = isSameEpoch ? parent.viewNumber + 1n : 1n; view <= header.viewNumber; view++) {
      add(2 * leaderOf(committee, header.epoch, view));
    }
    add(2 * header.proposer + 1);
  }

  #committee(id: bigint): Committee {
    const committee = this.#world.l1.committees[Number(id) - 1];
    if (committee === undefined) throw new Error(`there is no committee ${String(id)}`);
    return committee;
  }
}

function nameOf(certified: CertifiedUpgrade | undefined): string {
  if (certified === undefined) return "";
  const { rules, committee, absent, signature } = certified;
  return [hash(rules), committee, absent.join(), signature.join()].join(" ");
}

function weightOf(members: Committee["members"]): bigint {
  return members.reduce((sum, { weight }) => sum + weight, 0n);
}

function leaderOf({ randomness, members }: Committee, epoch: bigint, view: bigint): number {
  const hashOf = (hex: string, value: bigint): string => {
    return Buffer.from(keccak_256(Buffer.from(hex + value.toString(16).padStart(16, "0"), "hex"))).toString("hex");
  };
  const ticket = BigInt(`0x${hashOf(hashOf(randomness.slice(2), epoch), view)}`) % weightOf(members);
  return members.findIndex((_, index) => weightOf(members.slice(0, index + 1)) > ticket);
}
