import { countOption } from "../../src/base/program/options.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { FAULTS } from "./faults.ts";
import { hasPassed, runRelayerChaos } from "./relayerChaos.ts";

interface Options {
  readonly minutes: number;
  readonly seconds?: number;
  readonly seed: bigint;
  readonly flakyEndpoint?: boolean;
  readonly list?: boolean;
  readonly json?: boolean;
}

const options = commandLine(
  "chaos relayer",
  "injects random faults into a relayer; exit code 1 if anything is stuck or lost, or if a replica crashes",
)
  .option("--minutes <n>", "how long", positive, 5)
  .option("--seconds <n>", "duration in seconds, instead of --minutes", positive)
  .addOption(countOption("--seed <n>", "seed for the random faults", 1n))
  .option("--flaky-endpoint", "use a single L1 endpoint, on which a fifth of the requests fail")
  .option("--list", "list the faults and exit")
  .parse()
  .opts<Options>();
if (options.list) {
  console.log([...new Set(FAULTS.map(({ name }) => name))].join("\n"));
  process.exit(0);
}
const { seed, seconds = 60 * options.minutes } = options;
const say = options.json
  ? () => undefined
  : (text: string): void => {
      console.error(text);
    };
const report = await runRelayerChaos({ seconds, seed, isEndpointFlaky: options.flakyEndpoint === true, say });
if (report.folder !== undefined) console.error(`the run failed; its logs and state are in ${report.folder}`);
console.log(JSON.stringify(report));
process.exit(hasPassed(report) ? 0 : 1);
