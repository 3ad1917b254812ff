import { decodeRlp, encodeRlp, keccak256 } from "ethers";
import { describe, expect, it } from "vitest";
import { z } from "zod";

import { toHash } from "../../../src/base/crypto/hash.ts";
import { readHeader, type L1Request } from "../../../src/l1/lightClient/blockHeader.ts";
import vectors from "../../vectors/storageProofs.json" with { type: "json" };

const ROOT = `0x00${"ab".repeat(31)}`;

describe.each(vectors.nodes)("a header of $source with new fields", ({ block }) => {
  /** A node whose block has more fields, in JSON and in RLP. `raw` turns the true header into the node's raw one. */
  async function later(fields: object, items: readonly string[], raw?: (rlp: string) => string) {
    const old = await readHeader(() => Promise.resolve(block), toHash(block.hash));
    const rlp = encodeRlp([...z.array(z.string()).parse(decodeRlp(old.rlp)), ...items]);
    const hash = toHash(keccak256(rlp));
    const ask: L1Request = (method) => {
      if (method === "eth_getBlockByHash") return Promise.resolve({ ...block, ...fields, hash });
      return raw === undefined ? Promise.reject(new Error("no such method")) : Promise.resolve(raw(rlp));
    };
    return { reading: readHeader(ask, hash), expected: { ...old, rlp } };
  }

  it.each([
    ["those of Glamsterdam", { slotNumber: "0x0", blockAccessListHash: ROOT }, [ROOT, "0x"]],
    ["unknown ones, in any order", { a: "0x105", b: ROOT, c: "0x0", notInHeader: "0x7" }, [ROOT, "0x", "0x0105"]],
  ])("is rebuilt from %s", async (_title, fields, items) => {
    const { reading, expected } = await later(fields, items);
    expect(await reading).toEqual(expected);
  });

  const hidden = ["0x01", "0x02", "0x03", "0x04"];
  const fields = Object.fromEntries(hidden.map((value) => [`field${value}`, value]));

  it("is taken from debug_getRawHeader if there are too many to guess", async () => {
    const { reading, expected } = await later(fields, hidden, (rlp) => rlp);
    expect(await reading).toEqual(expected);
  });

  it("is refused, with the remedy, if the raw header is missing or has another hash", async () => {
    await expect((await later(fields, hidden)).reading).rejects.toThrow(
      "debug_getRawHeader, which failed: no such method",
    );
    const changed = await later(fields, hidden, (rlp) => `${rlp.slice(0, -2)}05`);
    await expect(changed.reading).rejects.toThrow("returned another header");
  });
});
