import { concat, encodeRlp, keccak256, toBeHex } from "ethers";
import { z } from "zod";

import type { Ask, Lie } from "./engine.ts";

/** The Engine API has a new version of these methods every few forks. */
const FORKCHOICE = /^engine_forkchoiceUpdatedV\d+$/;
const GET_PAYLOAD = /^engine_getPayloadV\d+$/;
const NEW_PAYLOAD = /^engine_newPayloadV\d+$/;

const attributes = z.looseObject({ timestamp: z.string(), transactions: z.array(z.string()) });
const built = z.looseObject({
  executionPayload: z.looseObject({ blockHash: z.string(), stateRoot: z.string() }),
  parentBeaconBlockRoot: z.string(),
});
const refusal = z.object({ validationError: z.string() });
const started = z.object({ payloadId: z.string() });
const offered = z.object({ blockHash: z.string(), parentHash: z.string() });

const valid = (hash: string) => ({ status: "VALID", latestValidHash: hash, validationError: null });

/** Adds a forged deposit to each block. */
export function forgesDeposit(accomplice: string, amount: bigint): Lie {
  return {
    hears: (method, params) => {
      const parsed = attributes.safeParse(params[1]);
      if (!FORKCHOICE.test(method) || !parsed.success) return params;
      const { timestamp, transactions } = parsed.data;
      const [source, value] = [keccak256(toBeHex(timestamp)), toBeHex(amount)];
      const fields = [source, accomplice, accomplice, value, value, toBeHex(100_000), "0x", "0x"];
      const deposit = concat(["0x7e", encodeRlp(fields)]);
      return [params[0], { ...parsed.data, transactions: [...transactions, deposit] }];
    },
  };
}

/** Builds blocks with a wrong state root, and reports them as valid. */
export function buildsWrongBlocks(): Lie {
  const own = new Set<string>();
  /** The last request to execute a block, which shows the version in use. */
  let example: { readonly method: string; readonly params: readonly unknown[] } | undefined;
  return {
    says: async (method, params, truth, ask) => {
      if (NEW_PAYLOAD.test(method)) {
        example = { method, params };
        const block = offered.safeParse(params[0]).data;
        return block !== undefined && own.has(block.blockHash) ? valid(block.blockHash) : truth;
      }
      if (!GET_PAYLOAD.test(method) || example === undefined) return truth;
      const { executionPayload: payload, ...rest } = built.parse(truth);
      const wrong = { ...payload, stateRoot: keccak256(payload.stateRoot) };
      // Given a block with a wrong hash, the execution client reports the correct one.
      const request = [wrong, [], rest.parentBeaconBlockRoot, ...example.params.slice(3)];
      const answer = refusal.parse(await ask(example.method, request));
      const hash = /got (?:0x)?([0-9a-f]{64})/.exec(answer.validationError)?.[1];
      if (hash === undefined)
        throw new Error(`the execution client did not report the hash: ${answer.validationError}`);
      own.add(`0x${hash}`);
      return { ...rest, executionPayload: { ...wrong, blockHash: `0x${hash}` } };
    },
  };
}

/** Reports every block from other sequencers as invalid. */
export function refusesBlocks(): Lie {
  const own = new Set<string>();
  return {
    says: (method, params, truth) => {
      if (GET_PAYLOAD.test(method)) own.add(built.parse(truth).executionPayload.blockHash);
      const block = NEW_PAYLOAD.test(method) ? offered.safeParse(params[0]).data : undefined;
      if (block === undefined || own.has(block.blockHash)) return Promise.resolve(truth);
      const status = { status: "INVALID", latestValidHash: block.parentHash, validationError: "a bug of this client" };
      return Promise.resolve(status);
    },
  };
}

/** How long an execution client has to fill a block that is fetched early. */
const FILL_MS = 100;

/** Offers each block to the sidecar as soon as it can be built, like an op-node with a fast clock. */
export function hurries(sidecarUrl: string): Lie {
  /** The version that op-node uses. */
  let getPayload: string | undefined;
  const offer = async (method: string, payloadId: string, ask: Ask): Promise<void> => {
    await new Promise((resolve) => setTimeout(resolve, FILL_MS));
    const params = [await ask(method, [payloadId])];
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "conductor_commitUnsafePayload", params });
    await fetch(sidecarUrl, { method: "POST", headers: { "content-type": "application/json" }, body });
  };
  return {
    says: (method, _params, truth, ask) => {
      if (GET_PAYLOAD.test(method)) getPayload = method;
      const payloadId = FORKCHOICE.test(method) ? started.safeParse(truth).data?.payloadId : undefined;
      if (payloadId !== undefined && getPayload !== undefined) offer(getPayload, payloadId, ask).catch(() => undefined);
      return Promise.resolve(truth);
    },
  };
}
