/** `npm run test:forks`: runs the contract tests under Glamsterdam. Arguments go to `hardhat test mocha`. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";

import { ROOT } from "../../localnet/tools.ts";

const hardhat = join(ROOT, "node_modules", "hardhat", "dist", "src", "cli.js");
const { status } = spawnSync(process.execPath, [hardhat, "test", "mocha", ...process.argv.slice(2)], {
  cwd: ROOT,
  env: { ...process.env, CREMA_TEST_L1_FORK: "amsterdam" },
  stdio: "inherit",
});
process.exitCode = status ?? 1;
