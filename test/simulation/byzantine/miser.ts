import { peerIdFromKey, type PeerId } from "../../../src/node/network/transport.ts";
import type { AdversaryTools } from "../world.ts";
import { intercept, type Behaviour } from "./behaviour.ts";

/** Returns whether it is this member's turn. The turn rotates with the view, and all misers agree on it. */
function hasTurn(tools: AdversaryTools, peer: PeerId, view: bigint): boolean {
  const members = tools.committees().at(-1)?.members ?? [];
  const member = members[Number(view % BigInt(members.length))];
  return member !== undefined && peerIdFromKey(member.transportKey) === peer;
}

/**
 * Relays its shards to only one member, sends its proposals to all but one, and never helps to finalize or nullify. As
 * a result, a single honest member may be the only one that can rebuild a block (DA-11).
 */
export const miser: Behaviour = (tools) => (transport) =>
  intercept(tools, transport, (to, message) => {
    if (message.type === "answer" && message.answer.kind === "payloads") return [];
    if (message.type === "proposal") return hasTurn(tools, to, message.proposal.view + 1n) ? [] : [message];
    if (message.type !== "vote") return [message];
    const { vote } = message.signed;
    if (vote.kind !== "notarize") return [];
    return hasTurn(tools, to, vote.view) ? [message] : [{ type: "vote", signed: message.signed }];
  });
