import { fromHex, type Hex } from "../../base/codec/hex.ts";
import { keccakHash } from "../../base/crypto/hash.ts";
import type { Payload } from "../payload.ts";
import { invalid, type Invalid } from "./blockCheck.ts";
import { isDeposit } from "./derivation.ts";
import { configPartsOf } from "./l1Attributes.ts";

/** The parts of a block that derivation sets, and that forks and config updates change. They do not include L1's own data. */
export interface Variables {
  readonly gasLimit: bigint;
  readonly extraData: Hex;
  /** The call data of the L1 attributes. */
  readonly attributes: Hex;
  /** The hashes of the deposits that are neither the L1 attributes nor a user's, such as a fork's upgrade transactions. */
  readonly systemDeposits: readonly string[];
  /** How many of those come before the users' deposits. Undefined if users have none. */
  readonly leading?: number | undefined;
}

export interface Difference {
  readonly verdict: Invalid;
  /** False if it is in a part that an unknown fork may have made depend on the L1 origin or on the time. */
  readonly isFirm: boolean;
}

/** DERIVE-4: reads a block's variables, or finds that the users' deposits from L1 are not all there, in order. */
export function variablesOf({ fields }: Payload, attributes: Hex, users: readonly Hex[]): Variables | Invalid {
  const { gasLimit, extraData, transactions } = fields.executionPayload;
  const given = transactions.filter(isDeposit).slice(1);
  const [first] = users;
  const leading = first === undefined ? undefined : given.indexOf(first);
  const begin = leading ?? 0;
  const wrong = users.findIndex((deposit, index) => deposit !== given[begin + index]);
  if (wrong !== -1) return invalid("DERIVE-4", `deposit ${String(wrong + 1)} of the L1 origin is missing`);
  const others = [...given.slice(0, begin), ...given.slice(begin + users.length)];
  const systemDeposits = others.map((deposit) => keccakHash(fromHex(deposit)));
  return { gasLimit, extraData, attributes, systemDeposits, leading };
}

/** The first difference, with the firm ones first. */
export function differenceOf(actual: Variables, expected: Variables): Difference | undefined {
  const firm = (rule: string, reason: string): Difference => ({ verdict: invalid(rule, reason), isFirm: true });
  const loose = (rule: string, reason: string): Difference => ({ verdict: invalid(rule, reason), isFirm: false });
  const [given, wanted] = [configPartsOf(actual.attributes), configPartsOf(expected.attributes)];
  const [count, wantedCount] = [actual.systemDeposits.length, expected.systemDeposits.length];
  if (given.layout !== wanted.layout) {
    return firm("DERIVE-1", `the L1 attributes have the layout ${given.layout} instead of ${wanted.layout}`);
  }
  if (given.scalars !== wanted.scalars) return firm("DERIVE-1", "the fee scalars do not match the system config");
  if (given.batcher !== wanted.batcher) return firm("DERIVE-1", "the batcher does not match the system config");
  if (actual.gasLimit !== expected.gasLimit) {
    return firm("DERIVE-1", `the gas limit is ${String(actual.gasLimit)} instead of ${String(expected.gasLimit)}`);
  }
  if (count > wantedCount) return firm("DERIVE-4", "a deposit is not from L1");
  if (count < wantedCount) return firm("DERIVE-4", "a fork's upgrade transactions are missing");
  const wrong = actual.systemDeposits.find((hash, index) => hash !== expected.systemDeposits[index]);
  if (wrong !== undefined) return loose("DERIVE-4", `the deposit ${wrong} is neither from L1 nor from a fork`);
  if (actual.leading !== undefined && actual.leading !== (expected.leading ?? 0)) {
    return loose("DERIVE-4", "the deposits are in the wrong order");
  }
  if (given.rest !== wanted.rest) return loose("DERIVE-1", "the L1 attributes do not match the system config");
  return actual.extraData === expected.extraData
    ? undefined
    : loose("DERIVE-6", `extraData is ${actual.extraData.slice(0, 66)} instead of ${expected.extraData}`);
}
