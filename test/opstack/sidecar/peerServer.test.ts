import { once } from "node:events";
import { connect } from "node:net";

import { expect, test } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { Notifier } from "../../../src/base/runtime/notifier.ts";
import { BLOCKS_AT_ONCE } from "../../../src/opstack/sidecar/peerAnswers.ts";
import { BLOCK_READERS_MAX, CONNECTIONS_MAX, createPeerServer } from "../../../src/opstack/sidecar/peerServer.ts";
import { ATTEST_PATH, BLOCKS_PATH } from "../../../src/opstack/sidecar/peers.ts";

const headers = { "content-type": "application/octet-stream" };
const request = { method: "POST", url: ATTEST_PATH, headers, payload: Buffer.from([2]) } as const;

test("returns a 64-byte signature, or the reason for a refusal", async () => {
  const signature = new Uint8Array(64).fill(7);
  const signs = await createPeerServer({
    attest: () => Promise.resolve({ kind: "signed", signature: { checker: 1, signature } }),
  });
  expect(new Uint8Array((await signs.inject(request)).rawPayload)).toEqual(signature);
  const refuses = await createPeerServer({
    attest: () => Promise.resolve({ kind: "refused", reason: "DERIVE-4: a forged deposit", isFinal: true }),
  });
  const answer = await refuses.inject(request);
  expect([answer.statusCode, answer.json()]).toEqual([409, { reason: "DERIVE-4: a forged deposit", isFinal: true }]);
});

test("rejects and rate-limits invalid requests", async () => {
  let asked = 0;
  const server = await createPeerServer({
    attest: () => {
      asked += 1;
      return Promise.resolve({ kind: "refused", reason: "the request is not a block entry", isFinal: true });
    },
  });
  expect((await server.inject({ ...request, headers: { "content-type": "application/json" } })).statusCode).toBe(415);
  expect((await server.inject("/")).statusCode).toBe(404);
  const answers = await Promise.all(Array.from({ length: 200 }, () => server.inject(request)));
  expect(answers.filter(({ statusCode }) => statusCode === 429).length).toBeGreaterThanOrEqual(100);
  expect(asked).toBeLessThanOrEqual(100);
});

test("idle connections cannot lock a checker out", async () => {
  const signature = new Uint8Array(64);
  const server = await createPeerServer({
    attest: () => Promise.resolve({ kind: "signed", signature: { checker: 1, signature } }),
  });
  const url = await server.listen({ host: "127.0.0.1", port: 0 });
  const strangers = Array.from({ length: CONNECTIONS_MAX + 1 }, () => connect(Number(new URL(url).port), "127.0.0.1"));
  await Promise.all(strangers.map((socket) => once(socket, "connect")));
  const answer = await fetch(new URL(ATTEST_PATH, url), { method: "POST", headers, body: Uint8Array.of(2) });
  expect(answer.status).toBe(200);
  for (const socket of strangers) socket.destroy();
  await server.close();
});

test("LEAVE-5: sends blocks to a few addresses at a time, and only as many as one response holds", async () => {
  const release = new Notifier();
  let open = 0;
  const server = await createPeerServer(
    { attest: () => Promise.reject(new Error("unused")) },
    {
      standing: () => Promise.reject(new Error("unused")),
      blocks: async () => {
        open += 1;
        await release.wait({});
        return Uint8Array.of(0, 0, 0, 0);
      },
    },
  );
  const ask = async (host: number, count = BLOCKS_AT_ONCE): Promise<number> => {
    const url = `${BLOCKS_PATH}/${ZERO_HASH}/${String(count)}`;
    return (await server.inject({ url, remoteAddress: `192.0.2.${String(host)}` })).statusCode;
  };
  const served = Array.from({ length: BLOCK_READERS_MAX }, (_, host) => ask(host));
  await expect.poll(() => open).toBe(BLOCK_READERS_MAX);
  expect([await ask(0), await ask(99), await ask(99, BLOCKS_AT_ONCE + 1)]).toEqual([429, 429, 400]);
  release.notify();
  expect(new Set(await Promise.all(served))).toEqual(new Set([200]));
});
