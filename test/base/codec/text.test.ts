import { describe, expect, it } from "vitest";

import { decodeText } from "../../../src/base/codec/text.ts";
import { SAVED_AS } from "../../support/savedText.ts";

describe("decodeText", () => {
  it.each(Object.entries(SAVED_AS))("reads %s", (_, save) => {
    for (const text of ["", "a", "name: café ½ 🙂\nport: 1\n", "пароль\n", " two \n\n"]) {
      expect(decodeText(save(text))).toBe(text);
    }
  });

  it.each([
    ["Latin-1", Buffer.from("a\ncafé\n", "latin1"), "is neither UTF-8 nor UTF-16: line 2"],
    ["UTF-32", Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), "is UTF-32"],
    ["UTF-32 without a BOM", Buffer.of(0x61, 0, 0, 0, 0x62, 0, 0, 0), "zero byte"],
    ["half a character", Buffer.of(0xff, 0xfe, 0x61, 0, 0x0a), "starts as UTF-16, but is damaged"],
    [
      "mixed encodings",
      Buffer.concat([Buffer.from("port: 10\n"), Buffer.from("host: a.example\n", "utf16le")]),
      "line 2",
    ],
  ])("refuses %s, and says why", (_, bytes, cause) => {
    expect(() => decodeText(bytes)).toThrow(cause);
  });
});
