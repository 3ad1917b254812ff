import fc from "fast-check";
import { expect, it } from "vitest";

import { ed25519KeyOf, signEd25519 } from "../../../src/base/crypto/ed25519.ts";
import { ed25519KeyOfFast, ed25519SignerOf } from "../../../src/base/crypto/ed25519Fast.ts";
import { verifyEd25519Native } from "../../../src/base/crypto/ed25519Native.ts";

it("Node derives keys and signs as portable code does, and a signature holds for no other key", () => {
  const seed = fc.uint8Array({ minLength: 32, maxLength: 32 });
  const other = ed25519KeyOf(new Uint8Array(32).fill(91));
  fc.assert(
    fc.property(seed, fc.uint8Array(), (secret, message) => {
      const signature = ed25519SignerOf(secret)(message);
      expect(ed25519KeyOfFast(secret)).toEqual(ed25519KeyOf(secret));
      expect(signature).toEqual(signEd25519(secret, message));
      expect([ed25519KeyOf(secret), other].map((key) => verifyEd25519Native(key, message, signature))).toEqual([
        true,
        false,
      ]);
    }),
    { numRuns: 10 },
  );
});
