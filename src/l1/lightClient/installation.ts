import type { Provider } from "ethers";

import { concatBytes, fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { keyHash, PUBLIC_KEY_BYTES } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Committee from "../../protocol/Committee.ts";
import { L1DataError } from "../rpc/l1Errors.ts";

/**
 * Arguments for the light client's `install`, which writes a committee's keys to a file: the code of a contract. Keys that are
 * already in another committee's file are referenced instead of written again.
 */

/** The file with the keys of one committee. */
export interface KeyFile {
  readonly commitment: bigint;
  /** The account whose code is the file. */
  readonly account: string;
  /** Hashes of the keys stored in this file, in order. */
  readonly keys: readonly Hash[];
  /** Number of other files that it references. */
  readonly sources: number;
}

/** Arguments of `install`, in the format that ethers expects. */
export type InstallArguments = [createdAt: bigint, members: Hex, newKeys: Hex, files: bigint[], places: Hex];

/**
 * References as few files as possible, starting with the one that has the most keys. All other keys are written, including
 * those in the committee's own file, which this call replaces.
 */
export function installArguments(
  committee: Pick<Committee.Committee, "createdAt" | "members">,
  files: readonly KeyFile[],
): InstallArguments {
  const members = committee.members.map(({ key }) => ({ key, hash: keyHash(key) }));
  const missing = new Set(members.map(({ hash }) => hash));
  const own = Committee.commitment(committee);
  const others = files.filter(({ commitment }) => commitment !== own);
  const places = new Map<Hash, readonly [file: number, key: number]>();
  const used: bigint[] = [];
  for (let best = fileWithMostKeys(others, missing); best !== undefined; best = fileWithMostKeys(others, missing)) {
    used.push(best.commitment);
    best.keys.forEach((hash, number) => {
      if (missing.delete(hash)) places.set(hash, [used.length, number]);
    });
  }
  const fresh = members.filter(({ hash }) => missing.has(hash));
  fresh.forEach(({ hash }, number) => places.set(hash, [0, number]));
  return [
    committee.createdAt,
    toHex(Committee.encodeMembers(committee)),
    toHex(concatBytes(...fresh.map(({ key }) => key))),
    used,
    toHex(Uint8Array.from(members.flatMap(({ hash }) => [...(places.get(hash) ?? [])]))),
  ];
}

/** Returns the file that contains the most of these keys, or undefined if no file contains any. */
function fileWithMostKeys(files: readonly KeyFile[], wanted: ReadonlySet<Hash>): KeyFile | undefined {
  let [best, most]: [KeyFile | undefined, number] = [undefined, 0];
  for (const file of files) {
    const count = file.keys.filter((hash) => wanted.has(hash)).length;
    if (count > most) [best, most] = [file, count];
  }
  return best;
}

/** A light client on any chain. Returns the account of a committee's file, or zero if the committee was never installed. */
export interface KeyFileSource {
  fileOf(commitment: bigint): Promise<string>;
}

/** The files of the committees that were installed. */
export async function readKeyFiles(
  lightClient: KeyFileSource,
  provider: Pick<Provider, "getCode">,
  committees: readonly Committee.Committee[],
): Promise<readonly KeyFile[]> {
  const read = committees.map(async (committee) => {
    const commitment = Committee.commitment(committee);
    const account = await lightClient.fileOf(commitment);
    return BigInt(account) === 0n ? [] : [parseKeyFile(commitment, account, await provider.getCode(account))];
  });
  return (await Promise.all(read)).flat();
}

/** The layout of a file, see `CommitteeFile.sol`. */
const SOURCES_AT = 8;
export const KEY_COUNT_AT = 9;
export const KEYS_AT = 110;

function parseKeyFile(commitment: bigint, account: string, code: string): KeyFile {
  const bytes = fromHex(code);
  const count = bytes[KEY_COUNT_AT] ?? 0;
  if (bytes.length < KEYS_AT + count * PUBLIC_KEY_BYTES) throw new L1DataError(`${account} is not a committee file`);
  const keys = Array.from({ length: count }, (_, number) => {
    const start = KEYS_AT + number * PUBLIC_KEY_BYTES;
    return keyHash(bytes.subarray(start, start + PUBLIC_KEY_BYTES));
  });
  return { commitment, account, keys, sources: bytes[SOURCES_AT] ?? 0 };
}
