import type { Linter, Rule } from "eslint";

import { BANS, type Ban } from "./bans.ts";

/** The code that users run. */
export const PRODUCTION = ["src", "relayer", "localnet", "deploy", "page"];

/** These folders decide and never act, so they cannot read a clock or the network. */
export const PURE = ["src/base/codec", "src/protocol", "src/node/mempool"];

/** Only these may use `as`, to make branded types. */
export const BRANDING = [
  "src/base/codec",
  "src/protocol/scalars.ts",
  "src/protocol/Verified.ts",
  "src/base/crypto/hash.ts",
];

/** Only these may read the environment or `Math.random`. Everything else gets them as arguments, so that tests can replace them. */
export const OUTERMOST = ["src/base/runtime", "src/base/program", "src/cli", "localnet", "relayer/program.ts"];

/** Turns files and folders into ESLint's patterns. */
export function sourcesIn(paths: readonly string[]): string[] {
  return paths.map((path) => (path.endsWith(".ts") ? path : `${path}/**/*.{ts,tsx}`));
}

function ruleOf({ selectors, message }: Ban): Rule.RuleModule {
  return {
    create: (context) =>
      Object.fromEntries(
        selectors.map((selector) => [selector, (node: Rule.Node) => context.report({ node, message })]),
      ),
  };
}

/** Each ban is a rule of its own, because a second `no-restricted-syntax` for the same file would replace the first. */
export const BAN_CONFIGS: readonly Linter.Config[] = [
  { plugins: { crema: { rules: Object.fromEntries(Object.entries(BANS).map(([name, ban]) => [name, ruleOf(ban)])) } } },
  ...Object.entries(BANS).map(([name, { except, isEverywhere = false }]): Linter.Config => ({
    files: isEverywhere ? ["**/*.{ts,tsx}"] : sourcesIn(PRODUCTION),
    ignores: sourcesIn(except),
    rules: { [`crema/${name}`]: "error" },
  })),
];
