import { describe, expect, it } from "vitest";

import { decode, encode, typeOf } from "../../../src/node/mesh/message.ts";
import { peerOf } from "../engine/support/fourMembers.ts";
import { expanded, limits } from "./everyMessage.ts";
import { scriptedMesh } from "./scriptedMesh.ts";

describe("votes with an uncompressed signature", () => {
  it("VOTE-6: go only to peers that know them, and the others get the compressed form", () => {
    const { mesh, sent, released } = scriptedMesh();
    released.add(peerOf(2));
    mesh.sendToAll([0, 1, 2, 3].map(peerOf), { type: "vote", signed: expanded });
    const { vote, signer, signature } = expanded;
    expect(sent).toEqual([
      { to: peerOf(1), message: { type: "vote", signed: expanded } },
      { to: peerOf(2), message: { type: "vote", signed: { vote, signer, signature } } },
      { to: peerOf(3), message: { type: "vote", signed: expanded } },
    ]);
  });

  it.each([0x80, 0x40, 0x20])("VOTE-6: are malformed if the point has the flag %i", (flag) => {
    const bytes = encode({ type: "vote", signed: { ...expanded, point: expanded.point.with(0, flag) } });
    expect(typeOf(bytes)).toBe("vote");
    expect(decode(bytes, limits)).toMatchObject({ ok: false, fault: { code: "not-canonical" } });
  });
});
