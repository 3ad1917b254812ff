import type { Message } from "../../../src/node/mesh/message.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { intercept, type Behaviour } from "./behaviour.ts";

const REMEMBERED_MAX = 256;

/** Responds with stale certificates and proposals, and claims to be far ahead. */
export const staleCertificates: Behaviour = (tools) => (transport) => {
  const remembered: Message[] = [];
  return intercept(tools, transport, (_to, message) => {
    if (message.type === "certificate" || message.type === "proposal") {
      if (remembered.length < REMEMBERED_MAX) remembered.push(message);
    }
    const old = remembered[Math.floor(tools.random.fraction() * remembered.length)];
    if (message.type === "answer" && message.answer.kind === "blocks") {
      const headers = message.answer.headers.map((header) => ({ ...header, height: Height(header.height + 1000n) }));
      return [{ ...message, answer: { ...message.answer, headers } }];
    }
    return old === undefined ? [message] : [old, message];
  });
};
