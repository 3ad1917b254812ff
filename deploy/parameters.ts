import { readFileSync } from "node:fs";

import { isAddress, parseEther } from "ethers";
import JSON5 from "json5";
import { z } from "zod";

import { messageOf } from "../src/base/runtime/errors.ts";

const seconds = z.int().positive();
/** A possibly fractional amount, converted to the contracts' 18-decimal format. */
const amount = z
  .number()
  .positive()
  .max(1e15)
  .transform((value) => parseEther(value.toFixed(6)));

const schema = z.strictObject({
  token: z
    .string({ error: "expected the address of the stake token" })
    .refine((text) => text === "development" || (text.startsWith("0x") && isAddress(text)), {
      error: "expected the address of the stake token: 0x and 40 hex digits with a valid checksum",
    }),
  stakeTable: z.strictObject({
    unbonding: seconds,
    rotationInterval: seconds,
    bond: amount,
    minSeatStake: amount,
    minFirstStake: amount,
    launchPenalty: amount,
    rampDuration: seconds,
  }),
  lightClient: z.strictObject({ ringInterval: seconds }),
  leases: z.strictObject({ capacity: z.int().positive(), pricePerGigabyte: amount }),
});

/** The contract parameters that are not derived from the cluster config. */
export type Parameters = Readonly<z.infer<typeof schema>>;

/** The parameters are invalid. The message names the file and every invalid field. */
class ParametersError extends Error {
  override readonly name = "ParametersError";
}

/** Reads a parameter file such as those in `deploy/parameters`. */
export function readParameters(path: string): Parameters {
  let value: unknown;
  try {
    value = JSON5.parse(readFileSync(path, "utf8"));
  } catch (error) {
    throw new ParametersError(`${path} cannot be read: ${messageOf(error)}`);
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const problems = result.error.issues.map((issue) => `${issue.path.join(".") || "(top)"}: ${issue.message}`);
  throw new ParametersError(`${path}: ${problems.join("; ")}`);
}
