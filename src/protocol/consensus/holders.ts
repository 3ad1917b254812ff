import type { Hash } from "../../base/crypto/hash.ts";
import * as Header from "../Header.ts";
import * as Vote from "../Vote.ts";
import { openRecords, type Slots, type State } from "./state.ts";

/**
 * DA-7: the members that should have the payload of `block`, because they finalized it or voted for a block that builds on it.
 * A dishonest member may not have it.
 */
export function holdersOf(state: State, block: Hash): ReadonlySet<number> {
  const holders = new Set<number>();
  const add = (slots: Slots, named: Hash): void => {
    for (const [member, slot] of slots) {
      if (slot !== "refused" && Vote.block(slot.signed.vote) === named) holders.add(member);
    }
  };
  for (const { view, votes, proposals } of openRecords(state)) {
    add(votes.finalize, block);
    for (const { header, leader } of proposals) {
      const hash = Header.hash(header);
      const isAgain = hash === block && header.viewNumber < view;
      if (header.parent !== block && !isAgain) continue;
      holders.add(leader);
      add(votes.notarize, hash);
    }
  }
  return holders;
}
