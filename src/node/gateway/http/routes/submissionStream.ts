import type { WebSocket } from "@fastify/websocket";
import type { FastifyInstance } from "fastify";

import { DecodeError } from "../../../../base/codec/reader.ts";
import { addressGroup } from "../../../../base/http/addressGroup.ts";
import { Quota } from "../../../../base/http/quota.ts";
import type { Clock } from "../../../../base/runtime/clock.ts";
import type { Logger } from "../../../../base/runtime/logger.ts";
import { PerSecond } from "../../../../base/runtime/perSecond.ts";
import { TransitMap } from "../../../../base/runtime/transitMap.ts";
import type { GatewayQueries } from "../../../../protocol/api/gatewayQueries.ts";
import { decodeOffer, encodeReport, SUBMISSIONS_PATH } from "../../../../protocol/api/submissionStream.ts";
import { asProblem } from "../errors/failures.ts";
import { ProblemError, RETRY_AFTER_MS } from "../errors/problem.ts";
import type { ClientLimits } from "../limits/clientLimits.ts";
import { BatchWaiters, numbersOf, refuse, type StreamClient } from "./batchWaiters.ts";
import type { ApiMetrics } from "./metrics.ts";

/** STREAM-3: memory for unanswered batches. Each costs its length, and `TRANSACTION_BYTES` for each transaction. */
export const OFFERED_BYTES_PER_ADDRESS_MAX = 32 * 1024 * 1024;
export const OFFERED_BYTES_MAX = 128 * 1024 * 1024;
const TRANSACTION_BYTES = 512;
const BATCH_BYTES = 2_048;
/** A connection is closed if it sends more messages and pings in a second, or leaves more bytes unread. */
export const MESSAGES_PER_SECOND_MAX = 2_000;
export const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** RFC 6455: the message is not what its type promises. */
export const CLOSE_MALFORMED = 1007;

const FULL = new ProblemError("overloaded", "too many of your transactions are unanswered", {}, RETRY_AFTER_MS / 4);

interface Ports {
  readonly queries: GatewayQueries;
  readonly clock: Clock;
  readonly metrics: ApiMetrics;
  readonly logger: Logger;
}

/** Adds the WebSocket on which clients submit batches. See docs/spec/stream.md. */
export function addSubmissionStream(app: FastifyInstance, limits: ClientLimits, ports: Ports): void {
  const { queries, clock, metrics, logger } = ports;
  const { subscribers, lessees, options } = limits;
  const { batches } = queries;
  const waiters = batches && new BatchWaiters({ queries, batches, limits, clock, logger });
  const memory = new Quota(OFFERED_BYTES_MAX, OFFERED_BYTES_PER_ADDRESS_MAX, lessees.isPreferred);
  app.addHook("onClose", (_app, done) => {
    waiters?.close();
    done();
  });

  function serve(socket: WebSocket, address: string, into: BatchWaiters): void {
    const unanswered = new TransitMap<number, { stop: () => void }>();
    let received = 0;
    const messages = new PerSecond(clock);
    const isOpen = (): boolean => socket.readyState === socket.OPEN;
    const drop = (): void => socket.terminate();
    const client: StreamClient = {
      address,
      send: (report) => {
        if (report.kind === "problem") metrics.unproven(report.numbers.length);
        if (socket.bufferedAmount > UNREAD_BYTES_MAX) drop();
        else if (isOpen()) socket.send(encodeReport(report));
      },
    };
    let cancelSilence = clock.setTimer(options.requestTimeoutMs, drop);

    function receive(bytes: Buffer): void {
      const offer = decodeOffer(bytes);
      const count = offer.batch.envelopes.length;
      const cost = BATCH_BYTES + bytes.length + count * TRANSACTION_BYTES;
      metrics.offered(count);
      const release = memory.take(address, cost, drop);
      if (release === undefined) {
        refuse(client, numbersOf(offer), FULL);
        return;
      }
      const id = received++;
      const held = { stop: release };
      const done = (): void => {
        unanswered.delete(id);
        release();
      };
      const fail = (error: unknown): void => {
        done();
        refuse(client, numbersOf(offer), asProblem(error, logger));
      };
      unanswered.set(id, held);
      try {
        limits.takeTurn(address, bytes.length, () => {
          try {
            if (isOpen()) held.stop = into.take(client, offer, done);
          } catch (error) {
            fail(error);
          }
        });
      } catch (error) {
        fail(error);
      }
    }

    const isAllowed = (): boolean => {
      if (messages.add(1) > MESSAGES_PER_SECOND_MAX) drop();
      return isOpen();
    };
    socket.on("ping", isAllowed).on("pong", isAllowed);
    socket.on("message", (bytes, isBinary) => {
      if (!isAllowed()) return;
      cancelSilence();
      cancelSilence = clock.setTimer(options.requestTimeoutMs, drop);
      try {
        if (isBinary && Buffer.isBuffer(bytes)) receive(bytes);
        else socket.close(CLOSE_MALFORMED, "a batch must be a binary message");
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        socket.close(CLOSE_MALFORMED, `the batch is malformed: ${error.fault.code} at byte ${String(error.fault.at)}`);
      }
    });
    socket.on("close", () => {
      cancelSilence();
      for (const { stop } of [...unanswered.values()]) stop();
    });
    client.send({ kind: "ready" });
  }

  const notWebSocket = (): ProblemError => new ProblemError("malformed-request", "this route is a WebSocket");
  app.route({
    method: "GET",
    url: SUBMISSIONS_PATH,
    preValidation: (request, _reply, done) => {
      if (!request.ws) throw notWebSocket();
      if (waiters === undefined) throw new ProblemError("not-ready", "this node takes no batches");
      subscribers.assertRoom(addressGroup(request.ip));
      done();
    },
    handler: () => {
      throw notWebSocket();
    },
    wsHandler: (socket, request) => {
      const address = addressGroup(request.ip);
      const leave = subscribers.addSubmitter(address, request.socket, () => socket.terminate());
      if (leave !== undefined) socket.once("close", leave);
      if (leave === undefined || waiters === undefined) socket.terminate();
      else serve(socket, address, waiters);
    },
  });
}
