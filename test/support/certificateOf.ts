import type { Bls } from "../../src/base/crypto/bls.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import type { Certificate } from "../../src/protocol/Certificate.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import type * as Vote from "../../src/protocol/Vote.ts";

/** The certificate of votes by different members that all sign `vote`. */
export function certificateOf(
  vote: Vote.Vote,
  votes: readonly Vote.SignedVote[],
  members: number,
  bls: Pick<Bls, "aggregate">,
): Certificate {
  const signature = expectPresent(bls.aggregate(votes.map((signed) => signed.signature)), "the sum of the signatures");
  return { vote, absent: Committee.absentBitmap(members, new Set(votes.map(({ signer }) => signer))), signature };
}
