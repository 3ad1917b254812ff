import type * as z from "zod";

import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../../src/base/runtime/clock.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { BLOCKS_MAX, HEADERS_MAX, PAYLOADS_MAX, type Question } from "../../../src/node/chain/question.ts";
import { decode, encode, TRANSACTIONS_MAX, typeOf } from "../../../src/node/mesh/message.ts";
import { createTlsTransport } from "../../../src/node/network/tlsTransport.ts";
import * as Views from "../../../src/protocol/api/views.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import { epochSeed, leaderOf } from "../../../src/protocol/consensus/leader.ts";
import { VIEWS_AHEAD_MAX } from "../../../src/protocol/consensus/state.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { Height, NamespaceId, View } from "../../../src/protocol/scalars.ts";
import * as Transaction from "../../../src/protocol/Transaction.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { steadily, type Attack, type Target } from "./attack.ts";

/** A banned attacker reconnects as soon as the nodes allow it. */
const TIMES = { dialFirstMs: 100, dialMaxMs: 300, dialDelayMs: 0 };
/** The attacker drops data beyond this limit if a node stops reading. */
const QUEUE = { bytesMax: 4 * 1024 * 1024 };
const POLL_MS = 100;
const LONG_TRANSACTION_BYTES = 100_000;
const LONG_TRANSACTIONS = 7;

/** Connects to all nodes in the name of the member. */
async function join({ nodes, genesis, transportSeed: seed }: Target, signal: AbortSignal) {
  const transport = await createTlsTransport({ seed, genesis, listen: null, times: TIMES, queue: QUEUE });
  transport.setPeers(nodes);
  signal.addEventListener("abort", () => void transport.close());
  const sendAll = (bytes: Uint8Array): void => {
    for (const { id } of nodes) transport.send(id, bytes, "bulk");
  };
  return { transport, sendAll };
}

/** Reads the chain from a public gateway, and retries if the gateway is busy. */
async function read<S extends z.ZodType>(url: string, schema: S, signal: AbortSignal): Promise<z.output<S>> {
  for (;;) {
    const answer = await fetch(url, { signal });
    if (answer.ok) return schema.parse(await answer.json());
    await sleep(systemClock, POLL_MS);
  }
}

export const requests: Attack = {
  by: "member",
  run: async (target, signal) => {
    const { sendAll } = await join(target, signal);
    const { source, genesis } = target;
    const { epoch, view, height } = await read(`${source}/v1/status`, Views.status, signal);
    const from = height > 100n ? height - 100n : 0n;
    const { blocks } = await read(`${source}/v1/blocks?from=${String(from)}&limit=100`, Views.blockPage, signal);
    const longest = blocks.toSorted((a, b) => b.payloadBytes - a.payloadBytes).map(({ hash }) => hash);
    const [block = genesis] = longest;
    const asked: readonly Question[] = [
      { kind: "payloads", blocks: longest.slice(0, PAYLOADS_MAX) },
      { kind: "payloads", blocks: [block] },
      { kind: "blocks", from: Height(1n), count: BLOCKS_MAX },
      { kind: "headers", block, count: HEADERS_MAX },
      { kind: "view", epoch, view },
    ];
    const questions = asked.map((question) => encode({ type: "question", question }));
    await steadily(2_000, signal, (number) => {
      sendAll(expectPresent(questions[number % questions.length], "a question"));
    });
  },
};

/** Floods the nodes with transactions: either as many as fit in a message, or ones of the maximum size. */
function junk(number: number): readonly Transaction.Transaction[] {
  const [count, bytes] = number % 2 === 0 ? [TRANSACTIONS_MAX, 8] : [LONG_TRANSACTIONS, LONG_TRANSACTION_BYTES];
  return Array.from({ length: count }, (_, index) => {
    const data = new Uint8Array(bytes);
    new DataView(data.buffer).setBigUint64(0, BigInt(number * TRANSACTIONS_MAX + index));
    return Transaction.plain(NamespaceId(BigInt(1_000_000 + index)), data);
  });
}

export const transactions: Attack = {
  by: "member",
  run: async (target, signal) => {
    const { sendAll } = await join(target, signal);
    await steadily(50, signal, (number) => {
      sendAll(encode({ type: "transactions", transactions: junk(number) }));
    });
  },
};

/** Echoes every vote of the other members, but with an invalid signature. */
export const signatures: Attack = {
  by: "member",
  run: async (target, signal) => {
    const { transport, sendAll } = await join(target, signal);
    const { source, seat, limits, committee, blsSecretKey } = target;
    const signature = (await createNativeBls()).sign(blsSecretKey, new Uint8Array(32));
    transport.onMessage((from, bytes) => {
      const heard = decode(bytes, limits);
      if (!heard.ok || heard.message.type !== "vote") return;
      const { vote } = heard.message.signed;
      transport.send(from, encode({ type: "vote", signed: { vote, signer: seat, signature } }), "vote");
    });
    const absent = Committee.absentBitmap(committee.members.length, new Set(committee.members.keys()));
    while (!signal.aborted) {
      const { epoch, view } = await read(`${source}/v1/status`, Views.status, signal);
      const certificate = { vote: Vote.nullify(epoch, View(view + 1n)), absent, signature };
      sendAll(encode({ type: "certificate", certificate }));
      await sleep(systemClock, 10 * POLL_MS);
    }
  },
};

/** In every view that this member leads, it signs two blocks whose payloads do not exist. */
export const proposals: Attack = {
  by: "member",
  run: async (target, signal) => {
    const { sendAll } = await join(target, signal);
    const { source, committee, seat: leader, domain, blsSecretKey } = target;
    const totalWeight = Committee.totalWeight(committee);
    const bls = await createNativeBls();
    const led = new Set<string>();
    while (!signal.aborted) {
      const { epoch, view: current } = await read(`${source}/v1/status`, Views.status, signal);
      const { hash: parent, header: newest } = await read(`${source}/v1/blocks/latest`, Views.block, signal);
      const electorate = { committee, totalWeight, seed: epochSeed(committee.randomness, epoch) };
      const height = Height(newest.height + 1n);
      for (let ahead = 0n; ahead < VIEWS_AHEAD_MAX; ahead++) {
        const view = View(current + ahead);
        const name = `${String(epoch)}/${String(view)}`;
        if (led.has(name) || leaderOf(electorate, view) !== leader) continue;
        led.add(name);
        for (const timestamp of [newest.timestamp + 1n, newest.timestamp + 2n]) {
          const header = { ...newest, height, epoch, viewNumber: view, timestamp, parent, proposer: leader };
          const vote = Vote.notarize(epoch, view, Header.hash(header));
          const signature = bls.sign(blsSecretKey, Vote.digest(vote, domain));
          const proposal = { epoch, view, header, parentView: newest.viewNumber, leader, signature };
          sendAll(encode({ type: "proposal", proposal, body: { kind: "none" } }));
        }
      }
      await sleep(systemClock, POLL_MS);
    }
  },
};

const TYPES = Array.from({ length: 256 }, (_, tag) => tag).filter((tag) => typeOf(Uint8Array.of(tag)) !== undefined);

export const randomBytes: Attack = {
  by: "member",
  run: async (target, signal) => {
    const { sendAll } = await join(target, signal);
    await steadily(500, signal, (number) => {
      const bytes = systemRandom.bytes(2 + Math.floor(2_000 * systemRandom.fraction()));
      bytes[0] = TYPES[number % TYPES.length] ?? 0;
      sendAll(bytes);
    });
  },
};
