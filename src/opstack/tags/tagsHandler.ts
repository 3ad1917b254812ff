import { isPublic } from "../proxy/publicMethods.ts";
import { CallError, METHOD_NOT_FOUND, type Handler } from "../rpcServer.ts";
import { usesTags, withoutTags, type BlockTag } from "./blockTags.ts";
import type { ConfirmedBlock } from "./confirmedBlock.ts";

/** Signed transactions are passed on to the execution client. */
const SENDING: ReadonlySet<string> = new Set(["eth_sendRawTransaction", "eth_sendRawTransactionSync"]);

/** Serves `crema_confirmedBlock`, and replaces the given tags with the confirmed block in all other calls. */
export function createTagsHandler(confirmed: Pick<ConfirmedBlock, "get">, tags: ReadonlySet<BlockTag>): Handler {
  return async (call) => {
    if (call.method === "crema_confirmedBlock") {
      const { number, hash } = await confirmed.get();
      return { result: { number: `0x${number.toString(16)}`, hash } };
    }
    if (!isPublic(call.method) && !SENDING.has(call.method)) {
      throw new CallError(METHOD_NOT_FOUND, `the method ${call.method} does not exist/is not available`);
    }
    if (!usesTags(call, tags)) return call;
    const { number } = await confirmed.get();
    return call.method === "eth_blockNumber" ? { result: `0x${number.toString(16)}` } : withoutTags(call, tags, number);
  };
}
