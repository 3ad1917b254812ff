import type { Hash } from "../../src/base/crypto/hash.ts";
import { Height } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import type { ReadableNode } from "./readable.ts";

interface Seen {
  readonly keys: Set<string>;
  height: bigint;
  hash: Hash | undefined;
}

const known = new WeakMap<object, Seen>();

/** The mempool keys of all transactions in an engine's chain. Blocks are reread only after a resume. */
export async function includedIn(
  engine: Pick<ReadableNode, "status" | "blockAt" | "payload">,
): Promise<ReadonlySet<string>> {
  let seen = known.get(engine);
  if (seen === undefined || (await engine.blockAt(Height(seen.height)))?.hash !== seen.hash) {
    seen = { keys: new Set(), height: 0n, hash: (await engine.blockAt(Height(0n)))?.hash };
    known.set(engine, seen);
  }
  const { height: top } = await engine.status();
  while (seen.height < top) {
    const height = Height(seen.height + 1n);
    const [block, payload] = [await engine.blockAt(height), await engine.payload(height)];
    if (block === undefined || payload === undefined) break;
    for (const { namespace, envelopes } of payload) {
      for (const envelope of envelopes) seen.keys.add(Transaction.keyOf(namespace, Transaction.hash({ envelope })));
    }
    seen.height = height;
    seen.hash = block.hash;
  }
  return seen.keys;
}
