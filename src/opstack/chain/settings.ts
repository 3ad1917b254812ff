import * as z from "zod";

import { canonicalJson } from "../../base/codec/canonicalJson.ts";
import { fromHex } from "../../base/codec/hex.ts";
import { hexText } from "../../base/codec/schemas.ts";
import { keccakHash, toHash, type Hash } from "../../base/crypto/hash.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";

/** Maximum number of checkers per chain. */
export const CHECKERS_MAX = 16;
/** Maximum size of the settings as JSON, in bytes. */
export const SETTINGS_BYTES_MAX = 16 * 1024;
const FORKS_MAX = 64;

const word = hexText({ bytes: 32, isLowerCase: true });
const hash = word.transform(toHash);

/** Unknown fields are refused: settings are signed rules, and sidecars that skipped a rule would follow different chains. */
const schema = z
  .strictObject({
    /** Must be higher than in all earlier settings. */
    serial: z.int().min(1),
    /** How many checkers must sign a block. */
    signatures: z.int().min(1),
    checkers: z
      .array(z.strictObject({ name: z.string().min(1).max(64), key: word }))
      .min(1)
      .max(CHECKERS_MAX),
    /** When each fork begins, in seconds since 1970. Names are as in op-node's rollup config, without `_time`. */
    forks: z.record(z.string().regex(/^[a-z][a-z0-9_]{0,31}$/), z.int().min(0)),
    /**
     * If present, the committee orders the user transactions, and checkers sign only blocks that follow that order (ORDER-1 to
     * ORDER-7).
     */
    order: z.literal("committee").optional(),
    /** CHAIN-5: the block that the chain continues from. */
    continueFrom: z.strictObject({ number: z.int().min(0), hash }).optional(),
  })
  .refine(({ signatures, checkers }) => signatures <= checkers.length, "more signatures than checkers")
  .refine(({ checkers }) => new Set(checkers.map(({ key }) => key)).size === checkers.length, "duplicate checker key")
  .refine(
    ({ checkers }) => new Set(checkers.map(({ name }) => name)).size === checkers.length,
    "duplicate checker name",
  )
  .refine(({ forks }) => Object.keys(forks).length <= FORKS_MAX, "too many forks");

/** The settings that all sidecars of a chain share (CHAIN-4). */
export type Settings = Readonly<z.output<typeof schema>>;

/** The settings are invalid. Each problem names the field. */
export class SettingsError extends SetupError {
  override readonly name = "SettingsError";

  constructor(problems: readonly string[]) {
    super(`invalid settings: ${problems.join("; ")}`);
  }
}

/** Validates parsed JSON. Throws `SettingsError`. */
export function parse(value: unknown): Settings {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  throw new SettingsError(result.error.issues.map(({ path, message }) => `${path.join(".")}: ${message}`));
}

export function encode(settings: Settings): Uint8Array {
  return new TextEncoder().encode(toJson(settings));
}

function toJson({ continueFrom, order, ...rest }: Settings): string {
  return canonicalJson({ ...rest, ...(order && { order }), ...(continueFrom && { continueFrom }) });
}

/** Undefined unless the bytes are the canonical JSON of valid settings. */
export function decode(bytes: Uint8Array): Settings | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    const settings = parse(JSON.parse(text));
    return toJson(settings) === text ? settings : undefined;
  } catch {
    return undefined;
  }
}

export function hashOf(settings: Settings): Hash {
  return keccakHash(encode(settings));
}

export function keyOf({ key }: { readonly key: string }): Uint8Array {
  return fromHex(key);
}
