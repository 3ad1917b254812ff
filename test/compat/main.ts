/**
 * Checks that programs written against the release still work, and that its data still opens. See README.md.
 *
 *   npm run test:compat [-- surface | data]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Checks } from "./checks.ts";
import { checkData } from "./stored/checkData.ts";
import { git, Installation } from "./installation.ts";
import { keepLogsIn, stopAll } from "./program.ts";
import { openRelease } from "./release.ts";
import { checkSurface } from "./surface/checkSurface.ts";

const PARTS = { surface: checkSurface, data: checkData };

const chosen = process.argv.slice(2);
if (chosen.some((name) => !Object.hasOwn(PARTS, name))) {
  console.error(`usage: npm run test:compat [-- ${Object.keys(PARTS).join(" | ")}]`);
  process.exit(2);
}

const checks = new Checks();
const folder = mkdtempSync(join(tmpdir(), "crema-compat-"));
keepLogsIn(join(folder, "logs"));
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => {
    console.log(`interrupted; the data and the logs are in ${folder}`);
    void stopAll().then(() => process.exit(1));
  });
}

const versions = await checks.run("the release is installed", () => {
  const root = git(import.meta.dirname, "rev-parse", "--show-toplevel");
  return { released: openRelease(root), current: new Installation("the current version", root) };
});
for (const [name, check] of Object.entries(PARTS)) {
  if (versions !== undefined && (chosen.length === 0 || chosen.includes(name))) await check(checks, versions, folder);
}
await stopAll();

if (checks.hasFailed && versions !== undefined) console.log(`the data and the logs are in ${folder}`);
else rmSync(folder, { recursive: true });
// The SDK's clients keep their connections open, so the process would not end by itself.
process.stdout.write(`${checks.summary()}\n`, () => process.exit(checks.hasFailed ? 1 : 0));
