import { encodeBytes32String, hexlify, randomBytes, toUtf8Bytes, zeroPadBytes } from "ethers";
import { describe, expect, it } from "vitest";

import {
  isShownByFirstRelease,
  lookAlikeKeys,
  normalizeName,
  ProfileError,
  readProfile,
  tidyProfile,
  writeProfile,
} from "../../../src/l1/staking/profile.ts";

const wordOf = (text: string): string => zeroPadBytes(toUtf8Bytes(text), 32);

describe("STAKE-10: profiles of validators", () => {
  it.each([
    ["Old Ferry", "oldferry.example"],
    ["01node", "01node.com"],
    ["P2P.org", "p2p.org"],
    ["Smith & Sons", "xn--mller-kva.example"],
    ["O'Hara-Staking", "a.b.c.example"],
    ["x".repeat(31), `${"x".repeat(28)}.io`],
    ["Validator Partners", ""],
    ["", ""],
    ...["Staking Co.", "P2P.org (EU)", "stake_fish", "Café Staking", "Stake, Inc.", "St. Gallen", "Łódź"].map(
      (name) => [name, ""],
    ),
  ])("round-trips %j with %j", (name, website) => {
    expect(readProfile(writeProfile({ name, website }))).toEqual({ name, website });
  });

  it.each([
    ...["Оld Ferry", "Old\u202eFerry", "Old\u200bFerry", "Old  Ferry", " Old", "Old\n", "<b>Old</b>", "a/b", "é"],
    ...["7", "1 2", "Validator 7", "validator", "VaIidator 12", "Va1idator-3", "Validator7", "x\u0000y"],
    ...["Válidator_7", "Validator (7)", "Validator 7 (EU)", "Old (7)", "Old (Validator 7)", "Old (", "Old ()", "_Old"],
    ...["Cafe\u0301", "2×Old", "=1+1", 'Old "Ferry"', "Old..", "Old\u00a0Ferry", "Old (a) (b)"],
  ])("neither writes nor shows the name %j", (name) => {
    expect(() => writeProfile({ name, website: "" })).toThrow(ProfileError);
    expect(readProfile({ name: wordOf(name), website: wordOf("") }).name).toBe("");
  });

  it.each([
    ...["https://a.example", "a.example/path", "A.example", "user@a.example", "a.example:80", "1.2.3.4", "localhost"],
    ...["-a.example", "a-.example", "a..example", "javascript:alert(1)", "а.example"],
  ])("neither writes nor shows the website %j", (website) => {
    expect(() => writeProfile({ name: "", website })).toThrow(ProfileError);
    expect(readProfile({ name: wordOf(""), website: wordOf(website) }).website).toBe("");
  });

  it.each(["https://oneil.example/", "HTTP://ONeil.Example", "oneil.example/"])(
    "takes the domain from %s",
    (website) => {
      expect(tidyProfile({ name: "O’Neil Cafe\u0301", website })).toEqual({
        name: "O'Neil Café",
        website: "oneil.example",
      });
    },
  );

  it.each(["https://a.example/path", "https://a.example@b.example", "https://a.example:80", "ftp://a.example"])(
    "does not guess the domain of %s",
    (website) => {
      expect(() => writeProfile(tidyProfile({ name: "", website }))).toThrow(ProfileError);
    },
  );

  it("counts bytes", () => {
    expect(readProfile(writeProfile({ name: `x${"é".repeat(15)}`, website: "" })).name).toHaveLength(16);
    expect(() => writeProfile({ name: `xx${"é".repeat(15)}`, website: "" })).toThrow("counts as two");
  });

  it("does not let a remark hide a look-alike", () => {
    expect(lookAlikeKeys("Old Ferry (official)")).toEqual(["Old Ferry official", "Old Ferry"].map(normalizeName));
  });

  it("knows which names the first release shows", () => {
    expect(["Old Ferry", "", "Café", "Co."].map(isShownByFirstRelease)).toEqual([true, true, false, false]);
  });

  it("refuses 32 characters, and reads any bytes", () => {
    expect(() => writeProfile({ name: "x".repeat(32), website: "" })).toThrow("more than 31 characters");
    for (let i = 0; i < 100; i++) {
      const word = hexlify(randomBytes(32));
      expect(readProfile({ name: word, website: word })).toEqual({ name: "", website: "" });
    }
    expect(readProfile({ name: encodeBytes32String("ok"), website: `0x${"ff".repeat(32)}` }).name).toBe("ok");
  });

  it.each([
    ["Old Ferry", "0ld-Ferry"],
    ["Illium", "lllium"],
    ["Northwind", "Northvvind"],
    ["Barn", "Bam"],
    ["Café Øl", "Cafe_Ol."],
  ])("%j and %j look alike", (one, other) => {
    expect(normalizeName(one)).toBe(normalizeName(other));
  });
});
