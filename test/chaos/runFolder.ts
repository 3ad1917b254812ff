import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Holds everything that a run writes. It is written as the run goes, so even a run that is killed leaves it behind. */
export interface RunFolder {
  readonly path: string;
  /** Adds a line to `timeline.log`. */
  readonly note: (text: string) => void;
  /** Creates a folder, and returns its path. */
  folder(name: string): string;
  /** Writes a JSON file. If the value cannot be read, the timeline says why. */
  save(name: string, read: () => Promise<unknown>): Promise<void>;
  remove(): void;
}

export function createRunFolder(): RunFolder {
  const path = mkdtempSync(join(tmpdir(), "crema-chaos-"));
  const note = (text: string): void => {
    appendFileSync(join(path, "timeline.log"), `${new Date().toISOString()} ${text}\n`);
  };
  return {
    path,
    note,
    folder: (name) => {
      mkdirSync(join(path, name), { recursive: true });
      return join(path, name);
    },
    save: async (name, read) => {
      try {
        writeFileSync(join(path, name), JSON.stringify(await read()));
      } catch (error) {
        note(`could not save ${name}: ${String(error)}`);
      }
    },
    remove: () => {
      rmSync(path, { recursive: true, force: true });
    },
  };
}
