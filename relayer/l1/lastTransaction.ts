import * as z from "zod";

import type { Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { contractInterface } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { unlessDropped } from "../../src/l1/rpc/history.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";

const transactionSchema = z.looseObject({ input: z.string(), to: z.string().nullable() });

/** Returns a function that finds the last transaction in which the light client emitted an event, and decodes it once. */
export function lastTransaction<T>(
  client: L1Client,
  book: AddressBook,
  eventName: "CheckpointAdvanced" | "LightClientFroze",
  decode: (transaction: z.output<typeof transactionSchema>) => T | undefined,
): () => Promise<T | undefined> {
  const event = expectPresent(contractInterface("L1LightClient").getEvent(eventName), `the ${eventName} event`);
  const events = [{ address: book.lightClient.toLowerCase(), topics: [event.topicHash] }];
  let known: { readonly hash: Hash; readonly decoded: T | undefined } | undefined;
  let from = BigInt(book.deployedAtBlock);

  async function find(): Promise<T | undefined> {
    const { number: to } = await client.latestBlock();
    for await (const { found } of client.logs({ events, from, to, isBackward: true })) {
      const last = found.at(-1);
      if (last === undefined) continue;
      const hash = last.transactionHash;
      if (hash !== known?.hash) {
        const transaction = await client.endpoints.read("eth_getTransactionByHash", [hash], (answer) =>
          transactionSchema.nullable().parse(answer),
        );
        // The endpoint may be behind, so ask again next time.
        if (transaction === null) return undefined;
        known = { hash, decoded: decode(transaction) };
      }
      from = last.blockNumber;
      break;
    }
    return known?.decoded;
  }
  // The search goes backwards, so it reaches dropped history only if there is no newer event.
  return () => unlessDropped(find());
}
