import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { describe, expect, it } from "vitest";

import { FOLDER, PAGES } from "../../scripts/reference/pages.ts";

describe("docs/reference", () => {
  it.each(Object.entries(PAGES))("%s is up to date: if not, run `npm run reference`", (name, generate) => {
    expect(readFileSync(join(FOLDER, name), "utf8"), "run `npm run reference`").toBe(generate());
  });

  it("has only generated pages and their index", () => {
    expect(readdirSync(FOLDER).filter((name) => !(name in PAGES))).toEqual(["README.md"]);
  });
});
