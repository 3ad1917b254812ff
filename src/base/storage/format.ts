import { existsSync } from "node:fs";
import { join } from "node:path";

import { readStart } from "../config/readStart.ts";
import { isPathError } from "../runtime/errors.ts";
import { EXIT_CONFIG, ExpectedError } from "../runtime/exitCode.ts";

/**
 * FORMAT-1: every store has a format version, and a release opens only the versions that it knows. A store that has no
 * version field of its own gets a marker, which is the line `crema format <version>`. It is the first line of a file, or of
 * the file `FORMAT` in a folder. Version 1 has no marker, so its files stay exactly as the first release wrote them.
 */

export const FORMAT_FILE = "FORMAT";

const MARKER = /^crema format ([1-9]\d{0,8})\s/;
const MARKER_BYTES_MAX = 32;

export interface Format {
  /** What is stored, for messages: "the block store". */
  readonly name: string;
  /** The newest version that this release reads. */
  readonly version: number;
}

/** The data is not damaged, so nothing may delete it, set it aside or write to it. */
export class UnknownFormatError extends ExpectedError {
  override readonly name = "UnknownFormatError";
  readonly path: string;
  /** Null if the marker is there, but cannot be understood. */
  readonly found: number | null;
  readonly supported: number;

  constructor({ name, version }: Format, path: string, found: number | null) {
    const stated = found === null ? "has a format marker that cannot be read" : `has format version ${String(found)}`;
    super(
      `${name} (${path}) ${stated}, and this release supports up to version ${String(version)}. ` +
        "It was left as it is. Run the release that wrote it, or a later one",
    );
    this.path = path;
    this.found = found;
    this.supported = version;
  }

  override get exitCode(): number {
    return EXIT_CONFIG;
  }
}

/** For a store that states its version itself. Throws `UnknownFormatError` if that is a later one. */
export function checkFormat(format: Format, path: string, found: number): void {
  if (found > format.version) throw new UnknownFormatError(format, path, found);
}

/** Call this before anything in the folder is opened or repaired. Throws `UnknownFormatError`. */
export function checkFolderFormat(format: Format, folder: string): void {
  const start = startOf(join(folder, FORMAT_FILE));
  if (start === undefined) return;
  const found = versionIn(start);
  // Only a later release writes this file, so even a damaged one rules out version 1.
  if (found === undefined) throw new UnknownFormatError(format, join(folder, FORMAT_FILE), null);
  checkFormat(format, folder, found);
}

/** Throws `UnknownFormatError`. */
export function checkFileFormat(format: Format, file: string): void {
  checkFormat(format, file, versionIn(startOf(file) ?? "") ?? 1);
}

function versionIn(start: string): number | undefined {
  const digits = MARKER.exec(`${start}\n`)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Undefined if there is no such file, and empty if it cannot be read. */
function startOf(file: string): string | undefined {
  try {
    return readStart(file, MARKER_BYTES_MAX).bytes.toString("latin1");
  } catch (error) {
    if (isPathError(error)) return existsSync(file) ? "" : undefined;
    throw error;
  }
}
