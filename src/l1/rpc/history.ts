import { messageOf } from "../../base/runtime/errors.ts";
import { L1DataError, L1UnavailableError } from "./l1Errors.ts";

/** What helps anybody whose endpoint has dropped history. */
export const HISTORY_REMEDY =
  "use an L1 endpoint that keeps all receipts since the deployment, such as geth with its default history setting, " +
  "reth without --full or --minimal, or Erigon with --prune.mode=archive";

/** Events that L1 must have emitted were not returned, which usually means that the endpoint has dropped them. */
export class L1HistoryError extends L1DataError {}

/** How clients and providers say that they no longer have a block, its receipts or its state. */
const DROPPED =
  /pruned|archive|history (has |is )?expired|expired (history|blocks?|data)|earliest available|missing ?trie ?node|no state available|historical (state|data)|history (is )?(un|not )available|old data/i;

/** Whether an endpoint's error message says that it has dropped what was asked for. Asking again does not help then. */
export function saysDropped(message: string): boolean {
  return DROPPED.test(message);
}

/** Whether a request failed because the endpoints have dropped old blocks, events or state. It may come from any ethers provider. */
export function isHistoryGone(error: unknown): boolean {
  if (error instanceof L1HistoryError) return true;
  if (error instanceof L1UnavailableError) {
    return error.failures.some(({ fault, reason }) => fault === "lacks" && saysDropped(reason));
  }
  const { said, message } = answerIn(error);
  return said instanceof L1UnavailableError ? isHistoryGone(said) : saysDropped(message);
}

/** Whether the endpoint said that a call reverted. Many leave out the data if there is none. */
export function saysReverted(error: unknown): boolean {
  const { said, message } = answerIn(error);
  return !(said instanceof L1UnavailableError) && /revert|vm (exception|execution error)|evm error/i.test(message);
}

/** ethers puts the node's error in `error`, in `info.error`, or in `info.responseBody` if the response had an HTTP error status. */
function answerIn(error: unknown): { readonly said: unknown; readonly message: string } {
  const info = fieldOf(error, "info");
  const said = fieldOf(error, "error") ?? fieldOf(info, "error");
  const message = fieldOf(said, "message") ?? fieldOf(info, "responseBody");
  return { said, message: typeof message === "string" ? message : "" };
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
}

/** Translates a failure to read the newest state. A node that is syncing it says the same as one that has dropped it. */
export function noStateYet(error: unknown): unknown {
  return isHistoryGone(error) ? new L1DataError(`the L1 endpoints have no state yet: ${messageOf(error)}`) : error;
}

/** Resolves to undefined if the endpoints have dropped what was asked for. */
export async function unlessDropped<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (isHistoryGone(error)) return undefined;
    throw error;
  }
}
