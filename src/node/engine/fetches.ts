import type { Hash } from "../../base/crypto/hash.ts";
import { holdersOf } from "../../protocol/consensus/holders.ts";
import type { FetchRequest } from "../../protocol/consensus/output.ts";
import { keyOf } from "../../protocol/consensus/resolver.ts";
import type { Answer, Question } from "../chain/question.ts";
import type { Mesh } from "../mesh/mesh.ts";
import { isPeerId, type PeerId } from "../network/transport.ts";
import type { Fetcher, Judged, Source } from "../sync/fetcher.ts";
import type { Driver } from "./driver.ts";
import type { Inbox } from "./inbox/inbox.ts";
import type { Members } from "./members.ts";

export interface FetchesPorts {
  readonly deltaMs: number;
  readonly members: Members;
  readonly driver: Driver;
  readonly inbox: Inbox;
  readonly mesh: Mesh;
  readonly fetcher: Fetcher;
}

/** FETCH-2: asks other members for the views, headers and payloads that consensus is missing. */
export class Fetches {
  readonly #ports: FetchesPorts;
  /** The fetches of views and headers that are in flight, keyed by `keyOf`. */
  readonly #searches = new Map<string, AbortController>();

  constructor(ports: FetchesPorts) {
    this.#ports = ports;
  }

  get underWay(): number {
    return this.#searches.size;
  }

  /** Starts fetching newly missing data, and cancels fetches that are no longer needed. */
  want(requests: readonly FetchRequest[]): void {
    const wanted = new Set(requests.map(({ want }) => keyOf(want)));
    for (const [key, search] of this.#searches) {
      if (wanted.has(key)) continue;
      search.abort();
      this.#searches.delete(key);
    }
    for (const { want, first } of requests) {
      const key = keyOf(want);
      if (this.#searches.has(key)) continue;
      const control = new AbortController();
      this.#searches.set(key, control);
      const question: Question =
        want.type === "view"
          ? { kind: "view", epoch: want.epoch, view: want.view }
          : { kind: "headers", block: want.block, count: Number(want.height - want.above) };
      this.#inquire(
        question,
        (answer, from) => this.#take(answer, from),
        control.signal,
        () => [first],
      );
    }
  }

  /** DA-7: asks the members that should have a payload for it, until `take` accepts one. */
  payload(block: Hash, take: (payload: Uint8Array) => boolean, signal: AbortSignal): void {
    const takePayload = (answer: Answer, from: PeerId): boolean => {
      const found = answer.kind === "payloads" ? answer.payloads.find((given) => given.block === block) : undefined;
      const isTaken = found !== undefined && take(found.payload);
      if (found !== undefined && !isTaken && !signal.aborted) {
        this.#ports.mesh.penalize(from, "invalid-message", "payload");
      }
      return isTaken;
    };
    const { proposer } = this.#ports.driver.state.blocks.get(block)?.header ?? { proposer: 0 };
    this.#inquire({ kind: "payloads", blocks: [block] }, takePayload, signal, () => {
      return [...holdersOf(this.#ports.driver.state, block), proposer];
    });
  }

  close(): void {
    for (const search of this.#searches.values()) search.abort();
  }

  /** Always returns false, because consensus itself cancels the fetch once it has the data. */
  #take(answer: Answer, from: PeerId): boolean {
    if (answer.kind === "view") this.#ports.inbox.takeView(from, answer);
    if (answer.kind === "headers") this.#ports.driver.feed({ type: "headers", from, headers: answer.headers });
    return false;
  }

  /** Queries members until `take` returns true. Processing a response is charged to the member that sent it. */
  #inquire(
    question: Question,
    take: (answer: Answer, from: PeerId) => boolean,
    signal: AbortSignal,
    firstSeats: () => readonly number[],
  ): void {
    const { deltaMs, members, driver, mesh, fetcher } = this.#ports;
    const judge = (answer: Answer, { name }: Source): Promise<Judged<true>> => {
      return new Promise((resolve) => {
        const isQueued =
          isPeerId(name) &&
          mesh.work(name, "block", 0, () => {
            let isTaken = false;
            try {
              isTaken = !signal.aborted && take(answer, name);
            } finally {
              resolve(isTaken ? { value: true } : "useless");
            }
          });
        if (!isQueued) resolve("useless");
      });
    };
    const first = (): string[] => firstSeats().flatMap((seat) => members.peers[seat] ?? []);
    fetcher.get({ question, judge, signal, first, patienceMs: deltaMs }).catch((error: unknown) => driver.fail(error));
  }
}
