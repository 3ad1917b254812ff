import * as z from "zod";

import { HASH_BYTES } from "../../base/crypto/hash.ts";
import { openMultiproof } from "../../base/crypto/merkleMultiproof.ts";
import { urlBelow } from "../../base/http/httpAddress.ts";
import { TransitMap } from "../../base/runtime/transitMap.ts";
import * as Stream from "../../protocol/api/submissionStream.ts";
import * as Views from "../../protocol/api/views.ts";
import type { Batch } from "../../protocol/Batch.ts";
import type { Confirmation, ConfirmedBlock } from "../../protocol/lightclient/confirmation.ts";
import { verifyPresence } from "../../protocol/lightclient/proofs.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import { ProblemError } from "../errors.ts";
import type { Trust } from "../trust/trust.ts";

/** The part of `WebSocket` that a stream of batches uses. */
export interface BatchSocket {
  binaryType: string;
  addEventListener(type: "message", listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(type: "close" | "error", listener: () => void): void;
  send(bytes: Uint8Array<ArrayBuffer>): void;
  close(): void;
}

/** A transaction as it was sent. Its hash is at `position` of the packed `leaves`. */
export interface Sealed {
  readonly batch: Batch;
  readonly leaves: Uint8Array;
  readonly position: number;
  readonly envelope: Uint8Array;
}

export interface ConnectionPorts<T> {
  readonly endpoint: string;
  readonly open: (url: string) => BatchSocket;
  readonly trust: Trust;
  readonly answerBytesMax: number;
  onReady(): void;
  onConfirmed(confirmed: readonly (readonly [T, Confirmation])[]): void;
  onProblem(items: readonly T[], problem: ProblemError): void;
  /** The connection broke, or the endpoint sent something that is malformed or unproven. */
  onFailure(): void;
}

/** How many reports may wait for their verification. */
const UNVERIFIED_MAX = 1_024;

/** One WebSocket to one endpoint. STREAM-2: it passes on only the confirmations that it has verified. */
export class Connection<T extends { readonly sealed: Sealed }> {
  /** What has no answer yet, by number and oldest first. */
  readonly unanswered = new TransitMap<number, T>();
  readonly endpoint: string;
  isReady = false;
  readonly #ports: ConnectionPorts<T>;
  readonly #socket: BatchSocket;
  #next = 0;
  #unverified = 0;
  #isClosed = false;

  constructor(ports: ConnectionPorts<T>) {
    this.#ports = ports;
    this.endpoint = ports.endpoint;
    this.#socket = ports.open(urlBelow(ports.endpoint, Stream.SUBMISSIONS_PATH).replace(/^http/, "ws"));
    this.#socket.binaryType = "arraybuffer";
    const fail = (): void => {
      if (!this.#isClosed) ports.onFailure();
    };
    this.#socket.addEventListener("message", ({ data }) => void this.#receive(data).catch(fail));
    this.#socket.addEventListener("close", fail);
    this.#socket.addEventListener("error", fail);
  }

  send(batch: Batch, items: readonly T[]): void {
    const first = this.#next;
    this.#next = Stream.numberAt(first, items.length);
    for (const [position, item] of items.entries()) this.unanswered.set(Stream.numberAt(first, position), item);
    const bytes = Stream.encodeOffer({ first, batch });
    const { buffer, byteOffset, length } = bytes;
    this.#socket.send(buffer instanceof ArrayBuffer ? new Uint8Array(buffer, byteOffset, length) : bytes.slice());
  }

  /** Returns what had no answer. */
  close(): T[] {
    const items = [...this.unanswered.values()];
    this.#isClosed = true;
    this.unanswered.clear();
    this.#socket.close();
    return items;
  }

  async #receive(data: unknown): Promise<void> {
    if (this.#isClosed) return;
    const { trust, endpoint, answerBytesMax } = this.#ports;
    if (!(data instanceof ArrayBuffer) || data.byteLength > answerBytesMax) throw new Error("not a report");
    const report = Stream.decodeReport(new Uint8Array(data));
    if (report.kind === "ready") {
      this.isReady = true;
      this.#ports.onReady();
    } else if (report.kind === "problem") {
      const problem = z.parse(Views.problem, JSON.parse(report.problem));
      const askedMs = Number(problem.values["retryAfterMs"]);
      const error = new ProblemError(endpoint, problem, problem.values, askedMs > 0 ? askedMs : undefined);
      this.#ports.onProblem(
        report.numbers.flatMap((number) => this.#take(number) ?? []),
        error,
      );
    } else {
      if (++this.#unverified > UNVERIFIED_MAX) throw new Error("too many reports");
      await trust.block(report.block, endpoint);
      this.#unverified -= 1;
      for (const included of report.included) this.#confirm(report.block, included);
    }
  }

  #take(number: number): T | undefined {
    const item = this.unanswered.get(number);
    this.unanswered.delete(number);
    return item;
  }

  /** The leaves come from what this client sent, never from the endpoint. */
  #confirm(block: ConfirmedBlock, { presence, places, multiproof }: Stream.Included): void {
    const { namespace, txCount, txRoot } = presence.entry;
    const leaves = new Uint8Array(HASH_BYTES * places.length);
    const indexes: number[] = [];
    if (new Set(places.map(({ number }) => number)).size < places.length) throw new Error("answered twice");
    const found = places.map(({ number, index }) => {
      const item = this.#itemIn(namespace, number);
      const isRepeated = index === indexes.at(-1);
      if (!isRepeated) indexes.push(index);
      const at = indexes.length - 1;
      const { leaves: own, position } = item.sealed;
      for (let i = 0; i < HASH_BYTES; i++) {
        const byte = own[HASH_BYTES * position + i] ?? 0;
        if (isRepeated && leaves[HASH_BYTES * at + i] !== byte) throw new Error("two transactions in one place");
        leaves[HASH_BYTES * at + i] = byte;
      }
      return { item, number, index, at };
    });
    const opened = openMultiproof(
      Number(txCount),
      indexes,
      leaves.subarray(0, HASH_BYTES * indexes.length),
      multiproof,
    );
    if (opened?.root !== txRoot || !verifyPresence(block.header, namespace, presence)) throw new Error("not included");
    const { header, finalized, history } = block;
    const confirmed = found.map(({ item, number, index, at }): [T, Confirmation] => {
      this.unanswered.delete(number);
      const transaction = { index: BigInt(index), path: opened.pathAt(at) };
      const confirmation = { header, finalized, namespace: presence, transaction, envelope: item.sealed.envelope };
      return [item, history === undefined ? confirmation : { ...confirmation, history }];
    });
    this.#ports.onConfirmed(confirmed);
  }

  #itemIn(namespace: NamespaceId, number: number): T {
    const item = this.unanswered.get(number);
    if (item?.sealed.batch.namespace !== namespace) throw new Error("not one of our transactions");
    return item;
  }
}
