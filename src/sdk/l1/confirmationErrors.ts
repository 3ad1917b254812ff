import { Interface } from "ethers";

import { isHex } from "../../base/codec/hex.ts";

const input = <const T extends string, const N extends string>(type: T, name: N) => ({ type, name }) as const;
const error = <const N extends string, const I extends readonly object[]>(name: N, ...inputs: I) =>
  ({ type: "error", name, inputs }) as const;

/**
 * Every error with which a proof can be refused, as in `contracts/interfaces/IConfirmationErrors.sol`. Append it to the ABI of
 * a contract that calls ours, so that viem and ethers can name them.
 */
export const confirmationErrorsAbi = [
  error("BlsPrecompileFailed", input("uint256", "precompile")),
  error("CertificateBitmapInvalid", input("bytes", "absent"), input("uint256", "size")),
  error("ConfirmationAbsenceOutOfBounds", input("uint64", "next"), input("uint64", "size")),
  error("ConfirmationNotAbsent", input("uint64", "namespace"), input("uint64", "neighbour")),
  error("ConfirmationNotFinal", input("uint64", "height")),
  error(
    "ConfirmationNotInBlock",
    input("uint64", "namespace"),
    input("bytes32", "given"),
    input("bytes32", "committed"),
  ),
  error("ConfirmationNotInHistory", input("bytes32", "blockHash"), input("bytes32", "checkpoint")),
  error(
    "ConfirmationNotInNamespace",
    input("uint64", "namespace"),
    input("bytes32", "given"),
    input("bytes32", "committed"),
  ),
  error("ConfirmationTransactionCountWrong", input("uint256", "given"), input("uint64", "committed")),
  error(
    "ConfirmationUnknownCheckpoint",
    input("bytes32", "given"),
    input("uint256", "position"),
    input("bytes32", "stored"),
  ),
  error("ConfirmationWrongNamespace", input("uint64", "given"), input("uint64", "expected")),
  error("MerkleIndexOutOfBounds", input("uint256", "index"), input("uint256", "size")),
  error("MerkleProofLengthWrong", input("uint256", "length"), input("uint256", "index"), input("uint256", "size")),
] as const;

export type ConfirmationErrorName = (typeof confirmationErrorsAbi)[number]["name"];

/** Why a contract refused a proof. */
export interface ConfirmationRevert {
  readonly name: ConfirmationErrorName;
  readonly args: Readonly<Record<string, unknown>>;
  /** Whether the light client lacks the proof's checkpoint or committee, so that a new proof may succeed. */
  readonly isStale: boolean;
}

const STALE: readonly ConfirmationErrorName[] = ["ConfirmationUnknownCheckpoint", "ConfirmationNotFinal"];
/** Where ethers, viem, wallets and JSON-RPC put the revert data, or the next error of the chain. */
const FIELDS = ["data", "raw", "cause", "error", "info", "originalError"];
/** Errors can refer to each other in a cycle. */
const VALUES_MAX = 256;

/**
 * Names the reason why a proof was refused, whatever the ABI of the contract that was called. It takes the revert data, or what
 * ethers, viem or a wallet threw for a call or a transaction. Undefined if the reason is not one of ours.
 */
export function confirmationRevertOf(thrown: unknown): ConfirmationRevert | undefined {
  const values = [thrown];
  for (const value of values) {
    const found = typeof value === "string" ? decode(value) : undefined;
    if (found !== undefined) return found;
    if (typeof value !== "object" || value === null || values.length >= VALUES_MAX) continue;
    values.push(...FIELDS.map((field): unknown => Reflect.get(value, field)).filter(Boolean));
  }
  return undefined;
}

function decode(data: string): ConfirmationRevert | undefined {
  if (!isHex(data)) return undefined;
  try {
    const parsed = new Interface(confirmationErrorsAbi).parseError(data);
    const name = confirmationErrorsAbi.find((each) => each.name === parsed?.name)?.name;
    if (parsed === null || name === undefined) return undefined;
    const args = parsed.fragment.inputs.map((each, at): [string, unknown] => [each.name, parsed.args[at]]);
    return { name, args: Object.fromEntries(args), isStale: STALE.includes(name) };
  } catch {
    // The data is too short for its selector, or has none.
    return undefined;
  }
}
