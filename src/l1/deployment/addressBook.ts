import { readFileSync } from "node:fs";

import { z } from "zod";

import { hexText } from "../../base/codec/schemas.ts";
import { toHash } from "../../base/crypto/hash.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";

const address = hexText({ bytes: 20, message: "expected 20 bytes of hexadecimal" }).transform(
  (text): `0x${string}` => `0x${text.slice(2).toLowerCase()}`,
);
const hash = hexText({
  bytes: 32,
  isLowerCase: true,
  message: "expected 32 bytes of lower-case hexadecimal",
}).transform((text) => toHash(text));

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

/** The maximum length of an address book, in characters. */
const ADDRESS_BOOK_LENGTH_MAX = 16_384;

/** Picks the address book out of parsed JSON, such as `network.json`. Like every reader here, it ignores other fields. */
export function addressBookIn(value: unknown, origin: string): AddressBook {
  return validate(schema, value, origin);
}

export function parseAddressBook(text: string, origin: string): AddressBook {
  return parse(schema, text, origin);
}

function parse<T>(expected: z.ZodType<T>, text: string, origin: string): T {
  if (text.length > ADDRESS_BOOK_LENGTH_MAX) throw new AddressBookError(`${origin} is too long for an address book`);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new AddressBookError(`${origin} is not JSON`);
  }
  return validate(expected, value, origin);
}

function validate<T>(expected: z.ZodType<T>, value: unknown, origin: string): T {
  const result = expected.safeParse(value);
  if (result.success) return result.data;
  const problems = result.error.issues.map((issue) => `${issue.path.join(".") || "(top)"}: ${issue.message}`);
  throw new AddressBookError(`${origin} is not a valid address book: ${problems.join("; ")}`);
}

export function readAddressBook(path: string): AddressBook {
  return parseAddressBook(read(path), path);
}

export function readRemoteBook(path: string): RemoteBook {
  return parse(remoteSchema, read(path), path);
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw new AddressBookError(`${path} cannot be read: ${messageOf(error)}`);
  }
}
