import { toHex } from "../../base/codec/hex.ts";
import { ConfigError } from "../../base/config/configTable.ts";
import { ED25519_SEED_BYTES, ed25519KeyOf } from "../../base/crypto/ed25519.ts";
import { readKeyText } from "../../base/program/keystore.ts";
import { parseSecret } from "../../base/program/secrets.ts";
import { codeOf, isPathError, messageOf } from "../../base/runtime/errors.ts";
import { systemRandom } from "../../base/runtime/random.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";

export interface Key {
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
}

/** Creates a key, and writes its seed to a new file. Returns the public key. */
export function makeKeyFile(path: string): Uint8Array {
  const seed = systemRandom.bytes(ED25519_SEED_BYTES);
  try {
    writeFileDurably(path, `${toHex(seed)}\n`, { mode: 0o600, exclusive: true });
  } catch (error) {
    if (!isPathError(error)) throw error;
    const isThere = codeOf(error) === "EEXIST";
    throw new ConfigError([isThere ? `${path} exists, and a key is never overwritten` : messageOf(error)]);
  }
  return ed25519KeyOf(seed);
}

export async function readKeyFile(path: string): Promise<Key> {
  const seed = parseSecret(await readKeyText(path), path);
  if ("reason" in seed) {
    throw new ConfigError([`${path} does not contain a key from \`crema op-sidecar keygen\`: ${seed.reason}`]);
  }
  return { seed, publicKey: ed25519KeyOf(seed) };
}
