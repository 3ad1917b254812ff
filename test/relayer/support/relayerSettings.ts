import { writeFileSync } from "node:fs";
import { join } from "node:path";

import type { AddressBook } from "../../../src/l1/deployment/addressBook.ts";

export interface RelayerSettings {
  readonly book: AddressBook;
  readonly l1Urls: readonly string[];
  readonly nodeUrls: readonly string[];
  readonly dataDir: string;
  readonly key: string;
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * Writes the address book, and returns the environment of a relayer that reacts quickly. Its queue is the default one: a
 * private Redis if there is a server on PATH, which is far cheaper to start than PGlite.
 */
export function prepareEnvironment(settings: RelayerSettings): Readonly<Record<string, string>> {
  const book = join(settings.dataDir, "addresses.json");
  writeFileSync(book, JSON.stringify(settings.book));
  return {
    PATH: process.env["PATH"] ?? "",
    CREMA_L1_URLS: settings.l1Urls.join(","),
    CREMA_ADDRESS_BOOK: book,
    CREMA_NODE_URLS: settings.nodeUrls.join(","),
    CREMA_DATA_DIR: settings.dataDir,
    CREMA_RELAYER_KEY: settings.key,
    CREMA_POLL_MS: "100",
    CREMA_BUMP_AFTER_MS: "2000",
    CREMA_REBROADCAST_AFTER_MS: "1000",
    CREMA_HTTP_PORT: "0",
    CREMA_ROTATE: "false",
    CREMA_LOCK_TTL_MS: "2000",
    CREMA_LOG_LEVEL: "debug",
    ...settings.env,
  };
}
