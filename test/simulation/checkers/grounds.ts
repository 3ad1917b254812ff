import type { Hash } from "../../../src/base/crypto/hash.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import type { Header } from "../../../src/protocol/Header.ts";
import { EMPTY_NAMESPACES } from "../../../src/protocol/NamespaceTable.ts";
import type { Vote } from "../../../src/protocol/Vote.ts";
import type { Trace } from "../world.ts";
import type { Violation } from "./violation.ts";

/** A vote as a string key. */
function statement(kind: Vote["kind"], epoch: bigint, view: bigint, block = ""): string {
  return `${kind} ${String(epoch)} ${String(view)} ${block}`;
}

/** The validators, and the machines that may sign anything. */
export interface Electorates {
  readonly committees: readonly Committee[];
  readonly honest: ReadonlySet<number>;
}

/**
 * Checks that every honest vote is justified. A vote depends on certificates, so enough honest votes must have been
 * signed earlier to form each of them with the help of all dishonest members. The check uses only the signatures, and
 * is independent of production code.
 */
class Grounds {
  readonly #trace: Trace;
  readonly #electorates: Electorates;
  /** When each machine first signed each vote, as an index into all signatures. */
  readonly #said = new Map<string, Map<number, number>>();
  /** The views in which an honest member notarized each block. */
  readonly #views = new Map<Hash, Set<bigint>>();

  constructor(trace: Trace, electorates: Electorates) {
    this.#trace = trace;
    this.#electorates = electorates;
    for (const [place, { machine, vote }] of trace.signed.entries()) {
      const block = vote.kind === "nullify" ? undefined : vote.block;
      const key = statement(vote.kind, vote.epoch, vote.view, block);
      const signers = this.#said.get(key) ?? new Map<number, number>();
      if (!signers.has(machine)) signers.set(machine, place);
      this.#said.set(key, signers);
      if (vote.kind !== "notarize") continue;
      this.#views.set(vote.block, (this.#views.get(vote.block) ?? new Set()).add(vote.view));
    }
  }

  /** Returns whether a certificate for `said` could have existed before the signature at index `place`. */
  #isCertifiable(committee: Committee, said: string, place: number): boolean {
    let total = 0n;
    let possible = 0n;
    for (const { validator, weight } of committee.members) {
      const machine = Number(validator) - 1;
      const signedAt = this.#said.get(said)?.get(machine);
      const isPossible = !this.#electorates.honest.has(machine) || (signedAt !== undefined && signedAt < place);
      total += weight;
      if (isPossible) possible += weight;
    }
    return 3n * possible > 2n * total;
  }

  /**
   * SAFE-5: `block` was notarized in an earlier view or is the epoch's base, and every view in between was nullified.
   */
  #hasAncestry(
    committee: Committee,
    epoch: bigint,
    view: bigint,
    block: Hash,
    isBase: boolean,
    place: number,
  ): boolean {
    const views = this.#views.get(block) ?? new Set();
    for (let at = view - 1n; at >= 0n; at--) {
      if (at === 0n) return isBase;
      const isNotarized =
        views.has(at) && this.#isCertifiable(committee, statement("notarize", epoch, at, block), place);
      if (!isBase && isNotarized) return true;
      if (!this.#isCertifiable(committee, statement("nullify", epoch, at), place)) return false;
    }
    return false;
  }

  /** Whether the machine had the block's payload on its disk, or a finalization of it. */
  #isCertified(machine: number, header: Header, block: Hash, place: number): boolean {
    const keptAt = this.#trace.kept.get(`${String(machine)} ${block}`);
    // An empty payload is never written to disk.
    if (header.height === 0n || header.namespaces === EMPTY_NAMESPACES || (keptAt !== undefined && keptAt <= place))
      return true;
    const committee = this.#committeeOf(header);
    const views = [...(this.#views.get(block) ?? [])];
    return views.some((view) => {
      const said = statement("finalize", header.epoch, view, block);
      return committee !== undefined && this.#isCertifiable(committee, said, place);
    });
  }

  #committeeOf(header: Header): Committee | undefined {
    return this.#electorates.committees.find(({ id }) => id === header.committee);
  }

  /**
   * The justification that the vote at `place` lacked. Undefined if it was justified, or if its block never appeared on
   * the network.
   */
  missing(place: number, machine: number, vote: Vote): string | undefined {
    if (vote.kind === "nullify") return undefined;
    const { epoch, view, block } = vote;
    const header = this.#trace.proposed.get(block);
    const parent = header && this.#trace.proposed.get(header.parent);
    const committee = header && this.#committeeOf(header);
    if (header === undefined || committee === undefined) return undefined;
    if (vote.kind === "finalize") {
      if (!this.#isCertifiable(committee, statement("notarize", epoch, view, block), place)) return "a notarization";
      if (!this.#isCertified(machine, header, block, place)) return "the payload";
    }
    const isAgain = header.nextCommittee !== 0n && header.viewNumber < view;
    const isBase = !isAgain && (parent === undefined || parent.epoch < epoch);
    if (!isAgain && parent?.epoch === epoch && parent.nextCommittee !== 0n) return "a running epoch";
    const ground = isAgain ? block : header.parent;
    if (parent === undefined && header.height > 1n && !isAgain) return undefined;
    if (!this.#hasAncestry(committee, epoch, view, ground, isBase, place)) return "nullified views down to its parent";
    const below = isAgain ? header : parent;
    if (below !== undefined && !this.#isCertified(machine, below, ground, place)) return "a certified parent";
    return undefined;
  }
}

export function checkGrounds(trace: Trace, electorates: Electorates): Violation[] {
  const grounds = new Grounds(trace, electorates);
  return trace.signed.flatMap(({ machine, vote }, place): Violation[] => {
    const missing = electorates.honest.has(machine) ? grounds.missing(place, machine, vote) : undefined;
    if (missing === undefined) return [];
    const said = `${vote.kind} in epoch ${String(vote.epoch)}, view ${String(vote.view)}`;
    return [{ property: "grounds", detail: `machine ${String(machine)}: ${said} without ${missing}` }];
  });
}
