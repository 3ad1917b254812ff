import { describe, expect, it } from "vitest";

import { displayUrl, requestTo, urlBelow, withoutSecrets } from "../../../src/base/http/httpAddress.ts";

describe("ETH-17: secrets in addresses", () => {
  it("moves the decoded username and password into a header", () => {
    const basic = (pair: string) => ({ authorization: `Basic ${Buffer.from(pair).toString("base64")}` });
    expect(requestTo("https://user:p%40ss@l1.example/v3?a=b")).toEqual({
      url: "https://l1.example/v3?a=b",
      headers: basic("user:p@ss"),
    });
    expect(requestTo("https://token@l1.example").headers).toEqual(basic("token:"));
    expect(requestTo("https://us%er:pä@l1.example").headers).toEqual(basic("us%er:pä"));
    expect(requestTo("https://l1.example/v3")).toEqual({ url: "https://l1.example/v3", headers: {} });
  });

  it("displays only an endpoint's origin", () => {
    expect(displayUrl("https://user:secret@l1.example/v3/KEY?token=x")).toBe("https://l1.example");
    expect(displayUrl("wss://user:secret@l1.example/KEY")).toBe("wss://l1.example");
    expect(displayUrl("not an address")).toBe("(unreadable address)");
  });

  it.each([
    ["https://user:p%40ss@l1.example", "wrong password p@ss (p%40ss) of https://user:p%40ss@l1.example"],
    ["https://l1.example/v3/c0ffee", "no project c0ffee"],
    ["https://l1.example/?apikey=c0ffee", "key c0ffee is inactive"],
    ["not an address c0ffee", "cannot parse not an address c0ffee"],
  ])("%s: redacts secrets that an endpoint echoes", (address, text) => {
    expect(withoutSecrets(text, address)).not.toMatch(/p@ss|p%40ss|c0ffee/);
  });
});

describe("a route below a user's URL", () => {
  it.each([
    ["http://a.example", "/v1/status", "http://a.example/v1/status"],
    ["http://a.example:81/", "v1/status", "http://a.example:81/v1/status"],
    ["https://a.example/crema", "/v1/status", "https://a.example/crema/v1/status"],
    ["https://a.example/x/crema//", "/v1/status", "https://a.example/x/crema/v1/status"],
    ["https://a.example/crema/?key=a%20b#top", "/v1/status", "https://a.example/crema/v1/status?key=a%20b"],
    ["wss://a.example/crema?key=1", "/v1/stream?from=2&to=3", "wss://a.example/crema/v1/stream?key=1&from=2&to=3"],
    ["http://[::1]:81/a%2Fb", "/v1/blocks?from=2", "http://[::1]:81/a%2Fb/v1/blocks?from=2"],
  ])("%s and %s", (base, path, expected) => {
    expect(urlBelow(base, path)).toBe(expected);
  });

  it("keeps the credentials for the request's header", () => {
    expect(requestTo(urlBelow("https://user:p%40ss@a.example/crema", "/status"))).toEqual({
      url: "https://a.example/crema/status",
      headers: { authorization: `Basic ${btoa("user:p@ss")}` },
    });
  });
});
