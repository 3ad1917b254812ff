import { TypedDataEncoder, verifyTypedData, type TypedDataField } from "ethers";
import * as z from "zod";

import type { Hex } from "../../base/codec/hex.ts";
import { hexText } from "../../base/codec/schemas.ts";
import { toHash, type Hash } from "../../base/crypto/hash.ts";
import { Height } from "../../protocol/scalars.ts";
import { addressOf, type Swap } from "./contract.ts";

/** The JSON messages between a taker and a market maker. Integers are decimal strings. */

const address = hexText({ bytes: 20 }).transform(addressOf);
const integer = z
  .string()
  .regex(/^\d{1,78}$/)
  .transform(BigInt);

const sideSchema = z.object({ chainId: integer, token: address, amount: integer, account: address });
const quoteRequestSchema = z.object({
  pays: sideSchema,
  gets: sideSchema,
  time: z.int().positive(),
  signature: hexText({ bytes: 65 }),
});

/** One side of a quote request. */
export interface QuoteSide {
  readonly chainId: bigint;
  readonly token: Hex;
  /** The exact amount to pay, or the minimum amount to receive. */
  readonly amount: bigint;
  /** The taker's account. */
  readonly account: Hex;
}

export interface QuoteRequest {
  readonly pays: QuoteSide;
  readonly gets: QuoteSide;
  /** Unix time in milliseconds. */
  readonly time: number;
}

export type SignedQuoteRequest = QuoteRequest & { readonly signature: string };

/** Returns undefined if the value is not a valid request. */
export function parseQuoteRequest(value: unknown): SignedQuoteRequest | undefined {
  return quoteRequestSchema.safeParse(value).data;
}

const DOMAIN = { name: "Crema swap", version: "1" };
const TYPES: Record<string, TypedDataField[]> = {
  Quote: [
    { name: "pays", type: "Side" },
    { name: "gets", type: "Side" },
    { name: "time", type: "uint64" },
  ],
  Side: [
    { name: "chainId", type: "uint64" },
    { name: "token", type: "address" },
    { name: "amount", type: "uint256" },
    { name: "account", type: "address" },
  ],
};

/** Returns the `eth_signTypedData_v4` payload that the paying account signs. */
export function quoteTypedData(request: QuoteRequest): string {
  return JSON.stringify(TypedDataEncoder.getPayload(DOMAIN, TYPES, request));
}

/** Identifies a request independently of its signature. */
export function quoteHash({ pays, gets, time }: QuoteRequest): Hash {
  return toHash(TypedDataEncoder.hash(DOMAIN, TYPES, { pays, gets, time }));
}

export function isSignedByPayer({ signature, ...request }: SignedQuoteRequest): boolean {
  try {
    return addressOf(verifyTypedData(DOMAIN, TYPES, request, signature)) === request.pays.account;
  } catch {
    return false;
  }
}

const legSchema = z.object({
  chainId: integer,
  escrow: address,
  payer: address,
  payee: address,
  token: address,
  amount: integer,
});
const swapSchema = z.object({
  legs: z.tuple([legSchema, legSchema]),
  key: hexText({ bytes: 32, isLowerCase: true }).transform(toHash),
  until: integer.refine((value) => value < 2n ** 64n).transform(Height),
});

/** Parses the output of `swapToJson`. Returns undefined if the value is invalid. */
export function parseSwap(value: unknown): Swap | undefined {
  return swapSchema.safeParse(value).data;
}

/** Converts a swap into a value that `JSON.stringify` accepts, for sending or storing. */
export function swapToJson({ legs, key, until }: Swap): object {
  const legToJson = ({ chainId, amount, ...leg }: Swap["legs"][0]): object => {
    return { ...leg, chainId: chainId.toString(), amount: amount.toString() };
  };
  return { legs: legs.map(legToJson), key, until: until.toString() };
}
