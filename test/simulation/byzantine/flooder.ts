import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { PAYLOADS_MAX, type Question } from "../../../src/node/chain/question.ts";
import type { Message } from "../../../src/node/mesh/message.ts";
import { Height, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { intercept, signAnything, type Behaviour } from "./behaviour.ts";

const COPIES = 8;

/** Adds requests, votes for distant views, and transactions of one namespace to everything that it sends. */
export const flooder: Behaviour = (tools) => (transport) => {
  let serial = 0;
  return intercept(tools, transport, (_to, message) => {
    if (message.type !== "vote") return [message];
    const { vote, signer } = message.signed;
    const flood: Message[] = [];
    for (let copy = 0; copy < COPIES; copy++) {
      serial += 1;
      const block = keccakHash(new TextEncoder().encode(`flood ${String(serial)}`));
      const view = View(vote.view + BigInt(serial % 40));
      flood.push({ type: "vote", signed: signAnything(tools, Vote.notarize(vote.epoch, view, block), signer) });
      const questions: Question[] = [
        { kind: "view", epoch: vote.epoch, view },
        { kind: "blocks", from: Height(1n), count: 0xffff_ffff },
        { kind: "headers", block, count: 0xffff_ffff },
        { kind: "payloads", blocks: Array.from({ length: PAYLOADS_MAX }, () => block) },
      ];
      for (const question of questions) flood.push({ type: "question", question });
      const bytes = new TextEncoder().encode(`spam ${String(tools.machine)} ${String(serial)}`);
      flood.push({ type: "transactions", transactions: [Transaction.plain(NamespaceId(666n), bytes)] });
    }
    return [message, ...flood];
  });
};
