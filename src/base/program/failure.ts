import { AssertionError } from "../runtime/assert.ts";
import { codeOf, messageOf, toError } from "../runtime/errors.ts";
import { ExpectedError } from "../runtime/exitCode.ts";
import { mayPass } from "../runtime/mayPass.ts";

/** Describes an error in one sentence. Only failed assertions have a stack trace. */
export function describeError(error: unknown): string {
  if (error instanceof AssertionError) return error.stack ?? error.message;
  if (!(error instanceof Error)) return messageOf(error);
  // This is how ethers rejects a number that the contract's type cannot hold.
  if (codeOf(error) === "INVALID_ARGUMENT" && "argument" in error && "value" in error) {
    return `${String(error.argument)} cannot be ${String(error.value)}`;
  }
  // The long messages from ethers contain whole transactions.
  return "shortMessage" in error ? String(error.shortMessage) : error.message;
}

/** OPS-7: describes an error for a log. Only an error that looks like a bug gets a stack trace. */
export function describeWithStack(thrown: unknown): string {
  const error = toError(thrown);
  const isSystemError = [error, error.cause].some((each) => /^E(?!RR_)[A-Z_]+$/.test(codeOf(each) ?? ""));
  const isExpected = error instanceof ExpectedError || isSystemError || mayPass(error);
  return isExpected ? error.message : (error.stack ?? error.message);
}

/** Converts an error for `--json`: its type, its message, and any other fields, such as a transaction hash. */
export function errorValue(error: unknown): Readonly<Record<string, unknown>> {
  const message = describeError(error);
  if (!(error instanceof Error) || "shortMessage" in error) return { type: "Error", message };
  const details = Object.entries(error).filter(([name]) => name !== "name" && name !== "cause");
  return { type: error.name, message, ...Object.fromEntries(details) };
}
