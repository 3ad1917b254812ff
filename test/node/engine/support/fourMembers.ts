import { expectPresent } from "../../../../src/base/runtime/assert.ts";
import { membersOf, type Members } from "../../../../src/node/engine/members.ts";
import { peerIdFromKey, type PeerId } from "../../../../src/node/network/transport.ts";
import type { Member } from "../../../../src/protocol/Committee.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import { Epoch, ValidatorId } from "../../../../src/protocol/scalars.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { quickConfig } from "../../../simulation/world.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
import { committeeOf } from "./fixedL1.ts";

/** A committee of four with equal weights, whose keys the test controls. */
export const config = quickConfig({ genesisTimeMs: 1_700_000_000_000, epochLength: 50 });
export const domain = {
  chainId: 31_337n,
  stakeTable: "0x5fbdb2315678afecb367f032d93f642f64180aa3" as const,
  salt: Genesis.hash(config),
};
export const epoch = Epoch(1n);
export const secrets = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
export const members = secrets.map((secret, seat): Member => {
  const common = { weight: 1n, transportKey: new Uint8Array(32).fill(seat + 1), address: "" };
  return { ...common, validator: ValidatorId(BigInt(seat) + 1n), key: fakeBls.publicKey(secret) };
});
export const committee = committeeOf(members);

/** A member's network identity. A nonexistent seat gives a stranger's identity. */
export function peerOf(seat: number): PeerId {
  return peerIdFromKey(new Uint8Array(32).fill(seat + 1));
}

/** The committee as the member of a seat sees it. */
export function membersFrom(seat: number, given = committee): Members {
  const key = expectPresent(given.members[seat], "a member").key;
  return expectPresent(membersOf(epoch, given, config, key), "a seat");
}

export function signedBy(signer: number, vote: Vote.Vote): Vote.SignedVote {
  const secret = expectPresent(secrets[signer], "a member");
  return { vote, signer, signature: fakeBls.sign(secret, Vote.digest(vote, domain)) };
}
