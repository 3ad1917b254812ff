import tseslint from "typescript-eslint";

import { BAN_CONFIGS, BRANDING, OUTERMOST, PURE, sourcesIn } from "./scripts/lint/config.ts";

export default tseslint.config(
  {
    ignores: [
      "node_modules",
      "artifacts",
      "cache",
      "types",
      "coverage",
      "out-forge",
      "cache-forge",
      "data",
      "test/snapshots",
      "page/dist",
    ],
  },
  {
    files: ["**/*.ts", "**/*.tsx"],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: {
      parserOptions: { project: ["./tsconfig.json", "./page/tsconfig.json"], tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      "@typescript-eslint/consistent-type-imports": ["error", { fixStyle: "inline-type-imports" }],
      "@typescript-eslint/no-confusing-void-expression": ["error", { ignoreArrowShorthand: true }],
      "@typescript-eslint/no-redeclare": "off",
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
      "@typescript-eslint/switch-exhaustiveness-check": "error",
      eqeqeq: "error",
      "no-console": "error",
      "no-warning-comments": ["error", { terms: ["todo", "fixme", "xxx"], location: "anywhere" }],
      "no-restricted-syntax": [
        "error",
        "TSEnumDeclaration",
        "TSModuleDeclaration[kind='namespace']",
        "TSParameterProperty",
      ],
      "prefer-const": "error",
    },
  },
  ...BAN_CONFIGS,
  {
    files: sourcesIn(["src", "relayer", "localnet"]),
    ignores: sourcesIn(BRANDING),
    rules: { "@typescript-eslint/consistent-type-assertions": ["error", { assertionStyle: "never" }] },
  },
  {
    files: sourcesIn(["src", "relayer", "localnet"]),
    ignores: sourcesIn(OUTERMOST),
    rules: {
      "no-restricted-properties": [
        "error",
        { object: "Math", property: "random", message: "Take randomness from a Random." },
        { object: "process", property: "env", message: "Read settings through a config table." },
      ],
    },
  },
  {
    files: sourcesIn(PURE),
    rules: {
      "no-restricted-globals": ["error", "Date", "setTimeout", "setInterval", "fetch", "performance", "crypto"],
    },
  },
  {
    files: ["test/**/*.ts", "scripts/**/*.ts", "deploy/**/*.ts"],
    rules: {
      "@typescript-eslint/no-non-null-assertion": "off",
      "@typescript-eslint/no-unused-expressions": "off",
      "no-console": "off",
    },
  },
);
