import { SetupError } from "./exitCode.ts";

/** The configuration is invalid. Each problem is a sentence that names the setting and where it was set. */
export class ConfigError extends SetupError {
  override readonly name = "ConfigError";
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(`the configuration cannot be used:\n${problems.map((problem) => `  - ${problem}`).join("\n")}`);
    this.problems = problems;
  }
}
