import * as z from "zod";

/** A number in JSON-RPC's hexadecimal form, of up to 256 bits. */
export const quantity = z
  .string()
  .regex(/^0x[0-9a-fA-F]{1,64}$/)
  .transform((text) => BigInt(text));
