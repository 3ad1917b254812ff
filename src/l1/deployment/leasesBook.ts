import { z } from "zod";

import { checkDocument } from "../../base/config/document.ts";
import { parseJsonDocument } from "../../base/config/jsonDocument.ts";
import { readTextFile } from "../../base/config/textFile.ts";
import { address } from "./addressBook.ts";

/** The rules cannot name a higher number. */
export const LEASES_NUMBER_MAX = 65_535;

const schema = z.object({
  number: z.int().min(1).max(LEASES_NUMBER_MAX),
  address,
  deployedAtBlock: z.int().nonnegative(),
});

/** A further `Leases` contract, as the network's rules name it. */
export type LeasesBook = Readonly<z.output<typeof schema>>;

export function readLeasesBook(path: string): LeasesBook {
  return checkDocument(parseJsonDocument(readTextFile(path), path), schema);
}
