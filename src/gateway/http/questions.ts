import { NEXT_BLOCK_MS, type Served } from "../../chain/serve.ts";
import type { GatewayQueries } from "../../api/gatewayQueries.ts";
import * as Payload from "../../protocol/Payload.ts";
import { Height } from "../../protocol/scalars.ts";
import type { Clock } from "../../runtime/clock.ts";

/** The route for requests from other nodes. */
export const QUESTIONS_PATH = "/v1/questions";

/** Serves the requests of the node at the address `sender` from the gateway's data. */
export function servedFrom(queries: GatewayQueries, clock: Clock, sender: string): Served {
  const heightOf = async (): Promise<Height> => (await queries.status()).height;
  return {
    height: heightOf,
    reached: (height) =>
      new Promise((resolve) => {
        const done = (): void => {
          cancel();
          forget();
          resolve();
        };
        const cancel = clock.setTimer(NEXT_BLOCK_MS, done);
        const forget = queries.subscribe((newest) => {
          if (newest >= height) done();
        });
      }),
    headers: async function* (from, to) {
      for (let height = from; height <= to; height = Height(height + 1n)) {
        const block = await queries.blockAt(height);
        if (block === undefined) return;
        yield block.header;
      }
    },
    finalization: async (from, to, highest) => {
      const found = await queries.finalization(
        highest ? { kind: "at-or-below", height: to } : { kind: "at-or-above", height: from },
      );
      if (found === undefined || found.header.height < from || found.header.height > to) return undefined;
      return { height: found.header.height, certificate: found.certificate };
    },
    header: async (block) => (await queries.blockByHash(block))?.header,
    payload: async (hash) => {
      const block = await queries.blockByHash(hash);
      const payload = block && (await queries.payload(block.header.height));
      return payload && Payload.encode(payload);
    },
    view: () => Promise.resolve(undefined),
    submit: (transaction) => queries.submit(transaction, sender),
  };
}
