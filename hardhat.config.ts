import { createRequire } from "node:module";

import { defineConfig } from "hardhat/config";
import toolbox from "@nomicfoundation/hardhat-toolbox-mocha-ethers";

const require = createRequire(import.meta.url);

// Use the compiler from the solc package, so that Hardhat does not have to download one.
const SOLC_PATH = require.resolve("solc/soljson.js");
const { version: SOLC_VERSION } = require("solc/package.json") as { version: string };

const compiler = {
  version: SOLC_VERSION,
  path: SOLC_PATH,
  settings: {
    evmVersion: "osaka",
    viaIR: true,
    optimizer: { enabled: true, runs: 10_000 },
  },
};

/** These contracts are near the size limit, so they are optimized for size more than for gas. */
const LARGE = ["contracts/StakeTable.sol", "contracts/L1LightClient.sol", "contracts/RemoteLightClient.sol"];
const compact = { ...compiler, settings: { ...compiler.settings, optimizer: { enabled: true, runs: 500 } } };
const profile = { compilers: [compiler], overrides: Object.fromEntries(LARGE.map((path) => [path, compact])) };

export default defineConfig({
  plugins: [toolbox],
  paths: { sources: "contracts", tests: { mocha: "test/contracts", solidity: "test/contracts" } },
  solidity: { profiles: { default: profile, production: { ...profile, isolated: true } } },
  networks: {
    default: { type: "edr-simulated", chainType: "l1", hardfork: "osaka", allowUnlimitedContractSize: false },
    osaka: { type: "edr-simulated", chainType: "l1", hardfork: "osaka" },
  },
  test: { mocha: { timeout: 120_000, parallel: true, jobs: 2 }, solidity: { fuzz: { runs: 1000, seed: "0x1" } } },
  typechain: { outDir: "types/ethers-contracts" },
});
