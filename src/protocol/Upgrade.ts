import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES, type Bls } from "../base/crypto/bls.ts";
import type { Hash } from "../base/crypto/hash.ts";
import { hashStruct, signingDigest, type StructType } from "../base/crypto/typedData.ts";
import * as Committee from "./Committee.ts";
import { separator, type Domain } from "./Domain.ts";
import * as Rules from "./Rules.ts";
import { CommitteeId, type ValidatorId } from "./scalars.ts";

/** An operator's consent to new rules. It names no committee, so it counts in every committee that has the key. */
export interface Upgrade {
  readonly number: bigint;
  readonly rulesHash: Hash;
}

export const STRUCT: StructType<keyof Upgrade> = {
  name: "Upgrade",
  members: [
    { name: "number", type: "uint64" },
    { name: "rulesHash", type: "bytes32" },
  ],
};

export function of(rules: Rules.Rules): Upgrade {
  return { number: BigInt(rules.number), rulesHash: Rules.hash(rules) };
}

export function hash(upgrade: Upgrade): Hash {
  return hashStruct(STRUCT, { ...upgrade });
}

export function digest(upgrade: Upgrade, domain: Domain): Uint8Array {
  return signingDigest(separator(domain), hash(upgrade));
}

/** Rules with one voting key's signature of their `Upgrade`. */
export interface SignedUpgrade {
  readonly rules: Rules.Rules;
  /** 96 bytes. */
  readonly key: Uint8Array;
  /** 96 bytes. */
  readonly signature: Uint8Array;
}

/** The maximum number of signed upgrades in one message. */
export const SIGNED_MAX = 128;

/** Rules with the aggregate signature of five sixths of a committee. */
export interface CertifiedUpgrade {
  readonly rules: Rules.Rules;
  readonly committee: CommitteeId;
  /** A bitmap of the members that did not sign. */
  readonly absent: Uint8Array;
  readonly signature: Uint8Array;
}

/** UPGRADE-2: the least weight that is five sixths of `total`. */
export function threshold(total: bigint): bigint {
  return (5n * total + 5n) / 6n;
}

/** Whether these validators hold five sixths of a committee's weight. */
export function isEnough(validators: readonly ValidatorId[], committee: Committee.Committee): boolean {
  const present = committee.members.filter(({ validator }) => validators.includes(validator));
  return present.reduce((sum, { weight }) => sum + weight, 0n) >= threshold(Committee.totalWeight(committee));
}

/** The members that have signed. Empty if the bitmap is malformed. */
export function signersOf({ absent }: CertifiedUpgrade, committee: Committee.Committee): Committee.Member[] {
  const present = Committee.presentMembers(committee.members.length, absent) ?? [];
  return present.map((index) => Committee.member(committee, index));
}

/** UPGRADE-2: whether five sixths of this committee have signed. */
export function isCertified(
  certified: CertifiedUpgrade,
  committee: Committee.Committee,
  domain: Domain,
  bls: Pick<Bls, "verifyAggregate">,
): boolean {
  const signers = signersOf(certified, committee);
  const validators = signers.map(({ validator }) => validator);
  if (certified.committee !== committee.id || !isEnough(validators, committee)) return false;
  const keys = signers.map(({ key }) => key);
  return bls.verifyAggregate(keys, digest(of(certified.rules), domain), certified.signature);
}

export function writeSigned(writer: Writer, { rules, key, signature }: SignedUpgrade): void {
  Rules.write(writer, rules);
  writer.fixed(key, PUBLIC_KEY_BYTES).fixed(signature, SIGNATURE_BYTES);
}

export function readSigned(reader: Reader): SignedUpgrade {
  return { rules: Rules.read(reader), key: reader.fixed(PUBLIC_KEY_BYTES), signature: reader.fixed(SIGNATURE_BYTES) };
}

export function writeCertified(writer: Writer, { rules, committee, absent, signature }: CertifiedUpgrade): void {
  Rules.write(writer, rules);
  writer.u64(committee).bytes(absent).fixed(signature, SIGNATURE_BYTES);
}

export function readCertified(reader: Reader): CertifiedUpgrade {
  return {
    rules: Rules.read(reader),
    committee: CommitteeId(reader.u64()),
    absent: reader.bytes(Committee.bitmapBytes(Committee.SEATS_MAX)),
    signature: reader.fixed(SIGNATURE_BYTES),
  };
}
