import { describe, expect, it } from "vitest";

import { keyHash } from "../../../src/base/crypto/bls.ts";
import { installArguments, type KeyFile } from "../../../src/l1/lightClient/installation.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import { ValidatorId } from "../../../src/protocol/scalars.ts";

const keyOf = (id: number): Uint8Array => new Uint8Array(96).fill(id);
const hex = (bytes: Uint8Array): string => `0x${Buffer.from(bytes).toString("hex")}`;

const committeeOf = (...ids: number[]) => ({
  createdAt: 5n,
  members: ids.map((id) => ({
    validator: ValidatorId(BigInt(id)),
    key: keyOf(id),
    weight: 1n,
    transportKey: new Uint8Array(32),
    address: "",
  })),
});

const fileWith = (commitment: bigint, ...ids: number[]): KeyFile => ({
  commitment,
  account: "0x",
  sources: 0,
  keys: ids.map((id) => keyHash(keyOf(id))),
});

/** Returns the arguments of `install` other than the committee itself. */
function plan(ids: readonly number[], files: readonly KeyFile[]) {
  const [createdAt, members, newKeys, used, places] = installArguments(committeeOf(...ids), files);
  expect([createdAt, members.length]).toEqual([5n, 2 + ids.length * 76]);
  return { newKeys, used, places };
}

describe("HOUSE-1: arguments of install", () => {
  it("writes all keys of the first committee", () => {
    const newKeys = hex(Buffer.concat([keyOf(1), keyOf(2)]));
    expect(plan([1, 2], [])).toEqual({ newKeys, used: [], places: "0x00000001" });
  });

  it("references keys that are already in a file, and writes only the others", () => {
    const expected = { newKeys: hex(keyOf(4)), used: [7n], places: "0x010101000000" };
    expect(plan([2, 1, 4], [fileWith(7n, 1, 2, 3)])).toEqual(expected);
  });

  it("references as few files as possible, starting with the one that has the most keys", () => {
    const files = [fileWith(7n, 1), fileWith(8n, 2), fileWith(9n, 3, 2, 1), fileWith(10n, 4)];
    expect(plan([1, 2, 3, 4], files)).toEqual({ newKeys: "0x", used: [9n, 10n], places: "0x0102010101000200" });
  });

  it("does not reference the file that is being replaced", () => {
    const own = fileWith(Committee.commitment(committeeOf(1, 2)), 1, 2);
    expect(plan([1, 2], [own, fileWith(7n, 1)])).toEqual({ newKeys: hex(keyOf(2)), used: [7n], places: "0x01000000" });
  });

  it("handles a full committee with each key in a different file", () => {
    const ids = Array.from({ length: Committee.SEATS_MAX }, (_, index) => index + 1);
    const { newKeys, used } = plan(
      ids,
      ids.map((id) => fileWith(BigInt(id), id)),
    );
    expect([newKeys, used.length]).toEqual(["0x", Committee.SEATS_MAX]);
  });
});
