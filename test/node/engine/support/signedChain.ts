import type { Hash } from "../../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../../src/base/runtime/assert.ts";
import type * as Certificate from "../../../../src/protocol/Certificate.ts";
import { createContext } from "../../../../src/protocol/consensus/context.ts";
import { leaderOf } from "../../../../src/protocol/consensus/leader.ts";
import { disperse, type Dispersal } from "../../../../src/protocol/dispersal/dispersal.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import * as History from "../../../../src/protocol/History.ts";
import * as NamespaceTable from "../../../../src/protocol/NamespaceTable.ts";
import * as Payload from "../../../../src/protocol/Payload.ts";
import type { Proposal } from "../../../../src/protocol/Proposal.ts";
import { CommitteeId, GENESIS_HEIGHT, Height, NamespaceId, View } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { certificateOf } from "../../../support/certificateOf.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
import { committee, config, epoch, members, membersFrom, signedBy } from "./fourMembers.ts";

/** The commitment to the empty payload, for four equal members. */
export const EMPTY = disperse(new Uint8Array(0), membersFrom(0).layout).commitment;

/**
 * `count` blocks after genesis, which are empty unless `changes` overrides that. A different `salt` gives a different
 * chain.
 */
export function chainOf(count: number, salt = 0n, changes: Partial<Header.Header> = {}): Header.Header[] {
  const headers: Header.Header[] = [];
  let parent = Genesis.header(config);
  let history = History.append(History.EMPTY, Header.hash(parent));
  for (let i = 1; i <= count; i++) {
    parent = {
      ...parent,
      height: Height(BigInt(i)),
      epoch,
      viewNumber: View(BigInt(i)),
      committee: CommitteeId(1n),
      timestamp: parent.timestamp + 1n + salt,
      parent: Header.hash(parent),
      history: History.root(history),
      payload: EMPTY,
      nextCommittee: CommitteeId(0n),
      l1Number: 10n,
      ...changes,
    };
    history = History.append(history, Header.hash(parent));
    headers.push(parent);
  }
  return headers;
}

/** The seat that leads a view of the first epoch. */
export function leaderIn(view: bigint): number {
  const context = createContext({ epoch, above: GENESIS_HEIGHT, committee, seat: 0, config });
  return leaderOf(context, View(view));
}

export interface ProposedBlock {
  readonly header: Header.Header;
  readonly block: Hash;
  readonly payload: Uint8Array;
  readonly dispersal: Dispersal;
  readonly proposal: Proposal;
}

/** The block that the leader of view 1 proposes on genesis, with one transaction of this length. */
export function proposedBlock(dataBytes: number, changes: Partial<Header.Header> = {}): ProposedBlock {
  const leader = leaderIn(1n);
  const transactions = Payload.fromTransactions([Transaction.plain(NamespaceId(9n), new Uint8Array(dataBytes))]);
  const payload = Payload.encode(transactions);
  const dispersal = disperse(payload, membersFrom(leader).layout);
  const namespaces = NamespaceTable.root(Payload.table(Payload.contents(transactions)));
  const chain = chainOf(1, 0n, { payload: dispersal.commitment, namespaces, proposer: leader, ...changes });
  const header = expectPresent(chain[0], "a block");
  const block = Header.hash(header);
  const { signature } = signedBy(leader, Vote.notarize(epoch, View(1n), block));
  const proposal = { epoch, view: View(1n), header, parentView: View(0n), leader, signature };
  return { header, block, payload, dispersal, proposal };
}

/** The certificate of these members for a vote. */
export function certify(vote: Vote.Vote, signers: readonly number[]): Certificate.Certificate {
  const votes = signers.map((signer) => signedBy(signer, vote));
  return certificateOf(vote, votes, members.length, fakeBls);
}

export function finalize(
  header: Header.Header | undefined,
  signers: readonly number[],
  about = epoch,
): Certificate.Certificate {
  const block = expectPresent(header, "a header");
  return certify(Vote.finalize(about, block.viewNumber, Header.hash(block)), signers);
}
