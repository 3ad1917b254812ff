import { mkdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";

import * as z from "zod";

import { fromHex, toHex } from "../../base/codec/hex.ts";
import { toJson } from "../../base/codec/json.ts";
import { isHash, keccakHash, toHash, type Hash } from "../../base/crypto/hash.ts";
import { codeOf } from "../../base/runtime/errors.ts";
import { Serial } from "../../base/runtime/serial.ts";
import * as Header from "../../protocol/Header.ts";
import { Height } from "../../protocol/scalars.ts";
import { inForceOf, NO_ASSEMBLIES, type Chain, type ConfirmedChain } from "./confirmedChain.ts";
import * as Entry from "./entry.ts";
import type { ReadStep, Start } from "./readChain.ts";

/** Number of confirmed blocks between two checkpoints. */
export const CHECKPOINT_BLOCKS = 100n;
/** At one block per second, this covers seven hours. */
export const CHECKPOINTS_MAX = 256;
/** Each checkpoint takes a few hundred bytes. Settings can take up to 16 KiB, but rarely change. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
const VERSION = 1;

/** A position in the namespace from which a reader can continue. */
export interface Checkpoint extends Start {
  /** Hash of the Crema block at `height`. A mismatch means that Crema was resumed, and everything must be read again. */
  readonly block: Hash;
}

const hash = z.string().refine(isHash).transform(toHash);
const integer = z
  .string()
  .regex(/^\d{1,20}$/)
  .transform(BigInt);
const blockId = z.object({ number: integer, hash });
const schema = z.object({
  version: z.literal(VERSION),
  chain: z.string(),
  /** The settings entries that the checkpoints refer to. */
  settings: z.array(z.string()),
  checkpoints: z
    .array(
      z.object({
        height: integer,
        block: hash,
        begin: blockId,
        hasBegun: z.boolean(),
        head: blockId,
        submitter: z.int().optional(),
        settings: z.int().optional(),
        settingsAtMs: integer,
      }),
    )
    .max(CHECKPOINTS_MAX),
});

/**
 * Persists positions in the namespace, so that a sidecar does not have to reread twenty minutes of blocks after a restart. The
 * file does not need to survive a power failure, because a corrupt file is ignored.
 */
export class Checkpoints {
  readonly #file: string;
  readonly #chain: Chain;
  /** Ordered by height. */
  #all: readonly Checkpoint[];
  /** The state before the Crema block that is being read. */
  #before: ConfirmedChain | undefined;
  /** Whether a checkpoint is waiting for a Crema block before which no parts are pending. */
  #isDue = false;
  readonly #saves = new Serial();

  private constructor(file: string, chain: Chain, all: readonly Checkpoint[]) {
    this.#file = file;
    this.#chain = chain;
    this.#all = all;
  }

  /** Loads the file. If it cannot be used, `ignored` gives the reason. */
  static async open(file: string, chain: Chain): Promise<{ checkpoints: Checkpoints; ignored: string | undefined }> {
    const loaded = await load(file, chain);
    const isUsed = typeof loaded !== "string";
    return { checkpoints: new Checkpoints(file, chain, isUsed ? loaded : []), ignored: isUsed ? undefined : loaded };
  }

  /** The latest checkpoint whose confirmed head is at or below `number`. */
  newestNotAbove(number: bigint): Checkpoint | undefined {
    return this.#all.findLast(({ state }) => state.head.number <= number);
  }

  /** Call this with every step of `readChain`. Rejects if a new checkpoint cannot be written. */
  async take({ state, outcome, header }: Pick<ReadStep, "state" | "outcome" | "header">): Promise<void> {
    const before = this.#before;
    // A Crema block ends with a step without an outcome.
    if (outcome !== undefined) return;
    this.#before = state;
    if (before?.hasBegun !== true) return;
    this.#isDue ||= isDue(before.head.number, state.head.number);
    // The file holds no parts, so a reader that continued between two of them would miss their block.
    if (!this.#isDue || before.assemblies.size > 0) return;
    this.#isDue = false;
    const checkpoint = { state: before, height: Height(header.height), block: Header.hash(header) };
    const older = this.#all.filter(({ height }) => height < header.height);
    this.#all = [...older, checkpoint].slice(-CHECKPOINTS_MAX);
    await this.#save();
  }

  /** Deletes all checkpoints. */
  async clear(): Promise<void> {
    this.#all = [];
    this.#before = undefined;
    await this.#save();
  }

  async #save(): Promise<void> {
    const text = encode(this.#chain, this.#all);
    await this.#saves.run(async () => {
      const [file, temporary] = [this.#file, `${this.#file}.new`];
      await mkdir(dirname(file), { recursive: true });
      // Neither name may be blocked by a folder, or by a file of another user.
      await rm(temporary, { recursive: true, force: true });
      await writeFile(temporary, text, { mode: 0o600 });
      await rename(temporary, file).catch(async () => {
        await rm(file, { recursive: true, force: true });
        await rename(temporary, file);
      });
    });
  }
}

function isDue(from: bigint, to: bigint): boolean {
  return from / CHECKPOINT_BLOCKS !== to / CHECKPOINT_BLOCKS;
}

function nameOf({ genesis, namespace, owner }: Chain): string {
  return `${genesis} ${String(namespace)} ${toHex(owner)}`;
}

function checksum(body: string): Hash {
  return keccakHash(new TextEncoder().encode(body));
}

function encode(chain: Chain, all: readonly Checkpoint[]): string {
  const settings = new Map<string, Entry.SettingsEntry>();
  for (const { state } of all)
    if (state.settings !== undefined) settings.set(state.settings.hash, state.settings.entry);
  const places = [...settings.keys()];
  const checkpoints = all.map(({ height, block, state }) => {
    const place = state.settings === undefined ? undefined : places.indexOf(state.settings.hash);
    return { height, block, ...state, settings: place, assemblies: undefined };
  });
  const entries = [...settings.values()].map((entry) => toHex(Entry.encode(entry)));
  const body = toJson({ version: VERSION, chain: nameOf(chain), settings: entries, checkpoints });
  return `${checksum(body)}\n${body}\n`;
}

/** The checkpoints, or the reason why there are none. */
async function load(file: string, chain: Chain): Promise<readonly Checkpoint[] | string> {
  try {
    if ((await stat(file)).size > FILE_BYTES_MAX) return "the file is too large";
    const [sum, body = ""] = (await readFile(file, "utf8")).split("\n");
    if (sum !== checksum(body)) return "the file is corrupt";
    const parsed = schema.safeParse(JSON.parse(body));
    if (!parsed.success) return "the file was written by a different version";
    if (parsed.data.chain !== nameOf(chain)) return "the file belongs to a different chain or owner";
    const settings = parsed.data.settings.map((entry) => {
      const decoded = Entry.decode(fromHex(entry));
      return decoded?.kind === "settings" ? inForceOf(decoded) : undefined;
    });
    return parsed.data.checkpoints.map(({ height, block, settings: place, submitter, ...rest }) => ({
      height: Height(height),
      block,
      state: {
        ...rest,
        submitter,
        assemblies: NO_ASSEMBLIES,
        settings: place === undefined ? undefined : settings[place],
      },
    }));
  } catch (error) {
    const isMissing = codeOf(error) === "ENOENT";
    return isMissing ? "the file does not exist yet" : `the file cannot be read: ${String(error)}`;
  }
}
