/** Floods on the stream of batches (docs/spec/stream.md). They write the format themselves, as a stranger would. */
import { randomBytes } from "node:crypto";

import { WebSocket } from "ws";

import { systemClock } from "../../../src/base/runtime/clock.ts";
import { LEASED_NAMESPACE, steadily, strangersAddress, type Attack } from "./attack.ts";

const CONNECTIONS = 32;
const UNSENT_BYTES_MAX = 1_000_000;
const BATCH = 200;
const DATA_BYTES = 100;
/** The first lease on a new network, which the honest users own. */
const LEASE = 1n;
const ignore = (): void => undefined;

/** Keeps a connection for each of its addresses, and replaces those that the gateway closes. It poses as a local proxy. */
function flood(perSecond: number, messageOf: (number: number) => Buffer): Attack {
  return {
    by: "stranger",
    onGateway: "flood",
    run: async ({ gateway }, signal) => {
      const sockets = new Map<number, WebSocket>();
      await steadily(perSecond, signal, (number) => {
        const slot = number % CONNECTIONS;
        const socket = sockets.get(slot);
        if (socket === undefined || socket.readyState === WebSocket.CLOSED) {
          const headers = { "x-forwarded-for": strangersAddress(slot) };
          const url = `${gateway.replace(/^http/, "ws")}/v1/submissions`;
          sockets.set(slot, new WebSocket(url, { headers }).on("error", ignore));
        } else if (socket.readyState === WebSocket.OPEN && socket.bufferedAmount < UNSENT_BYTES_MAX) {
          socket.send(messageOf(number));
        }
      });
      for (const socket of sockets.values()) socket.terminate();
    },
  };
}

/** An offer of random envelopes that all start with `prefix`. */
function offer(number: number, namespace: bigint, prefix: Buffer): Buffer {
  const envelopeBytes = prefix.length + DATA_BYTES;
  const message = randomBytes(16 + BATCH * (4 + envelopeBytes) + 1);
  let at = message.writeUInt32BE((number * BATCH) % 2 ** 32, 0);
  at = message.writeBigUInt64BE(namespace, at);
  at = message.writeUInt32BE(BATCH, at);
  for (let index = 0; index < BATCH; index++, at += envelopeBytes) {
    at = message.writeUInt32BE(envelopeBytes, at);
    prefix.copy(message, at);
  }
  // There is no signature for the batch.
  message.writeUInt8(0, at);
  return message;
}

/** Valid transactions without a lease, at about ten times the free lane's rate. */
export const streamBatches = flood(200, (number) => offer(number, 1_000_000n, Buffer.of(0)));

/** Transactions that name somebody else's lease. Only checking a signature shows that they are forged. */
export const streamForged = flood(200, (number) => {
  const prefix = Buffer.alloc(17, 1);
  prefix.writeBigUInt64BE(LEASE, 1);
  prefix.writeBigUInt64BE(BigInt(Math.floor(systemClock.wallMs()) + 30_000), 9);
  return offer(number, LEASED_NAMESPACE, prefix);
});

export const streamGarbage = flood(500, () => randomBytes(1_000));
