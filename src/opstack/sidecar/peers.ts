import * as z from "zod";

import { ED25519_SIGNATURE_BYTES } from "../../base/crypto/ed25519.ts";
import { verifyEd25519Native } from "../../base/crypto/ed25519Native.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { displayUrl, urlBelow } from "../../base/http/httpAddress.ts";
import { NoResponseError, sendRequest, type HttpResponse } from "../../base/http/request.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import { hashOf } from "../blockHash.ts";
import * as Entry from "../chain/entry.ts";
import { keyOf, type Settings } from "../chain/settings.ts";
import { unpack, type Payload } from "../payload.ts";
import { PATIENCE_MS } from "./judge.ts";
import { BLOCKS_BYTES_MAX, decodeBodies, standing, type Standing } from "./peerAnswers.ts";

export const ATTEST_PATH = "/attest";
export const STANDING_PATH = "/standing";
export const BLOCKS_PATH = "/blocks";
const STANDING_TIMEOUT_MS = 1_000;
const BLOCKS_TIMEOUT_MS = 20_000;
const NOT_FOUND = 404;
const ANSWER_BYTES_MAX = 4_096;
const REASON_LENGTH_MAX = 300;
const RETRY_MS = 100;

/** This text appears in the log and in the status, so it is short and printable. */
const reason = z.string().transform((text) => text.replace(/[^ -~]/g, " ").slice(0, REASON_LENGTH_MAX));
export const refusal = z.object({ reason, isFinal: z.boolean() });

/** Another checker of the chain. */
export interface Peer {
  /** The checker's name in the settings. */
  readonly name: string;
  readonly url: string;
}

export interface PeersPorts {
  readonly peers: readonly Peer[];
  readonly clock: Clock;
  readonly fetch: typeof fetch;
  /** Called if a checker does not sign. `isBroken` means that this is not the checker's own decision. */
  readonly refused: (checker: string, reason: string, isBroken: boolean) => void;
}

/** Asks the other checkers for signatures, for where they stand, and for blocks. */
export class Peers {
  readonly #ports: PeersPorts;

  constructor(ports: PeersPorts) {
    this.#ports = ports;
  }

