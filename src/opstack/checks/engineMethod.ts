import * as z from "zod";

import { callFor, RpcRefusedError, RpcResultError, type Rpc } from "../../base/http/rpcClient.ts";
import type { CallOptions } from "../../base/http/rpcEndpoint.ts";

/** The errors with which a client refuses a version: no such method, invalid parameters, and unsupported fork. */
const WRONG_VERSION: ReadonlySet<number> = new Set([-32601, -32602, -38005]);
/** Ecotone's version. */
const OLDEST = 3;
/** For a client, or a proxy in front of it, that does not list its methods. */
const ASSUMED = [5, 4, OLDEST];
const VERSIONS_MAX = 8;

export interface EngineCall<T> {
  /** Any value that changes when a fork activates, because a client may still accept the previous version, and misread it. */
  readonly era: number;
  readonly params: (version: number) => readonly unknown[];
  readonly schema: z.ZodType<T>;
  /** Whether this result proves that the version is the right one. */
  readonly isProof: (result: T) => boolean;
}

/** A method of the Engine API, whose version is found by asking the execution client. */
export class EngineMethod {
  readonly #engine: Rpc;
  readonly #name: string;
  #proven: { readonly era: number; readonly version: number } | undefined;

  /** `name` has no version, as in `engine_newPayload`. */
  constructor(engine: Rpc, name: string) {
    this.#engine = engine;
    this.#name = name;
  }

  /** Tries the newest version first, because an older one would drop a fork's new fields and then reject the block's hash. */
  async call<T>({ era, params, schema, isProof }: EngineCall<T>, options: CallOptions): Promise<T> {
    const refusals = new Map<number, string>();
    const attempt = async (version: number): Promise<{ readonly result: T } | undefined> => {
      try {
        const result = await callFor(
          this.#engine,
          schema,
          `${this.#name}V${String(version)}`,
          params(version),
          options,
        );
        if (isProof(result)) this.#proven = { era, version };
        return { result };
      } catch (error) {
        if (!(error instanceof RpcRefusedError) || !WRONG_VERSION.has(error.code)) throw error;
        refusals.set(version, error.message);
        return undefined;
      }
    };
    const usual = this.#proven?.era === era ? await attempt(this.#proven.version) : undefined;
    if (usual !== undefined) return usual.result;
    for (const version of await this.#versions(options)) {
      const answer = refusals.has(version) ? undefined : await attempt(version);
      if (answer !== undefined) return answer.result;
    }
    throw new RpcResultError(this.#name, `the client refuses every version (${[...refusals.values()].join("; ")})`);
  }

  async #versions(options: CallOptions): Promise<readonly number[]> {
    const pattern = new RegExp(`^${this.#name}V(\\d{1,3})$`);
    const ours = ASSUMED.map((version) => `${this.#name}V${String(version)}`);
    try {
      const methods = await callFor(this.#engine, z.array(z.string()), "engine_exchangeCapabilities", [ours], options);
      const versions = methods.map((method) => Number(pattern.exec(method)?.[1])).filter((each) => each >= OLDEST);
      return versions.length === 0 ? ASSUMED : versions.sort((a, b) => b - a).slice(0, VERSIONS_MAX);
    } catch (error) {
      if (error instanceof RpcRefusedError || error instanceof RpcResultError) return ASSUMED;
      throw error;
    }
  }
}
