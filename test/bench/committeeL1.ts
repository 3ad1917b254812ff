import type { L1View } from "../../src/l1/follower/l1View.ts";
import type { Committee } from "../../src/protocol/Committee.ts";

/** An L1 with one final block, in which `committee` was created. It imports no code, so the release can use it too. */
export function l1With(committee: Committee): L1View {
  const anchor = { number: committee.createdNumber, hash: committee.randomness };
  return {
    finalized: () => anchor,
    reachable: () => true,
    hashAt: () => anchor.hash,
    newestCommitteeAt: () => committee.id,
    createdAt: () => anchor.number,
    committee: () => committee,
    lightClient: () => "live",
    checkpoint: () => undefined,
    isTrusted: () => true,
    leases: () => [],
    resumes: () => [],
    onChange: () => () => undefined,
  };
}
