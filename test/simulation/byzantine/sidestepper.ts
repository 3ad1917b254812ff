import { decode, encode, type ProposalMessage } from "../../../src/node/mesh/message.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import { epochSeed, leaderOf } from "../../../src/protocol/consensus/leader.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import type { AdversaryTools } from "../world.ts";
import { intercept, signAnything, type Behaviour } from "./behaviour.ts";

/** Returns a sibling of the proposed block, if the next view is odd and the adversary leads it. */
function beside(tools: AdversaryTools, { proposal, body }: ProposalMessage): ProposalMessage | undefined {
  const { epoch } = proposal;
  const committee = tools.committees().find(({ id }) => id === proposal.header.committee);
  if (committee === undefined || proposal.view % 2n === 1n) return undefined;
  const { randomness, members } = committee;
  const view = View(proposal.view + 1n);
  const electorate = { seed: epochSeed(randomness, epoch), totalWeight: Committee.totalWeight(committee), committee };
  const leader = leaderOf(electorate, view);
  if (members[leader]?.validator !== BigInt(tools.machine) + 1n) return undefined;
  const header = { ...proposal.header, viewNumber: view, proposer: leader };
  const { signature } = signAnything(tools, Vote.notarize(epoch, view, Header.hash(header)), leader);
  return { type: "proposal", proposal: { ...proposal, view, leader, header, signature }, body };
}

/**
 * As leader, proposes a sibling of the previous block instead of a child, although that block's view was not nullified.
 * It sends the proposal before the previous block can become final (SAFE-5).
 */
export const sidestepper: Behaviour = (tools) => (transport) => {
  const said = new Set<string>();
  const react = (bytes: Uint8Array): void => {
    const decoded = decode(bytes, tools.config.limits);
    // Shards are specific to one recipient, so only a whole payload can be reused.
    if (!decoded.ok || decoded.message.type !== "proposal" || decoded.message.body.kind !== "whole") return;
    const other = beside(tools, decoded.message);
    if (other === undefined || said.has(keyOf(other))) return;
    said.add(keyOf(other));
    for (const { id } of transport.peers()) transport.send(id, encode(other), "block");
  };
  const listening = {
    ...transport,
    onMessage: (handler: Parameters<typeof transport.onMessage>[0]) => {
      transport.onMessage((from, bytes) => {
        react(bytes);
        handler(from, bytes);
      });
    },
  };
  return intercept(tools, listening, (_to, message) =>
    message.type === "proposal" && said.has(keyOf(message)) ? [] : [message],
  );
};

function keyOf({ proposal }: ProposalMessage): string {
  return `${String(proposal.epoch)} ${String(proposal.view)}`;
}
