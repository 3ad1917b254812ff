import { keccakHash } from "../../../../src/base/crypto/hash.ts";
import type { L1View } from "../../../../src/l1/follower/l1View.ts";
import type { Committee, Member } from "../../../../src/protocol/Committee.ts";
import { CommitteeId } from "../../../../src/protocol/scalars.ts";

/** Committee 1 of these members, made in L1 block 5. */
export function committeeOf(members: readonly Member[]): Committee {
  const randomness = keccakHash(Uint8Array.of(1));
  return { id: CommitteeId(1n), members, randomness, createdNumber: 5n, createdAt: 1_700_000_000n };
}

/** An L1 fixed at block 10, with one committee. */
export function fixedL1(members: readonly Member[]): L1View {
  const committee = committeeOf(members);
  const hash = keccakHash(Uint8Array.of(2));
  return {
    finalized: () => ({ number: 10n, hash }),
    reachable: () => true,
    hashAt: (number) => (number === 10n ? hash : undefined),
    newestCommitteeAt: (number) => (number >= 5n ? CommitteeId(1n) : undefined),
    createdAt: (id) => (id === 1n ? 5n : undefined),
    committee: (id) => (id === 1n ? committee : undefined),
    lightClient: () => "live",
    checkpoint: () => undefined,
    isTrusted: () => true,
    leases: () => [],
    resumes: () => [],
    onChange: () => () => undefined,
  };
}
