import * as z from "zod";

import { RpcRefusedError, RpcResultError, type Rpc } from "../../base/http/rpcClient.ts";
import { isDeposit } from "../checks/derivation.ts";
import { EngineMethod } from "../checks/engineMethod.ts";
import type { Payload } from "../payload.ts";
import { INVALID_PARAMS } from "../rpcServer.ts";
import {
  BUILD_TIMEOUT_MS,
  INVALID_ATTRIBUTES,
  startedSchema,
  trialParams,
  type Recipe,
  type TrialPorts,
} from "./trials.ts";

const START = "engine_forkchoiceUpdated";
const FETCH = "engine_getPayload";

const statusSchema = z.object({ status: z.string() });
const envelopeSchema = z.object({
  executionPayload: z.record(z.string(), z.unknown()),
  parentBeaconBlockRoot: z.string().optional(),
});

/** These fields of a payload are not attributes. Any other may be one under the same name, as Amsterdam's `slotNumber` is. */
const OTHER_FIELDS: ReadonlySet<string> = new Set([
  ...["parentHash", "feeRecipient", "stateRoot", "receiptsRoot", "logsBloom", "blockNumber", "gasUsed", "extraData"],
  ...["baseFeePerGas", "blockHash", "transactions", "blobGasUsed", "excessBlobGas", "withdrawalsRoot"],
]);
/** Longer fields are results of execution. */
const FIELD_LENGTH_MAX = "0x".length + 64;
/** Where `extraData` holds the attributes of Holocene and Jovian, in hexadecimal digits. Later versions are expected to append. */
const [FEE_MARKET_AT, MIN_BASE_FEE_AT, MIN_BASE_FEE_END] = [4, 20, 36];

/** The payload attributes from which a valid block was built, with only its deposits. */
export function attributesOf({ envelope, fields }: Payload): Recipe["attributes"] {
  const { executionPayload, parentBeaconBlockRoot } = envelopeSchema.parse(envelope);
  const { feeRecipient, extraData, transactions } = fields.executionPayload;
  const repeated = Object.entries(executionPayload).filter(
    ([name, value]) => !OTHER_FIELDS.has(name) && typeof value === "string" && value.length <= FIELD_LENGTH_MAX,
  );
  const minBaseFee = Number(`0x${extraData.slice(MIN_BASE_FEE_AT, MIN_BASE_FEE_END)}`);
  const attributes = {
    ...Object.fromEntries(repeated),
    suggestedFeeRecipient: feeRecipient,
    withdrawals: [],
    parentBeaconBlockRoot,
    ...(extraData.length >= MIN_BASE_FEE_AT && {
      eip1559Params: `0x${extraData.slice(FEE_MARKET_AT, MIN_BASE_FEE_AT)}`,
    }),
    // This only affects the next block, so a trial does not need the exact value.
    ...(extraData.length >= MIN_BASE_FEE_END && { minBaseFee: Math.min(minBaseFee, Number.MAX_SAFE_INTEGER) }),
    transactions: transactions.filter(isDeposit),
  };
  return attributes;
}

/** Finds the versions with which a client builds this block, by building its deposits. A checker has no op-node to tell it. */
export async function findMethods(
  engine: Rpc,
  block: Pick<Recipe, "parent" | "attributes">,
  signal: AbortSignal,
): Promise<Recipe["methods"]> {
  const methods = { start: START, fetch: FETCH };
  const noting: Rpc = {
    call: async (method, params, options) => {
      if (method.startsWith(START)) methods.start = method;
      if (method.startsWith(FETCH)) methods.fetch = method;
      return engine.call(method, params, options).catch((error: unknown) => {
        // The attributes are those of a valid block, so a version that finds them incomplete is the wrong one.
        if (!(error instanceof RpcRefusedError) || error.code !== INVALID_ATTRIBUTES) throw error;
        throw new RpcRefusedError(method, INVALID_PARAMS, error.reason, error.data);
      });
    },
  };
  const [once, options] = [
    { era: 0, isProof: () => true },
    { signal, timeoutMs: BUILD_TIMEOUT_MS },
  ];
  const start = { ...once, params: () => trialParams(block, []), schema: startedSchema };
  const { payloadId } = await new EngineMethod(noting, START).call(start, options);
  if (typeof payloadId !== "string") throw new RpcResultError(methods.start, "no block was started");
  await new EngineMethod(noting, FETCH).call({ ...once, params: () => [payloadId], schema: z.unknown() }, options);
  return methods;
}

/** Executes trial blocks, without making them the head. */
export function createValidator(engine: Rpc): TrialPorts["isValid"] {
  const method = new EngineMethod(engine, "engine_newPayload");
  return async (payload, signal) => {
    const { executionPayload, parentBeaconBlockRoot } = envelopeSchema.parse(payload.envelope);
    const { status } = await method.call(
      {
        // `op-order` does not know when forks activate, so each block is an era of its own.
        era: Number(payload.timestamp),
        params: (version) => [executionPayload, [], parentBeaconBlockRoot, ...(version > 3 ? [[]] : [])],
        schema: statusSchema,
        isProof: (result) => result.status === "VALID",
      },
      { signal, timeoutMs: BUILD_TIMEOUT_MS },
    );
    if (status !== "VALID" && !status.startsWith("INVALID")) {
      throw new RpcResultError("engine_newPayload", `the status of a trial block is ${status}`);
    }
    return status === "VALID";
  };
}
