import { Command } from "commander";

new Command("chaos")
  .description("injects random faults, and prints a JSON report as its last line")
  .command("relayer", "a relayer's replicas, Redis, L1 and nodes", { executableFile: "relayer.ts" })
  .command("swap", "all processes involved in swaps between two chains", { executableFile: "swap.ts" })
  .command("upgrade", "a network of the release, which gets new software and new rules", {
    executableFile: "upgrade.ts",
  })
  .parse();
