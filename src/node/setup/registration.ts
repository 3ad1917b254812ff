import { z } from "zod";

import { fromHex, isHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { hexPattern } from "../../base/codec/schemas.ts";
import { checkDocument, failingAs, withLowerHex } from "../../base/config/document.ts";
import { parseJsonDocument } from "../../base/config/jsonDocument.ts";
import { keyHash, PUBLIC_KEY_BYTES, type Bls } from "../../base/crypto/bls.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { SetupError } from "../../base/runtime/exitCode.ts";
import * as Registration from "../../protocol/Registration.ts";
import { NetworkFieldError, signNetworkField, verifyNetworkField } from "../network/networkField.ts";
import type { ValidatorKeys } from "../signer/validatorKeys.ts";

const FORMAT = "crema-registration-1";

const hex = (bytes: number): z.ZodType<Hex> =>
  z.custom<Hex>((value) => typeof value === "string" && hexPattern({ bytes, isLowerCase: true }).test(value), {
    message: `expected ${String(bytes)} bytes of hexadecimal`,
  });
const word = hex(32);
const schema = z.object({
  format: z.literal(FORMAT),
  l1ChainId: z.int().positive(),
  stakeTable: hex(20),
  /** The only account that can use this registration. */
  operator: hex(20),
  key: hex(PUBLIC_KEY_BYTES),
  keyHash: word,
  /** Proof that the validator has the secret key. */
  possession: z.tuple([word, word, word, word, word, word, word, word]),
  /** The address and the transport key of the node, signed for the operator (docs/spec/network.md). */
  network: z.custom<Hex>((value) => typeof value === "string" && isHex(value), { message: "expected hexadecimal" }),
});

/** Everything that `StakeTable.register` needs from the validator's machine. It contains no secrets. */
export type RegistrationFile = Readonly<z.output<typeof schema>>;

export interface RegistrationRequest {
  readonly keys: ValidatorKeys;
  readonly operator: Hex;
  readonly l1ChainId: number;
  readonly stakeTable: Hex;
  /** Where other nodes reach this validator, as multiaddr text. */
  readonly address: string;
}

/** Signs a registration for `operator` with both keys. Throws `NetworkFieldError` if the address is not valid. */
export function signRegistration(bls: Bls, request: RegistrationRequest): RegistrationFile {
  const { keys, operator, stakeTable } = request;
  const { secretKey, publicKey: key } = keys.voting;
  const domain = { chainId: BigInt(request.l1ChainId), stakeTable };
  const proof = Registration.provePossession(bls, secretKey, operator, domain);
  return {
    format: FORMAT,
    l1ChainId: request.l1ChainId,
    stakeTable,
    operator,
    key: toHex(key),
    keyHash: keyHash(key),
    possession: expectPresent(bls.signatureToL1(proof), "the L1 encoding of a locally created signature"),
    network: toHex(signNetworkField(keys.transport.seed, request.address, { operator, domain })),
  };
}

/** A registration file that cannot be used. */
export class RegistrationFileError extends SetupError {
  override readonly name = "RegistrationFileError";
}

export function parseRegistrationFile(text: string, origin: string): RegistrationFile {
  const read = (): RegistrationFile => checkDocument(withLowerHex(parseJsonDocument(text, origin)), schema);
  return withProvenNetwork(failingAs(RegistrationFileError, read), origin);
}

/** L1 does not validate the network field, and an invalid one would make the validator unreachable. */
function withProvenNetwork(file: RegistrationFile, origin: string): RegistrationFile {
  const { l1ChainId, stakeTable, operator, network } = file;
  try {
    verifyNetworkField(fromHex(network), { operator, domain: { chainId: BigInt(l1ChainId), stakeTable } });
    return file;
  } catch (error) {
    if (!(error instanceof NetworkFieldError)) throw error;
    throw new RegistrationFileError(`${origin} is not a valid registration: network: ${error.message}`);
  }
}
