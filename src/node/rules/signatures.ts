import { toHex, type Hex } from "../../base/codec/hex.ts";
import type { Bls } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Committee from "../../protocol/Committee.ts";
import * as Rules from "../../protocol/Rules.ts";
import type { CertifiedUpgrade, SignedUpgrade } from "../../protocol/Upgrade.ts";

/** UPGRADE-11: how many signatures of one key are held. The highest numbers are kept. */
export const SIGNATURES_PER_KEY_MAX = 4;

/** The signatures of one committee's members for the same rules. */
export interface Tally {
  readonly rules: Rules.Rules;
  /** By committee index. */
  readonly signatures: ReadonlyMap<number, Uint8Array>;
  readonly weight: bigint;
}

/** Verified signatures of upgrades, by voting key. */
export class Signatures {
  /** Each list is in the order of `byPreference`. */
  readonly #byKey = new Map<Hex, readonly SignedUpgrade[]>();

  all(): SignedUpgrade[] {
    return [...this.#byKey.values()].flat();
  }

  has({ rules, key }: Omit<SignedUpgrade, "signature">): boolean {
    return this.#of(key).some((held) => Rules.hash(held.rules) === Rules.hash(rules));
  }

  /** Whether `add` would keep it. All nodes prefer the same rules, so they do not push each other's choices out. */
  hasRoomFor({ rules, key }: Omit<SignedUpgrade, "signature">): boolean {
    const last = this.#of(key)[SIGNATURES_PER_KEY_MAX - 1];
    return last === undefined || byPreference(rules, last.rules) < 0;
  }

  add(signed: SignedUpgrade): void {
    if (this.has(signed)) return;
    const own = [...this.#of(signed.key), signed].sort((a, b) => byPreference(a.rules, b.rules));
    this.#byKey.set(toHex(signed.key), own.slice(0, SIGNATURES_PER_KEY_MAX));
  }

  /** Drops the others, and returns whether there were any. */
  keep(isWanted: (signed: SignedUpgrade) => boolean): boolean {
    let isChanged = false;
    for (const [key, own] of this.#byKey) {
      const kept = own.filter(isWanted);
      isChanged ||= kept.length < own.length;
      if (kept.length > 0) this.#byKey.set(key, kept);
      else this.#byKey.delete(key);
    }
    return isChanged;
  }

  /** Highest number first. */
  tallies(committee: Committee.Committee): Tally[] {
    const tallies = new Map<Hash, { rules: Rules.Rules; signatures: Map<number, Uint8Array>; weight: bigint }>();
    for (const [index, { key, weight }] of committee.members.entries()) {
      for (const { rules, signature } of this.#of(key)) {
        const tally = tallies.get(Rules.hash(rules)) ?? {
          rules,
          signatures: new Map<number, Uint8Array>(),
          weight: 0n,
        };
        tally.signatures.set(index, signature);
        tally.weight += weight;
        tallies.set(Rules.hash(rules), tally);
      }
    }
    return [...tallies.values()].sort((a, b) => byPreference(a.rules, b.rules));
  }

  #of(key: Uint8Array): readonly SignedUpgrade[] {
    return this.#byKey.size === 0 ? [] : (this.#byKey.get(toHex(key)) ?? []);
  }
}

/** A higher number comes first, and then a later date. */
function byPreference(a: Rules.Rules, b: Rules.Rules): number {
  const [first, second] = [Rules.hash(a), Rules.hash(b)];
  return b.number - a.number || b.notBeforeMs - a.notBeforeMs || Number(first > second) - Number(first < second);
}

export function certify(
  { rules, signatures }: Tally,
  { id, members }: Committee.Committee,
  bls: Pick<Bls, "aggregate">,
): CertifiedUpgrade | undefined {
  const signature = bls.aggregate([...signatures.values()]);
  const absent = Committee.absentBitmap(members.length, new Set(signatures.keys()));
  return signature && { rules, committee: id, absent, signature };
}
