import type { Duplex } from "node:stream";

import { structured } from "../../base/codec/structured.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { FrameError, readFrames, writeFrame } from "../../base/runtime/frames.ts";
import { TransitMap } from "../../base/runtime/transitMap.ts";
import type { SubmitOutcome } from "../../protocol/api/submission.ts";
import { OFFER_BYTES_MAX } from "../../protocol/api/submissionStream.ts";
import * as Batch from "../../protocol/Batch.ts";
import { LIMITS_MAX } from "../../protocol/ClusterConfig.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { CommitteeId, Height } from "../../protocol/scalars.ts";
import type { Entry } from "../../protocol/sealing/Roster.ts";
import type { Transaction } from "../../protocol/Transaction.ts";
import type { RecordProof } from "../../protocol/upgrades/recordProof.ts";
import type { FinalBlock } from "../chain/records.ts";
import { decodeRequest, encodeRequest, REQUEST_OVERHEAD_BYTES, type ChannelRequest } from "./channelRequest.ts";
import type { GatewayHost, GatewaySettings, NodeUpdate, Reports } from "./link.ts";

/**
 * The channel between a node and its gateway. Only the gateway sends requests, so the number of requests in flight
 * bounds the data queued in both directions. The gateway enforces the limits below, and the node closes the channel if
 * they are exceeded.
 */

/** The fixed overhead charged for each submission, on top of its size. */
const SUBMISSION_BYTES = 1_024;
/** The maximum total size of submissions in flight, which has room for the largest one. Further submissions are rejected. */
export const CREDIT_BYTES = LIMITS_MAX.transactionBytesMax + SUBMISSION_BYTES;
/** The maximum number of payloads and records that the node fetches concurrently. */
export const RESTORED_MAX = 16;
/** The maximum number of requests in flight, excluding submissions. */
export const REQUESTS_MAX = 2 * RESTORED_MAX;
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;
const RETRY_AFTER_MS = 1_000;

/** The node failed to handle a request. */
export class NodeFault extends Error {
  override readonly name = "NodeFault";
}

const ANSWERED = 0;
const FAILED = 1;

/** An update leaves out its reports if they are those of the last one. */
type SentUpdate = Omit<NodeUpdate, keyof Reports> & { readonly reports: Reports | undefined };

interface PendingRequest {
  readonly answered: (value: Uint8Array) => void;
  readonly failed: (error: Error) => void;
}

/** The gateway's end of the channel. */
export class NodeChannel implements GatewayHost {
  readonly #stream: Duplex;
  readonly #inFlight = new TransitMap<number, PendingRequest>();
  #number = 0;
  #submittedBytes = 0;
  #restoring = 0;
  #reports: Reports | undefined;

  constructor(stream: Duplex) {
    this.#stream = stream;
    readFrames(stream, ANSWER_BYTES_MAX, (bytes) => {
      const frame = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      const number = frame.readUInt32BE();
      const asked = this.#inFlight.get(number);
      this.#inFlight.delete(number);
      const value = frame.subarray(5);
      if (frame[4] === ANSWERED) asked?.answered(value);
      else asked?.failed(new NodeFault(structured<string>().decode(value)));
    });
  }

  #ask<T>(request: ChannelRequest): Promise<T> {
    const number = this.#number;
    this.#number = (number + 1) % 2 ** 32;
    return new Promise((resolve, reject) => {
      const answered = (value: Uint8Array): void => {
        resolve(structured<T>().decode(value));
      };
      this.#inFlight.set(number, { answered, failed: reject });
      writeFrame(this.#stream, encodeRequest({ number, request }));
    });
  }

  settings(): Promise<GatewaySettings> {
    return this.#ask({ type: "settings" });
  }

  listening(url: string): Promise<void> {
    return this.#ask({ type: "listening", url });
  }

  notListening(reason: string): Promise<void> {
    return this.#ask({ type: "not-listening", reason });
  }

  failed(reason: string, isDamage: boolean): Promise<void> {
    return this.#ask({ type: "failed", reason, isDamage });
  }

