import { systemClock } from "../../src/base/runtime/clock.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { DECODERS } from "./decoders.ts";
import { checkDecoder } from "./property.ts";

const ROUND = 5_000;

const { seconds } = commandLine(
  "fuzz",
  "feeds random and mutated bytes to every decoder; a failure prints its seed and a minimal input",
)
  .option("--seconds <n>", "how long to run", positive, 60)
  .parse()
  .opts<{ readonly seconds: number }>();
const untilMs = systemClock.monotonicMs() + seconds * 1_000;
let inputs = 0;
let failures = 0;
while (systemClock.monotonicMs() < untilMs) {
  for (const decoder of DECODERS) {
    const seed = Math.floor(systemRandom.fraction() * 2 ** 31);
    try {
      checkDecoder(decoder, ROUND, seed);
    } catch (error) {
      failures += 1;
      console.error(`${decoder.name}, seed ${String(seed)}:`, error);
    }
    inputs += ROUND;
  }
}
console.log(JSON.stringify({ decoders: DECODERS.length, inputs, failures }));
process.exitCode = failures === 0 ? 0 : 1;
