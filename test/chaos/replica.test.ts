import { expect, it } from "vitest";

import { isCrash } from "./replica.ts";

it("counts every exit of a replica as a crash, unless Redis was down when it started", () => {
  const down = "exit code 1: Redis is not responding: read ECONNRESET";
  expect(isCrash(down, [])).toBe(false);
  expect(isCrash(down, [{ msg: "ready" }])).toBe(true);
  for (const how of [
    "exit code 1: Error: Command timed out",
    "exit code 2: another sender",
    "exit code 0: ",
    "SIGSEGV",
  ])
    expect(isCrash(how, [])).toBe(true);
});