  async poll(from: Height, evidence: number): Promise<NodeUpdate> {
    const { reports = this.#reports, ...update } = await this.#ask<SentUpdate>({ type: "poll", from, evidence });
    this.#reports = expectPresent(reports, "the reports of the first update");
    return { ...update, ...this.#reports };
  }

  committee(id: CommitteeId): Promise<Committee | undefined> {
    return this.#ask({ type: "committee", id });
  }

  metrics(): Promise<string> {
    return this.#ask({ type: "metrics" });
  }

  async submit(transaction: Transaction, sender: string): Promise<SubmitOutcome> {
    const bytes = creditOf(transaction);
    if (this.#submittedBytes + bytes > CREDIT_BYTES) return { kind: "overloaded", retryAfterMs: RETRY_AFTER_MS };
    this.#submittedBytes += bytes;
    try {
      return await this.#ask({ type: "submit", transaction, sender });
    } finally {
      this.#submittedBytes -= bytes;
    }
  }

  async submitBatch(batch: Batch.Batch, sender: string): Promise<readonly SubmitOutcome[]> {
    const bytes = creditOfBatch(batch);
    if (this.#submittedBytes + bytes > CREDIT_BYTES) {
      return batch.envelopes.map(() => ({ kind: "overloaded", retryAfterMs: RETRY_AFTER_MS }));
    }
    this.#submittedBytes += bytes;
    try {
      return await this.#ask({ type: "batch", batch, sender });
    } finally {
      this.#submittedBytes -= bytes;
    }
  }

  restorePayload(height: Height): Promise<FinalBlock | undefined> {
    return this.#askIfRoom({ type: "restore-payload", height });
  }

  recordProof(height: Height): Promise<RecordProof | undefined> {
    return this.#askIfRoom({ type: "record-proof", height });
  }

  sealingKeys(id: CommitteeId): Promise<readonly Entry[] | undefined> {
    return this.#askIfRoom({ type: "sealing-keys", id });
  }

  /** Users cause these requests, so they must not use up the room for the others. */
  async #askIfRoom<T>(request: ChannelRequest): Promise<T | undefined> {
    if (this.#restoring >= RESTORED_MAX) return undefined;
    this.#restoring += 1;
    try {
      return await this.#ask(request);
    } finally {
      this.#restoring -= 1;
    }
  }
}

function creditOf({ envelope }: Transaction): number {
  return envelope.length + SUBMISSION_BYTES;
}

function creditOfBatch(batch: Batch.Batch): number {
  return Batch.encodedLength(batch) + SUBMISSION_BYTES;
}

/** The node's end of the channel. It serves requests until the stream closes or the gateway exceeds a limit. */
export function serveGateway(stream: Duplex, transactionBytesMax: number, host: GatewayHost): void {
  let submittedBytes = 0;
  let requests = 0;
  const poll = sparingPoll(host);
  readFrames(stream, Math.max(transactionBytesMax, OFFER_BYTES_MAX) + REQUEST_OVERHEAD_BYTES, (bytes) => {
    const { number, request } = decodeRequest(bytes, transactionBytesMax);
    const credit =
      request.type === "submit"
        ? creditOf(request.transaction)
        : request.type === "batch"
          ? creditOfBatch(request.batch)
          : 0;
    submittedBytes += credit;
    requests += credit === 0 ? 1 : 0;
    if (submittedBytes > CREDIT_BYTES || requests > REQUESTS_MAX) throw new FrameError("too many requests in flight");
    const send = (outcome: number, value: unknown): void => {
      submittedBytes -= credit;
      requests -= credit === 0 ? 1 : 0;
      const head = Buffer.alloc(5);
      head.writeUInt32BE(number);
      head[4] = outcome;
      if (!stream.destroyed) writeFrame(stream, Buffer.concat([head, structured().encode(value)]));
    };
    answer(host, poll, request).then(
      (value) => {
        send(ANSWERED, value);
      },
      (error: unknown) => {
        send(FAILED, String(error));
      },
    );
  });
}

type SparingPoll = (from: Height, evidence: number) => Promise<SentUpdate>;

function sparingPoll(host: GatewayHost): SparingPoll {
  let sent: Reports | undefined;
  return async (from, evidence) => {
    const { health, resume, upgrades, versions, ...update } = await host.poll(from, evidence);
    const isSame =
      sent?.health === health && sent.resume === resume && sent.upgrades === upgrades && sent.versions === versions;
    sent = { health, resume, upgrades, versions };
    return { ...update, reports: isSame ? undefined : sent };
  };
}

function answer(host: GatewayHost, poll: SparingPoll, request: ChannelRequest): Promise<unknown> {
  switch (request.type) {
    case "settings":
      return host.settings();
    case "listening":
      return host.listening(request.url);
    case "not-listening":
      return host.notListening(request.reason);
    case "failed":
      return host.failed(request.reason, request.isDamage);
    case "poll":
      return poll(request.from, request.evidence);
    case "submit":
      return host.submit(request.transaction, request.sender);
    case "batch":
      return host.submitBatch(request.batch, request.sender);
    case "committee":
      return host.committee(request.id);
    case "sealing-keys":
      return host.sealingKeys(request.id);
    case "restore-payload":
      return host.restorePayload(request.height);
    case "record-proof":
      return host.recordProof(request.height);
    case "metrics":
      return host.metrics();
  }
}
