import * as z from "zod";

import { checkDocument } from "../../base/config/document.ts";
import { parseJsonDocument } from "../../base/config/jsonDocument.ts";
import { readTextFile } from "../../base/config/textFile.ts";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "../../base/crypto/bls.ts";
import * as Scalar from "../../protocol/api/scalars.ts";

const FORMAT = "crema-retirement-1";

const schema = z.object({
  format: z.literal(FORMAT),
  height: Scalar.height,
  committee: Scalar.committeeId,
  key: Scalar.fixedBytes(PUBLIC_KEY_BYTES),
  signature: Scalar.fixedBytes(SIGNATURE_BYTES),
});

/** One validator's signature of a retirement. It contains no secret. */
export type SignedRetirement = Readonly<Omit<z.output<typeof schema>, "format">>;

export function formatSignatureFile(signed: SignedRetirement): string {
  return `${JSON.stringify(z.encode(schema, { format: FORMAT, ...signed }), null, 2)}\n`;
}

export function readSignatureFile(path: string): SignedRetirement {
  return checkDocument(parseJsonDocument(readTextFile(path), path), schema);
}
