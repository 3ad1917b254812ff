import * as z from "zod";

import { callFor, type Rpc } from "../../base/http/rpcClient.ts";
import { GRACE_MS, type Problems } from "../../base/program/problems.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { BlockId } from "../chain/entry.ts";
import { hash } from "../payload.ts";
import { CallError, SERVER_ERROR } from "../rpcServer.ts";
import { readSidecarStatus } from "../statusDocument.ts";

export interface ConfirmedBlockPorts {
  readonly geth: Rpc;
  readonly sidecarUrl: string;
  readonly fetch: typeof globalThis.fetch;
  readonly clock: Clock;
  readonly problems: Problems;
}

/** Minimum interval between requests to the sidecar. */
const AGE_MAX_MS = 200;
/** How long the last known block is used while the sidecar does not respond, or the client is behind. */
const STALE_MS = 30_000;
const TIMEOUT_MS = 2_000;
const SIDECAR = "the sidecar (sidecarUrl)";
const GETH = "the execution client (gethUrl)";

const statusSchema = z.looseObject({
  status: z.string().default(""),
  head: z
    .object({
      number: z
        .string()
        .regex(/^\d{1,20}$/)
        .transform(BigInt),
      hash,
    })
    .optional(),
});
const blockSchema = z.looseObject({ hash }).nullable();

/** The newest confirmed block that this execution client has. */
export class ConfirmedBlock {
  readonly #ports: ConfirmedBlockPorts;
  #known: { readonly block: BlockId; readonly atMs: number } | undefined;
  #askedMs = -Infinity;
  #pending: Promise<void> | undefined;

  constructor(ports: ConfirmedBlockPorts) {
    this.#ports = ports;
  }

  /** Throws `CallError` if it is not known. */
  async get(): Promise<BlockId> {
    const block = await this.#current();
    if (block === undefined) throw new CallError(SERVER_ERROR, "the confirmed block is currently unknown");
    return block;
  }

  /** Names the services that are failing. It asks them first, because there may have been no user for a while. */
  async failing(): Promise<readonly string[]> {
    const block = await this.#current();
    const parts = [SIDECAR, GETH].filter((part) => this.#ports.problems.has(part));
    // Otherwise, the client lacks the block, and its grace period has not ended yet.
    return parts.length > 0 || block !== undefined ? parts : [GETH];
  }

  async #current(): Promise<BlockId | undefined> {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#pending === undefined && nowMs - this.#askedMs > AGE_MAX_MS) {
      this.#askedMs = nowMs;
      this.#pending = this.#ask().finally(() => (this.#pending = undefined));
    }
    await this.#pending;
    return this.#known !== undefined && nowMs - this.#known.atMs < STALE_MS ? this.#known.block : undefined;
  }

  /** Never rejects. After a failure, the previous block is used. */
  async #ask(): Promise<void> {
    const { geth, clock, problems } = this.#ports;
    const head = await problems.track(SIDECAR, this.#sidecarHead()).catch(() => undefined);
    if (head === undefined) return;
    try {
      const params = [`0x${head.number.toString(16)}`, false];
      const own = await callFor(geth, blockSchema, "eth_getBlockByNumber", params, { timeoutMs: TIMEOUT_MS });
      if (own?.hash !== head.hash) {
        // The client gets each block a moment after the sidecar.
        problems.failed(GETH, `it does not have the confirmed block ${String(head.number)}`, GRACE_MS);
        return;
      }
      problems.worked(GETH);
      this.#known = { block: head, atMs: clock.monotonicMs() };
    } catch (error) {
      problems.failed(GETH, error);
    }
  }

  async #sidecarHead(): Promise<BlockId> {
    const { sidecarUrl: url, fetch } = this.#ports;
    const { head, status } = await readSidecarStatus({ url, fetch, timeoutMs: TIMEOUT_MS }, statusSchema);
    if (head === undefined) throw new Error(`it does not know the confirmed block yet. ${status}`);
    return head;
  }
}
