import * as z from "zod";

import { keccakHash, type Hash } from "../../base/crypto/hash.ts";
import { callFor, isRpcError, RpcResultError, type RpcClient } from "../../base/http/rpcClient.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import { invalid, unknown, type BlockCheck, type Verdict } from "../checks/blockCheck.ts";
import { POST_EXECUTION_TYPE } from "../checks/deposits.ts";
import { isDeposit } from "../checks/derivation.ts";
import { attributesIn } from "../checks/l1Attributes.ts";
import { forksThatBegin, parseRollupConfig, sequencerDrift, type RollupConfig } from "../checks/rollupConfig.ts";
import { hash, type Payload } from "../payload.ts";
import { AccountReader, authoritiesOf } from "./accounts.ts";
import { candidatesOf, checkOrder, forOverdue, type Witness } from "./checkOrder.ts";
import { attributesOf, createValidator, findMethods } from "./engineCalls.ts";
import type { NamespaceReader } from "./namespaceReader.ts";
import { isOverdue } from "./order.ts";
import { candidatesIn, choiceFrom } from "./pending.ts";
import { termsOf, usageOf } from "./terms.ts";
import { Trials } from "./trials.ts";

export interface OrderCheckPorts {
  /** The authenticated port of an execution client that has the block's parent. */
  readonly engine: RpcClient;
  readonly reader: Pick<NamespaceReader, "windowFor">;
  /** op-node's response to `optimism_rollupConfig`. */
  readonly rollup: unknown;
}

/** For how many sets of attributes the trials are kept. Sequencers may choose different L1 origins for one block. */
const TRIALS_MAX = 4;

const blockSchema = z.object({ hash }).nullable();

/**
 * Checks that a block follows the order of the namespace (ORDER-1 to ORDER-7). The block must already have been found valid, because
 * its header and its own transactions are trusted here. Rejects with the signal's reason if it aborts, but keeps what it has learned.
 */
export function createOrderCheck({ rollup, engine, reader }: OrderCheckPorts): BlockCheck {
  const config = parseRollupConfig(rollup);
  const accounts = new AccountReader(engine);
  const isValid = createValidator(engine);
  const known = new Map<Hash, Trials>();

  async function judge(payload: Payload, signal: AbortSignal): Promise<Verdict> {
    const transactions = payload.fields.executionPayload.transactions.filter((each) => !isDeposit(each));
    if (transactions.some((each) => each.startsWith(POST_EXECUTION_TYPE))) {
      return invalid("ORDER-2", "the block has gas refunds that its sequencer chose (transaction type 0x7d)");
    }
    if (transactions.length === 0 && mayBeEmpty(config, payload)) return { kind: "valid" };
    const [terms, claim] = [termsOf(payload), { transactions, usage: usageOf(payload) }];
    const window = await reader.windowFor(terms, signal);
    const isLate = isOverdue(terms, window.readToMs);
    if (isLate && transactions.length === 0) return { kind: "valid" };
    const candidates = candidatesOf(claim, candidatesIn(window, terms), terms);
    if ("kind" in candidates) return candidates;
    const choice = await choiceFrom({ window, reader: accounts }, candidates, terms, signal);
    const witness: Witness = {
      passes: async (list) => (await trialsFor(payload, signal)).passes(list, signal),
      usage: async (list) => (await trialsFor(payload, signal)).usage(list, signal),
      authorities: (list) => authoritiesOf(engine, list, signal),
    };
    const lenient = isLate ? await checkOrder(claim, forOverdue(claim, choice), witness) : undefined;
    return lenient?.kind === "valid" ? lenient : checkOrder(claim, choice, witness);
  }

  async function trialsFor(payload: Payload, signal: AbortSignal): Promise<Trials> {
    const block = { parent: payload.parent, attributes: attributesOf(payload) };
    const key = keccakHash(new TextEncoder().encode(JSON.stringify(block)));
    const found = known.get(key);
    if (found !== undefined) return found;
    const guard = guardFor(engine, payload);
    await guard(signal);
    const methods = await findMethods(engine, block, signal);
    const trials = new Trials({ engine, guard, isValid }, { ...block, methods, moreParams: [] });
    setNewest(known, key, trials, TRIALS_MAX);
    return trials;
  }

  return {
    check: async (payload, signal) => {
      try {
        return await judge(payload, signal);
      } catch (error) {
        if (isRpcError(error)) return unknown(`the order cannot be checked: ${error.message}`);
        throw error;
      }
    },
  };
}

/** Both clients keep their head if asked to build on a block of their own chain. Any other block would become the head. */
function guardFor(engine: RpcClient, { number, parent }: Payload): (signal: AbortSignal) => Promise<void> {
  const params = [`0x${(number - 1n).toString(16)}`, false];
  return async (signal) => {
    const own = await callFor(engine, blockSchema, "eth_getBlockByNumber", params, { signal });
    if (own?.hash !== parent) throw new RpcResultError("eth_getBlockByNumber", `op-node has not adopted ${parent} yet`);
  };
}

/** op-node requires a deposit-only block once the sequencer drift is exceeded (DERIVE-5), and when most forks activate. */
function mayBeEmpty(config: RollupConfig, { timestamp, fields }: Payload): boolean {
  if (forksThatBegin(config, timestamp).length > 0) return true;
  const l1 = attributesIn(fields.executionPayload.transactions[0] ?? "0x");
  return l1 !== undefined && timestamp > l1.timestamp + sequencerDrift(config, l1.timestamp);
}
