import type { Command } from "commander";
import { describe, expect, it } from "vitest";

import { l1Address, recipientAddress, percentage, tokenAmount } from "../../src/base/program/options.ts";
import { createToken } from "../../src/cli/output/format.ts";
import { createProgram } from "../../src/cli/program.ts";

const ADDRESS = "0x90F79bf6EB2c4f870365E785982E1f101E93b906";

describe("addresses on the command line", () => {
  it("are accepted with a valid checksum or without one", () => {
    const lowerCase = ADDRESS.toLowerCase();
    expect([l1Address(ADDRESS), l1Address(lowerCase)]).toEqual([lowerCase, lowerCase]);
  });

  it("must have a checksum if they receive money or control", () => {
    expect(recipientAddress(ADDRESS)).toBe(ADDRESS.toLowerCase());
    for (const text of [ADDRESS.toLowerCase(), `0x${ADDRESS.slice(2).toUpperCase()}`]) {
      expect(() => recipientAddress(text)).toThrow("has no checksum");
    }
  });

  it.each([
    ["stake", "transfer-ticket", "--recipient"],
    ["validator", "offer", "--to"],
    ["register", "sign", "--operator"],
  ])("must have a checksum in %s %s %s", (group, name, flag) => {
    const find = (parent: Command | undefined, wanted: string) =>
      parent?.commands.find((each) => each.name() === wanted);
    const option = find(find(createProgram(), group), name)?.options.find(({ long }) => long === flag);
    expect(() => option?.parseArg?.(ADDRESS.toLowerCase(), "")).toThrow("has no checksum");
  });

  it.each([
    ["a wrong digit", `${ADDRESS.slice(0, -1)}9`, "contains a typo"],
    ["a missing digit", ADDRESS.slice(0, -1), "40 hexadecimal digits"],
    ["no 0x", ADDRESS.slice(2), "40 hexadecimal digits"],
  ])("are refused with %s", (_title, text, sentence) => {
    for (const parse of [l1Address, recipientAddress]) expect(() => parse(text)).toThrow(sentence);
  });
});

describe("amounts and percentages on the command line", () => {
  it("parses token amounts and percentages", () => {
    expect(["1500.5", "1,500.5", "0.000001"].map(tokenAmount)).toEqual(["1500.5", "1500.5", "0.000001"]);
    expect(["0%", "2.25%", "2.5%", "100%"].map(percentage)).toEqual([0, 225, 250, 10_000]);
  });

  it.each(["1,5", "1.500,5", "1e18", "-1", "0", "0.0", "", "1 500", "5%", ".5"])("rejects the amount %j", (text) => {
    expect(() => tokenAmount(text)).toThrow("expected");
  });

  it.each(["0,500", "0,001", "00,250"])(
    "does not mistake the decimal comma in %j for a thousands separator",
    (text) => {
      expect(() => tokenAmount(text)).toThrow("such as 1500.5");
    },
  );

  it.each(["5", "500", "100.01%", "101%", "2.255%", "-1%", "%"])("rejects the percentage %j", (text) => {
    expect(() => percentage(text)).toThrow("such as 5%");
  });
});

describe("token amounts", () => {
  const token = createToken("CRE\u001b[2JMA\u202e");

  it("use full precision for payments and four decimals for display", () => {
    const amount = token.parse("1234567.123456789");
    expect([token.exact(amount), token.show(amount), token.plain(amount)]).toEqual([
      "1,234,567.123456789 CRE[2JMA",
      "1,234,567.1235 CRE[2JMA",
      "1234567.123456789",
    ]);
    expect(token.show(1n)).toBe("0.000000000000000001 CRE[2JMA");
  });

  it("cannot have more decimals than the token", () => {
    expect(() => createToken("USD").parse("0.0000000000000000001")).toThrow("USD supports 18");
  });
});
