import { ExpectedError } from "../../base/runtime/exitCode.ts";
import type { RpcFault } from "./rpcErrors.ts";

/** Why one endpoint did not answer a request. */
export interface EndpointFailure {
  readonly endpoint: string;
  readonly reason: string;
  readonly fault: RpcFault;
}

/** No endpoint responded. The request itself may be valid, so it is worth retrying later. */
export class L1UnavailableError extends ExpectedError {
  override readonly name = "L1UnavailableError";
  readonly method: string;
  readonly failures: readonly EndpointFailure[];

  constructor(method: string, failures: readonly EndpointFailure[]) {
    const reasons = failures.map(({ endpoint, reason }) => `${endpoint}: ${reason}`).join("; ");
    super(`no L1 endpoint answered ${method}: ${reasons}`);
    this.method = method;
    this.failures = failures;
  }
}

/** Every endpoint serves the wrong chain. */
export class L1WrongChainError extends ExpectedError {
  override readonly name = "L1WrongChainError";
  readonly expected: bigint;
  readonly actual: bigint;
  readonly endpoint: string;

  constructor(expected: bigint, actual: bigint, endpoint: string) {
    super(`L1 endpoint ${endpoint} serves chain ${String(actual)}, expected chain ${String(expected)}`);
    this.expected = expected;
    this.actual = actual;
    this.endpoint = endpoint;
  }
}

/** L1 returned invalid data, such as a missing block or an impossible event. */
export class L1DataError extends ExpectedError {
  override readonly name = "L1DataError";
}

/** The compiled contract is missing or damaged. */
export class L1ContractError extends Error {
  override readonly name = "L1ContractError";
}

/** Whether the same request may succeed later. */
export function isL1Unavailable(error: unknown): error is L1UnavailableError {
  return error instanceof L1UnavailableError;
}
