import { describe, expect, it, vi } from "vitest";

import { kernels } from "../../../src/base/crypto/kernels.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import { itCodesAsReleased } from "./releasedShards.ts";

vi.mock("../../../src/base/crypto/kernelsBinary.ts", () => import("../../../page/chain/withoutKernels.ts"));

describe("without the kernels", () => {
  it("packed trees have the same roots as plain ones", () => {
    expect(kernels).toBeUndefined();
    for (let size = 0; size < 12; size++) {
      const leaves = Array.from({ length: size }, (_, index) => new Uint8Array(30 * index).fill(index));
      expect(Merkle.root(leaves)).toEqual(Merkle.rootOf(Merkle.tree(leaves.map(Merkle.leafHash))));
    }
  });

  itCodesAsReleased();
});
