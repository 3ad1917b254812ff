import { formatEther, isAddress, parseEther } from "ethers";
import JSON5 from "json5";
import { z } from "zod";

import { checkDocument, failingAs, subjectOf, valueAt, type Document } from "../src/base/config/document.ts";
import { json5Document } from "../src/base/config/jsonDocument.ts";
import { doubtAboutNumber } from "../src/base/config/numbers.ts";
import { matchCase } from "../src/base/config/spelling.ts";
import { readTextFile } from "../src/base/config/textFile.ts";
import { ConfigError } from "../src/base/runtime/configError.ts";
import { messageOf } from "../src/base/runtime/errors.ts";

/** The contracts that the first release deployed have their amounts rounded to this many decimal places. */
const DECIMALS_MAX = 6;

const seconds = z.int().positive();
/** A possibly fractional amount, converted to the contracts' 18-decimal format. */
const amount = z
  .number()
  .positive()
  .max(1e15)
  .transform((value) => parseEther(value.toFixed(DECIMALS_MAX)));

const schema = z.strictObject({
  token: z
    .string({ error: "expected the address of the stake token" })
    .overwrite((text) => matchCase(text, ["development"]) ?? text.replace(/^0X/, "0x"))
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

export interface ParameterFile {
  readonly parameters: Parameters;
  /** The values that were rounded, or may not be what their author meant. */
  readonly doubts: readonly string[];
}

/** Reads a parameter file such as those in `deploy/parameters`, and refuses any value that is in doubt. */
export function readParameters(path: string): Parameters {
  const { parameters, doubts } = inspectParameters(path);
  if (doubts.length > 0) throw new ParametersError(doubts.join("; "));
  return parameters;
}

/** Reads doubtful values as the first release did, so that its deployments can still be resumed and checked. */
export function inspectParameters(path: string): ParameterFile {
  return failingAs(ParametersError, () => {
    const document = parse(readTextFile(path), path);
    const parameters = checkDocument(document, schema);
    return { parameters, doubts: [...document.doubts, ...doubtsAbout(document, parameters)] };
  });
}

function parse(text: string, path: string): Document {
  let value: unknown;
  try {
    value = JSON5.parse(text);
  } catch (error) {
    const [, cause = messageOf(error), line = "1", column = "1"] =
      /^JSON5: (.*) at (\d+):(\d+)$/s.exec(messageOf(error)) ?? [];
    const before = text.split("\n")[Number(line) - 1]?.slice(0, Number(column)) ?? "";
    throw new ConfigError([`${path} is not JSON5: line ${line}: ${mistakeAtEndOf(before) ?? cause}`]);
  }
  return json5Document(text, path, value);
}

function mistakeAtEndOf(text: string): string | undefined {
  if (/\d[,_ ']\d?$/.test(text)) return "write numbers with a decimal point, and without separators";
  if (/:\s*0\d$/.test(text)) return "a number cannot start with 0";
  return /:\s*[,}]$/.test(text) ? "a value is missing" : undefined;
}

function doubtsAbout(document: Document, parameters: Parameters): readonly string[] {
  return document.spots.flatMap(({ path, written }) => {
    const value = valueAt(parameters, path);
    if (written === undefined || (typeof value !== "number" && typeof value !== "bigint")) return [];
    const isAmount = typeof value === "bigint";
    const doubt = doubtAboutNumber(written, isAmount ? formatEther(value).replace(/\.0$/, "") : String(value));
    if (doubt === undefined) return [];
    const limit = `: an amount has at most ${String(DECIMALS_MAX)} decimal places and 15 digits`;
    return [`${subjectOf(document, path)} ${doubt}${isAmount && doubt.endsWith("rounds it") ? limit : ""}`];
  });
}
