import type { Hash } from "../base/crypto/hash.ts";
import { hashStruct, signingDigest, type StructType } from "../base/crypto/typedData.ts";
import { separator, type Domain } from "./Domain.ts";
import type { CommitteeId, Height } from "./scalars.ts";

/** END-1: a committee's decision that the deployment ends with the block at `height`. */
export interface Retire {
  readonly height: Height;
  /** The committee that signs it. */
  readonly committee: CommitteeId;
}

export const STRUCT: StructType<keyof Retire> = {
  name: "Retire",
  members: [
    { name: "height", type: "uint64" },
    { name: "committee", type: "uint64" },
  ],
};

export function hash(retire: Retire): Hash {
  return hashStruct(STRUCT, { ...retire });
}

export function digest(retire: Retire, domain: Domain): Uint8Array {
  return signingDigest(separator(domain), hash(retire));
}
