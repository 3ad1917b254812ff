import type { Payload } from "../payload.ts";

const ENVELOPE_FIELDS = ["parentBeaconBlockRoot", "executionPayload"];
const BLOCK_FIELDS = [
  ...["parentHash", "feeRecipient", "stateRoot", "receiptsRoot", "logsBloom", "prevRandao", "blockNumber", "gasLimit"],
  ...["gasUsed", "timestamp", "extraData", "baseFeePerGas", "blockHash", "transactions", "withdrawals", "blobGasUsed"],
  ...["excessBlobGas", "withdrawalsRoot"],
];
const KNOWN: ReadonlySet<string> = new Set([...ENVELOPE_FIELDS, ...BLOCK_FIELDS]);
/** Only ASCII, because Go also matches "ſ" with "s" and the Kelvin sign with "k". */
const PLAIN_NAME = /^[a-z][A-Za-z0-9]{0,63}$/;

/** The names of the payload's fields that this version does not know. */
export function newFieldsOf({ fields }: Payload): readonly string[] {
  return [...Object.keys(fields), ...Object.keys(fields.executionPayload)].filter((name) => !KNOWN.has(name));
}

/**
 * DERIVE-6: a field that a client could mistake for another one. Go matches names case-insensitively, so `Transactions` would
 * override the `transactions` that were checked.
 */
export function ambiguousField(payload: Payload): string | undefined {
  const taken = new Set([...KNOWN].map((name) => name.toLowerCase()));
  for (const name of new Set(newFieldsOf(payload))) {
    if (!PLAIN_NAME.test(name) || taken.has(name.toLowerCase())) return name;
    taken.add(name.toLowerCase());
  }
  return undefined;
}
