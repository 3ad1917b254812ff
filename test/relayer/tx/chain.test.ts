import { expect, it } from "vitest";

import { bestOutcome } from "../../../relayer/tx/broadcastOutcome.ts";

it("TX-5: a broadcast succeeds if any endpoint accepts the transaction", () => {
  expect(bestOutcome(["later", "fee-too-low", "accepted"])).toBe("accepted");
  expect(bestOutcome([undefined, "fee-too-high", "known"])).toBe("known");
  expect(bestOutcome(["fee-too-low", "nonce-used"])).toBe("nonce-used");
  expect(bestOutcome(["fee-too-high", "pool-full"])).toBe("pool-full");
  expect(bestOutcome(["invalid", "unfunded", "fee-too-high"])).toBe("fee-too-high");
  expect(bestOutcome(["endpoint", undefined])).toBe("unreached");
});
