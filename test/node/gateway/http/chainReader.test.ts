import { expect, it } from "vitest";

import { createChainReader, TREES_MAX } from "../../../../src/node/gateway/http/routes/chainReader.ts";
import { NamespaceId } from "../../../../src/protocol/scalars.ts";
import * as Transaction from "../../../../src/protocol/Transaction.ts";
import { Chain, makeCommittee } from "../../../support/chain.ts";
import { memoryNode } from "./memoryNode.ts";

it("caches the trees of TREES_MAX blocks, and evicts the oldest beyond that", async () => {
  const node = memoryNode(new Chain([makeCommittee(1)]));
  for (let i = 0; i <= TREES_MAX; i++) {
    await node.queries.submit(Transaction.plain(NamespaceId(1n), Uint8Array.of(i)));
    await node.finalize(false);
  }
  let read = 0;
  const payload: typeof node.queries.payload = (height) => {
    read += 1;
    return node.queries.payload(height);
  };
  const reader = createChainReader({ ...node.queries, payload });
  const prove = async (height: number): Promise<unknown> =>
    reader.inclusion(await reader.block(node.chain.at(height).header.height), NamespaceId(1n), 0);
  for (let height = 1; height <= TREES_MAX; height++) await prove(height);
  await Promise.all([prove(1), prove(1)]);
  expect(read).toBe(TREES_MAX);
  await prove(TREES_MAX + 1);
  await Promise.all([prove(1), prove(1)]);
  expect(read).toBe(TREES_MAX + 2);
});
