import * as z from "zod";

import { ZERO_HASH, type Hash } from "../../base/crypto/hash.ts";
import { callFor, type Rpc } from "../../base/http/rpcClient.ts";
import { EngineMethod } from "../checks/engineMethod.ts";
import { hash, parsePayload, type Payload } from "../payload.ts";

/** What a sidecar asks of its execution client to move blocks that op-node cannot take the usual way. */
export interface Engine {
  has(block: Hash, signal: AbortSignal): Promise<boolean>;
  /** Undefined if the client does not have the block. */
  payload(block: Hash, signal: AbortSignal): Promise<Payload | undefined>;
  /** Executes a block without making it the head. Rejects unless it is valid. */
  execute(payload: Payload, signal: AbortSignal): Promise<void>;
  /** Makes an executed block the head. op-node notices that only after a reset. */
  setHead(block: Hash, signal: AbortSignal): Promise<void>;
}

const TIMEOUT_MS = 8_000;
/** The fields that have the same name in a header and in a payload. */
const SHARED = [
  ...["parentHash", "stateRoot", "receiptsRoot", "logsBloom", "gasLimit", "gasUsed", "timestamp", "extraData"],
  ...["baseFeePerGas", "blobGasUsed", "excessBlobGas"],
];

const header = z.looseObject({ hash }).nullable();
const bodies = z.tuple([z.object({ transactions: z.array(z.string()) }).nullable()]);
const status = z.object({ status: z.string(), validationError: z.string().nullish() });
const envelope = z.object({ executionPayload: z.looseObject({}), parentBeaconBlockRoot: z.string() });

/** `rpc` is the authenticated port. op-geth and op-reth both serve these calls there. */
export function createEngine(rpc: Rpc): Engine {
  const call = <S extends z.ZodType>(schema: S, method: string, params: readonly unknown[], signal: AbortSignal) =>
    callFor(rpc, schema, method, params, { signal, timeoutMs: TIMEOUT_MS });
  const newPayload = new EngineMethod(rpc, "engine_newPayload");
  return {
    has: async (block, signal) => (await call(header, "eth_getBlockByHash", [block, false], signal)) !== null,
    payload: async (block, signal) => {
      const [found, [body]] = await Promise.all([
        call(header, "eth_getBlockByHash", [block, false], signal),
        call(bodies, "engine_getPayloadBodiesByHashV1", [[block]], signal),
      ]);
      return found === null || body === null ? undefined : payloadOf(found, body.transactions);
    },
    execute: async (payload, signal) => {
      const { executionPayload, parentBeaconBlockRoot } = envelope.parse(payload.envelope);
      const answer = await newPayload.call(
        {
          era: Object.keys(executionPayload).length,
          params: (version) => [executionPayload, [], parentBeaconBlockRoot, ...(version > 3 ? [[]] : [])],
          schema: status,
          isProof: (result) => result.status === "VALID",
        },
        { signal, timeoutMs: TIMEOUT_MS },
      );
      requireValid(answer, payload.hash);
    },
    setHead: async (block, signal) => {
      // A zero hash leaves the safe and the finalized block as they are.
      const params = [{ headBlockHash: block, safeBlockHash: ZERO_HASH, finalizedBlockHash: ZERO_HASH }, null];
      const answer = await call(z.object({ payloadStatus: status }), "engine_forkchoiceUpdatedV3", params, signal);
      requireValid(answer.payloadStatus, block);
    },
  };
}

function payloadOf(found: Readonly<Record<string, unknown>>, transactions: readonly string[]): Payload | undefined {
  const executionPayload = {
    ...Object.fromEntries(SHARED.map((name) => [name, found[name]])),
    feeRecipient: found["miner"],
    prevRandao: found["mixHash"],
    blockNumber: found["number"],
    blockHash: found["hash"],
    transactions,
    withdrawals: [],
    // Headers had this field before payloads did. Payloads gained it in the fork that gave headers a hash of requests.
    ...(typeof found["requestsHash"] === "string" && { withdrawalsRoot: found["withdrawalsRoot"] }),
  };
  const value = { parentBeaconBlockRoot: found["parentBeaconBlockRoot"], executionPayload };
  // The round trip drops the fields that the header lacks.
  return parsePayload(JSON.parse(JSON.stringify(value)));
}

function requireValid({ status: given, validationError }: z.output<typeof status>, block: Hash): void {
  if (given === "VALID") return;
  throw new Error(`the execution client returned ${given} for ${block}: ${validationError ?? "it gave no reason"}`);
}
