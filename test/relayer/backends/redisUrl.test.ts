import { expect, it } from "vitest";

import { parseSentinelUrl } from "../../../relayer/backends/redisUrl.ts";

it("parses Sentinel URLs with both passwords, and rejects other URLs", () => {
  const address = "rediss+sentinel://me:p%40ss@a.example:1,[::1],b/jobs?sentinelPassword=s%20s";
  expect(parseSentinelUrl(address)).toMatchObject({
    sentinels: [
      { host: "a.example", port: 1 },
      { host: "::1", port: 26_379 },
      { host: "b", port: 26_379 },
    ],
    name: "jobs",
    username: "me",
    password: "p@ss",
    sentinelPassword: "s s",
    enableTLSForSentinelMode: true,
  });
  expect(parseSentinelUrl("redis+sentinel://a/jobs")).toMatchObject({ username: undefined, password: undefined });
  for (const wrong of [
    "redis://a/jobs",
    "redis+sentinel://a",
    "redis+sentinel://a:x/jobs",
    "redis+sentinel://a,/jobs",
  ]) {
    expect(parseSentinelUrl(wrong)).toBeUndefined();
  }
});
