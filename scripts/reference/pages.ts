import { join } from "node:path";

import { ROOT } from "../../src/base/program/installation.ts";
import { commandsPage } from "./commands.ts";
import { contractsPage } from "./contracts.ts";
import { decisionsPage } from "./decisions.ts";
import { errorsPage } from "./errors.ts";
import { httpApiPage } from "./httpApi.ts";
import { metricsPage } from "./metrics.ts";
import { sdkPage } from "./sdk.ts";
import { settingsPage } from "./settings.ts";

export const FOLDER = join(ROOT, "docs", "reference");

/** A page may depend only on committed files, so that every machine generates the same text. */
export const PAGES: Readonly<Record<string, () => string>> = {
  "http-api.md": httpApiPage,
  "sdk.md": sdkPage,
  "commands.md": commandsPage,
  "settings.md": settingsPage,
  "errors.md": errorsPage,
  "metrics.md": metricsPage,
  "contracts.md": contractsPage,
  "../adr/README.md": decisionsPage,
};
