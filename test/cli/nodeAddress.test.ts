import { describe, expect, it } from "vitest";

import { toMultiaddr } from "../../src/cli/staking/nodeAddress.ts";

describe("the address in a registration", () => {
  it.each([
    ["127.0.0.1:28700", "/ip4/127.0.0.1/tcp/28700"],
    ["v.example:7000", "/dns4/v.example/tcp/7000"],
    ["[2001:db8::1]:7000", "/ip6/2001:db8::1/tcp/7000"],
    ["/dns4/v.example/tcp/7000", "/dns4/v.example/tcp/7000"],
  ])("%s is %s", (text, address) => {
    expect(toMultiaddr(text)).toBe(address);
  });

  it.each([
    "",
    "v.example",
    "v.example:0",
    "v.example:65536",
    "1.2.3:7000",
    "https://v.example:7000",
    "/ip4/1.2.3.4/udp/7",
  ])("%j is refused with an example", (text) => {
    expect(() => toMultiaddr(text)).toThrow("such as v.example:7000");
  });
});
