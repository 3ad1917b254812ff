import { isInSecondHalf, intercept, type Behaviour } from "./behaviour.ts";

const spoiled = (signature: Uint8Array): Uint8Array => signature.map((byte) => byte ^ 1);

/** Sends half of the committee its votes and proposals with an invalid signature (VOTE-3, PROP-8). */
export const missigner: Behaviour = (tools) => (transport) =>
  intercept(tools, transport, (to, message) => {
    if (!isInSecondHalf(to)) return [message];
    if (message.type === "proposal") {
      return [{ ...message, proposal: { ...message.proposal, signature: spoiled(message.proposal.signature) } }];
    }
    if (message.type !== "vote") return [message];
    const { vote, signer, signature } = message.signed;
    return [{ ...message, signed: { vote, signer, signature: spoiled(signature) } }];
  });
