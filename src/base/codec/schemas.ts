import * as z from "zod";

/** The patterns for hexadecimal text in JSON. Add `.transform` for another type. */

export interface HexOptions {
  /** The exact length. By default, any number of whole bytes is allowed. */
  readonly bytes?: number;
  /** For our own formats, which have only one spelling. */
  readonly isLowerCase?: boolean;
  readonly message?: string;
}

export function hexPattern({ bytes, isLowerCase = false }: HexOptions = {}): RegExp {
  const digit = isLowerCase ? "[0-9a-f]" : "[0-9a-fA-F]";
  return new RegExp(bytes === undefined ? `^0x(?:${digit}{2})*$` : `^0x${digit}{${2 * bytes}}$`);
}

/** 0x and hexadecimal bytes, left as they were written. */
export function hexText(options: HexOptions = {}): z.ZodString {
  return z.string().regex(hexPattern(options), options.message);
}

/** A number in Ethereum's JSON-RPC, which has no padding. */
export function quantityPattern(bits: 64 | 256): RegExp {
  return new RegExp(`^0x[0-9a-fA-F]{1,${bits / 4}}$`);
}

export const quantity = z.string().regex(quantityPattern(256)).transform(BigInt);
export const quantity64 = z.string().regex(quantityPattern(64)).transform(BigInt);