  /**
   * Requests signatures from all other checkers, and resolves to the first `count` valid ones. Resolves to undefined when the
   * signal aborts, or if too many checkers refuse.
   */
  collect(
    place: Entry.Place,
    settings: Settings,
    entry: Entry.BlockEntry,
    count: number,
    signal: AbortSignal,
  ): Promise<readonly Entry.CheckerSignature[] | undefined> {
    if (count === 0) return Promise.resolve([]);
    const own = entry.signatures[0]?.checker ?? 0;
    const asked = settings.checkers.flatMap(({ name }, checker) => {
      const peer = checker === own ? undefined : this.#ports.peers.find((one) => one.name === name);
      return peer === undefined ? [] : [{ peer, checker }];
    });
    if (asked.length < count) {
      for (const [checker, { name }] of settings.checkers.entries()) {
        const isKnown = checker === own || asked.some((one) => one.checker === checker);
        if (!isKnown) this.#ports.refused(name, "it has no URL in the setting `peers`", true);
      }
    }
    const request = Entry.encode(entry);
    const message = Entry.blockMessage(place, entry, own);
    const control = new AbortController();
    const all = AbortSignal.any([signal, control.signal]);
    return new Promise((resolve) => {
      const found: Entry.CheckerSignature[] = [];
      let left = asked.length;
      const end = (result: readonly Entry.CheckerSignature[] | undefined): void => {
        control.abort();
        resolve(result);
      };
      if (left < count) end(undefined);
      for (const { peer, checker } of asked) {
        const member = settings.checkers[checker];
        void this.#ask(peer, request, all).then((signature) => {
          left -= 1;
          // This must be the same library that readers use (CHAIN-1), because libraries can disagree about unusual signatures.
          const isValid = (key: Uint8Array): boolean =>
            signature !== undefined && verifyEd25519Native(key, message, signature);
          if (signature !== undefined && member !== undefined && isValid(keyOf(member))) {
            found.push({ checker, signature });
          } else if (signature !== undefined) {
            this.#ports.refused(peer.name, "its signature does not match its key in the settings", true);
          }
          if (found.length === count) end(found);
          else if (found.length + left < count) end(undefined);
        });
      }
    });
  }

  /** Undefined if the checker does not answer. Null if it has no URL here, or its version does not know the question. */
  async standingOf(name: string, signal: AbortSignal): Promise<Standing | null | undefined> {
    const peer = this.#ports.peers.find((one) => one.name === name);
    if (peer === undefined) return null;
    const limits = { timeoutMs: STANDING_TIMEOUT_MS, responseBytesMax: ANSWER_BYTES_MAX };
    const response = await this.#get(peer, STANDING_PATH, limits, signal).catch(() => undefined);
    return response?.status === NOT_FOUND ? null : standing.safeParse(response?.json()).data;
  }

  /**
   * LEAVE-5: between one and `count` blocks, from `newest` backwards. Each has the hash that its child names, so the peer that
   * sends them need not be trusted. Rejects if no peer has them.
   */
  async blocks(newest: Hash, count: number, signal: AbortSignal): Promise<readonly Payload[]> {
    const { peers } = this.#ports;
    const limits = { timeoutMs: BLOCKS_TIMEOUT_MS, responseBytesMax: BLOCKS_BYTES_MAX };
    const failures: string[] = [];
    for (const peer of peers) {
      try {
        const response = await this.#get(peer, `${BLOCKS_PATH}/${newest}/${String(count)}`, limits, signal);
        if (!response.isOk) throw new Error(`it returned HTTP ${String(response.status)}`);
        return verified(decodeBodies(response.bytes).slice(0, count), newest);
      } catch (error) {
        signal.throwIfAborted();
        failures.push(`${peer.name}: ${messageOf(error).slice(0, REASON_LENGTH_MAX)}`);
      }
    }
    const why = peers.length === 0 ? "the setting `peers` is empty" : failures.join("; ");
    throw new Error(`op-node has to wait for L1, because no peer has sent block ${newest} (${why})`);
  }

  #get(
    { url }: Peer,
    path: string,
    limits: { readonly timeoutMs: number; readonly responseBytesMax: number },
    signal: AbortSignal,
  ): Promise<HttpResponse> {
    const { clock, fetch } = this.#ports;
    return sendRequest({ url: urlBelow(url, path), ...limits, signal, clock, fetch, redirect: "manual" });
  }

  /** Resolves to undefined if the refusal is final, or when the signal aborts. */
  async #ask(peer: Peer, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const { clock, refused } = this.#ports;
    while (!isAborted(signal)) {
      try {
        const answer = await this.#request(peer, request, signal);
        if (answer instanceof Uint8Array) return answer;
        refused(peer.name, answer.reason, false);
        if (answer.isFinal) return undefined;
      } catch (error) {
        const why = error instanceof NoResponseError && error.kind === "timeout" ? "no response" : messageOf(error);
        if (!isAborted(signal)) refused(peer.name, `${displayUrl(peer.url)}: ${why.slice(0, REASON_LENGTH_MAX)}`, true);
      }
      await sleep(clock, RETRY_MS, signal);
    }
    return undefined;
  }

  async #request(
    { url }: Peer,
    request: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array | z.output<typeof refusal>> {
    const { clock, fetch } = this.#ports;
    const response = await sendRequest({
      url: urlBelow(url, ATTEST_PATH),
      headers: { "content-type": "application/octet-stream" },
      body: new Uint8Array(request),
      // The checker itself waits at most half of this time for its own nodes.
      timeoutMs: 2 * PATIENCE_MS,
      responseBytesMax: ANSWER_BYTES_MAX,
      signal,
      clock,
      fetch,
      // Another checker must not be able to direct this request to a private address.
      redirect: "manual",
    });
    if (response.isOk && response.bytes.length === ED25519_SIGNATURE_BYTES) return response.bytes;
    const { data } = refusal.safeParse(response.json());
    // The response may come from something else, such as a proxy.
    if (data === undefined) throw new Error(`unexpected response with status ${String(response.status)}`);
    return data;
  }
}

function verified(bodies: readonly Uint8Array[], newest: Hash): readonly Payload[] {
  if (bodies.length === 0) throw new Error("it does not have the block");
  let next = newest;
  return bodies.map((body) => {
    const payload = unpack(body);
    if (payload?.hash !== next || hashOf(payload) !== next) throw new Error(`its data does not have the hash ${next}`);
    next = payload.parent;
    return payload;
  });
}
