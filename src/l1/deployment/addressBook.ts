import { z } from "zod";

import { hexText } from "../../base/codec/schemas.ts";
import {
  checkDocument,
  failingAs,
  subjectOf,
  valueAt,
  withLowerHex,
  type Document,
} from "../../base/config/document.ts";
import { parseJsonDocument } from "../../base/config/jsonDocument.ts";
import { doubtAboutNumber } from "../../base/config/numbers.ts";
import { readTextFile } from "../../base/config/textFile.ts";
import { warnOfInput, type Warn } from "../../base/config/warnings.ts";
import { checksumOf } from "../../base/crypto/checksum.ts";
import { toHash } from "../../base/crypto/hash.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";

export const address = hexText({ bytes: 20, message: "expected 0x and 20 bytes of hexadecimal" }).transform(
  (text): `0x${string}` => `0x${text.slice(2)}`,
);
const hash = hexText({ bytes: 32, message: "expected 0x and 32 bytes of hexadecimal" }).transform((text) =>
  toHash(text),
);

const schema = z.object({
  chainId: z.int().positive(),
  stakeTable: address,
  lightClient: address,
  slasher: address,
  confirmationVerifier: address,
  outages: address,
  leases: address,
  swaps: address,
  /** The staking token. */
  token: address,
  /** None of the contracts existed before this L1 block, so events are read from here on. */
  deployedAtBlock: z.int().nonnegative(),
  /** The salt in the domain of every signature. It must match the cluster config. */
  genesisHash: hash,
});

/** Addresses of a network's contracts on L1, in lower case. */
export type AddressBook = Readonly<z.infer<typeof schema>>;

const remoteSchema = z.object({
  chainId: z.int().positive(),
  /** The contract that provides L1 block hashes. */
  l1Block: address,
  lightClient: address,
  confirmationVerifier: address,
  swaps: address,
  /** None of the contracts existed before this block of the other chain. */
  deployedAtBlock: z.int().nonnegative(),
});

/** Addresses of a network's contracts on a chain other than L1, in lower case. */
export type RemoteBook = Readonly<z.infer<typeof remoteSchema>>;

/** The address book is invalid. The message names the file and the field. */
export class AddressBookError extends SetupError {
  override readonly name = "AddressBookError";
}

/** Picks the address book out of a parsed file, such as `network.json`. Throws `ConfigError`. */
export function addressBookIn(document: Document, warn: Warn = warnOfInput): AddressBook {
  return check(schema, document, warn);
}

/** Also reads `network.json` and a saved `/v1/network`, because other fields are ignored. Throws `AddressBookError`. */
export function readAddressBook(path: string, warn: Warn = warnOfInput): AddressBook {
  return read(schema, path, warn);
}

export function readRemoteBook(path: string, warn: Warn = warnOfInput): RemoteBook {
  return read(remoteSchema, path, warn);
}

function read<T extends object>(expected: z.ZodType<T>, path: string, warn: Warn): T {
  return failingAs(AddressBookError, () =>
    check(expected, parseJsonDocument(readTextFile(path, warn), path, warn), warn),
  );
}

function check<T extends object>(expected: z.ZodType<T>, document: Document, warn: Warn): T {
  const book = checkDocument(withLowerHex(document), expected);
  for (const { path, written = "" } of document.spots) {
    const doubt = Object.hasOwn(book, path.join(".")) ? doubtAbout(valueAt(document.value, path), written) : undefined;
    if (doubt !== undefined) warn(`${subjectOf(document, path)} ${doubt}`);
  }
  return book;
}

function doubtAbout(value: unknown, written: string): string | undefined {
  if (typeof value === "number") return doubtAboutNumber(written, String(value));
  const hasTypo = typeof value === "string" && checksumOf(value) === "wrong";
  return hasTypo ? "has an invalid checksum, so it may contain a typo: copy it again" : undefined;
}
