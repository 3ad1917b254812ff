import * as z from "zod";

import { toHex } from "../../src/base/codec/hex.ts";
import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { keccakHash } from "../../src/base/crypto/hash.ts";
import * as Views from "../../src/protocol/api/views.ts";
import { presentMembers } from "../../src/protocol/Committee.ts";
import type * as Evidence from "../../src/protocol/Evidence.ts";
import * as Resume from "../../src/protocol/Resume.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { Duty, Sources } from "./duty.ts";
import { encodeSlash, tryEncode, type SignerLists } from "./encode.ts";

/** REPORT-1: handles two votes, a vote and a certificate, and two certificates in the same way. */
export function compareSigners(first: readonly Uint8Array[], second: readonly Uint8Array[]): SignerLists {
  const [inFirst, inSecond] = [new Set(first.map(toHex)), new Set(second.map(toHex))];
  return {
    both: first.filter((key) => inSecond.has(toHex(key))),
    onlyFirst: first.filter((key) => !inSecond.has(toHex(key))),
    onlySecond: second.filter((key) => !inFirst.has(toHex(key))),
  };
}

/** How many pieces of evidence can wait for L1 to finalize their signers' keys. The oldest is dropped first. */
const WAITING_MAX = 16;

interface Waiting {
  readonly evidence: Evidence.Evidence;
  /** `countKnownSigners` at the last check. */
  readonly known: number;
}

/** Submits the nodes' evidence to the Slasher. REPORT-2: if the Slasher rejects it, the job fails. */
export function createEvidence(): Duty {
  const next = new Map<string, number>();
  let waiting: readonly Waiting[] = [];
  return async (_state, sources) => {
    const found = await sources.nodes.evidence(next);
    for (const { node, number } of found) next.set(node, number + 1);
    const unproven: Waiting[] = [];
    const drafts: Draft[] = [];
    for (const piece of [...waiting, ...found.map(({ evidence }) => ({ evidence, known: -1 }))]) {
      const known = countKnownSigners(piece.evidence, sources);
      const draft = known === piece.known ? "unproven" : draftOf(piece.evidence, sources);
      if (draft === "unproven") unproven.push({ ...piece, known });
      else if (draft === "unsigned") sources.logger.warn("a node returned evidence with an invalid signature");
      else drafts.push(draft);
    }
    if (unproven.length > waiting.length)
      sources.logger.warn("some evidence is signed by keys that L1 has not finalized yet", { count: unproven.length });
    waiting = unproven.slice(-WAITING_MAX);
    return drafts;
  };
}

/** Counts the candidate keys and committees known to L1. The evidence needs rechecking only when this changes. */
function countKnownSigners({ first, second }: Evidence.Evidence, { stake }: Sources): number {
  const counts = [first, second].map(({ signers }) => {
    if (signers.kind === "key") return stake.keysOf(signers.validator).length;
    return stake.committee(signers.committee) === undefined ? 0 : 1;
  });
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Returns "unproven" if no known key has signed both statements, and "unsigned" if a signature is invalid. */
function draftOf(evidence: Evidence.Evidence, sources: Sources): Draft | "unproven" | "unsigned" {
  const lists = compareSigners(signersOf(evidence.first, sources), signersOf(evidence.second, sources));
  if (lists.both.length === 0) return "unproven";
  const data = tryEncode(() => encodeSlash(evidence, lists));
  if (data === undefined) return "unsigned";
  const json = JSON.stringify(z.encode(Views.evidence, evidence));
  const label = `evidence-${keccakHash(new TextEncoder().encode(json)).slice(2, 18)}`;
  return standalone(label, sources.contracts.slasher, data, "evidence");
}

/** The keys that have signed a statement. */
function signersOf(statement: Evidence.Statement, { stake, domain }: Sources): readonly Uint8Array[] {
  const { signers, message, signature } = statement;
  if (signers.kind === "key") {
    const digest = message.kind === "resume" ? Resume.digest(message, domain) : Vote.digest(message, domain);
    return stake.keysOf(signers.validator).filter((key) => nobleBls.verify(key, digest, signature));
  }
  const members = stake.committee(signers.committee)?.members ?? [];
  const present = presentMembers(members.length, signers.absent) ?? [];
  return present.flatMap((index) => members[index]?.key ?? []);
}
