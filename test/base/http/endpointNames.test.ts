import { expect, it } from "vitest";

import { endpointName } from "../../../src/base/http/endpointNames.ts";

it("endpoints on one host get different names without their secrets, and the others keep their origin", () => {
  const urls = ["https://a.example/key-1", "https://b.example/key-2", "https://me:secret@a.example:443/?key=3"];
  expect(urls.map(endpointName)).toEqual(["https://a.example#1", "https://b.example", "https://a.example#3"]);
});
