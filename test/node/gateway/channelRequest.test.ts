import { expect, it } from "vitest";

import { DecodeError } from "../../../src/base/codec/reader.ts";
import { decodeRequest, encodeRequest, type ChannelRequest } from "../../../src/node/gateway/channelRequest.ts";

it.each<[ChannelRequest, number]>([
  [{ type: "not-listening", reason: "busy" }, 1],
  [{ type: "failed", reason: "full", isDamage: true }, 1],
  [{ type: "failed", reason: "full", isDamage: false }, 2],
])("WIRE-3: %o has only one encoding", (request, fromEnd) => {
  const bytes = encodeRequest({ number: 1, request });
  expect(decodeRequest(bytes, 0).request).toEqual(request);
  expect(() => decodeRequest(bytes.with(-fromEnd, 2), 0)).toThrow(DecodeError);
});
