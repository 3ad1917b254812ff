import { z } from "zod";

import { fromHex, toHex } from "../../base/codec/hex.ts";
import { hexText } from "../../base/codec/schemas.ts";
import { PUBLIC_KEY_BYTES } from "../../base/crypto/bls.ts";
import { toHash } from "../../base/crypto/hash.ts";
import type { FileSystem } from "../../base/storage/fileSystem.ts";
import { checkFormat, type Format } from "../../base/storage/format.ts";
import { ProtectionRecordError } from "../../base/storage/recordFiles.ts";
import { Epoch, U64_MAX } from "../../protocol/scalars.ts";
import { createProtectionRecord, openProtectionRecord, type ProtectedKey } from "./protectionRecord.ts";
import { closedUpTo, highestEpoch } from "./slashingProtection.ts";

/**
 * Moves a key's signing record to another machine, similar to EIP-3076. Exporting disables the local record before
 * returning. The importer signs only in epochs above `closedEpoch`, so it does not need the individual votes.
 */

const FORMAT = "crema-slashing-protection";
const FORMAT_VERSION = "1";
export const INTERCHANGE_BYTES_MAX = 4 * 1024;

const schema = z.object({
  format: z.literal(FORMAT),
  version: z.literal(FORMAT_VERSION),
  genesisHash: hexText({ bytes: 32, isLowerCase: true }).transform(toHash),
  publicKey: hexText({ bytes: PUBLIC_KEY_BYTES, isLowerCase: true }),
  closedEpoch: z
    .string()
    .regex(/^(?:0|[1-9][0-9]{0,19})$/)
    .transform((text) => BigInt(text))
    .refine((value) => value <= U64_MAX, "must fit in uint64"),
});

const EXPORT_FORMAT: Format = { name: "the export", version: Number(FORMAT_VERSION) };
const versioned = z.object({
  format: z.string().regex(/^crema-[a-z-]{1,32}$/),
  version: z.string().regex(/^\d{1,9}$/),
});

/** The file is not a valid export. */
export class InterchangeError extends Error {
  override readonly name = "InterchangeError";
}

/** Parses JSON and validates it against `schema`. Throws `InterchangeError` and `UnknownFormatError`. */
export function parseJson<Schema extends z.ZodType>(schema: Schema, text: string, lengthMax: number): z.output<Schema> {
  if (text.length > lengthMax) {
    throw new InterchangeError(`${String(text.length)} characters exceed ${String(lengthMax)}`);
  }
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new InterchangeError("not JSON");
  }
  const stated = versioned.safeParse(value).data;
  if (stated !== undefined) checkFormat(EXPORT_FORMAT, stated.format, Number(stated.version));
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw new InterchangeError(z.prettifyError(parsed.error));
  return parsed.data;
}

/**
 * Permanently disables a record and returns it as JSON. The record must not be in use. The export can be repeated if
 * its output is lost. Throws `ProtectionRecordError`.
 */
export async function exportProtection(fileSystem: FileSystem, directory: string, key: ProtectedKey): Promise<string> {
  const record = await openProtectionRecord(fileSystem, directory, key);
  try {
    await record.change((state) => {
      state.disabled ??= "exported";
    });
    const exported: z.input<typeof schema> = {
      format: FORMAT,
      version: FORMAT_VERSION,
      genesisHash: key.genesis,
      publicKey: toHex(key.publicKey),
      closedEpoch: String(highestEpoch(record.state)),
    };
    return `${JSON.stringify(exported, undefined, 2)}\n`;
  } finally {
    await record.close();
  }
}

/**
 * Creates the record of a key from an export, or adds the export to an existing record. In both cases, the key signs only in later
 * epochs, and only after peers have confirmed the current one. Throws `InterchangeError` and `ProtectionRecordError`.
 */
export async function importProtection(
  fileSystem: FileSystem,
  directory: string,
  key: ProtectedKey,
  text: string,
): Promise<void> {
  const { genesisHash, publicKey, closedEpoch } = parseJson(schema, text, INTERCHANGE_BYTES_MAX);
  if (genesisHash !== key.genesis) {
    const detail = `the export is for genesis ${genesisHash}, not ${key.genesis}`;
    throw new ProtectionRecordError("other-genesis", directory, detail);
  }
  if (publicKey !== toHex(key.publicKey)) {
    throw new ProtectionRecordError("other-key", directory, "the export is for a different key");
  }
  const closed = Epoch(closedEpoch);
  try {
    await createProtectionRecord(fileSystem, directory, closedUpTo(closed, genesisHash, fromHex(publicKey)));
  } catch (error) {
    if (!(error instanceof ProtectionRecordError) || error.fault !== "exists") throw error;
    await addToRecord(fileSystem, directory, key, closed);
  }
}

async function addToRecord(
  fileSystem: FileSystem,
  directory: string,
  key: ProtectedKey,
  closedEpoch: Epoch,
): Promise<void> {
  const record = await openProtectionRecord(fileSystem, directory, key);
  try {
    await record.change((state) => {
      const known = highestEpoch(state);
      state.epochFloor = known > closedEpoch ? known : closedEpoch;
      state.forgottenEpoch = state.epochFloor;
      state.awaitsPeers = true;
      // Votes of closed epochs no longer matter.
      state.views.clear();
      if (state.disabled === "exported") state.disabled = undefined;
    });
  } finally {
    await record.close();
  }
}
