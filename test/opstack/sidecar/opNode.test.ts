import { expect, test } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { createOpNode } from "../../../src/opstack/sidecar/opNode.ts";

test("op-node's heads are unknown while it restarts and reports zero hashes", async () => {
  const block = { hash: ZERO_HASH, number: 0, timestamp: 0 };
  const status = { unsafe_l2: block, safe_l2: block, finalized_l2: block };
  const opNode = createOpNode({ call: () => Promise.resolve(status) });
  await expect(opNode.status(new AbortController().signal)).rejects.toThrow(/does not know its newest block yet/);
});
