import { toHex } from "../../../src/base/codec/hex.ts";
import { hashBytes, keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { hashOf } from "../../../src/opstack/blockHash.ts";
import * as Entry from "../../../src/opstack/chain/entry.ts";
import { split } from "../../../src/opstack/chain/parts.ts";
import * as Settings from "../../../src/opstack/chain/settings.ts";
import { pack, packBinary, parsePayload, type Payload } from "../../../src/opstack/payload.ts";
import { CHAIN, keyOf, settingsEntry, settingsOf } from "../chain/namespace.ts";
import { recordedBlocks } from "../recordedBlocks.ts";

const [RECORDED] = recordedBlocks();
/** Length of the calldata at the end of a block's first transaction (Ecotone). */
const DATA_BYTES = 164;

/** The hash of an L1 block. */
export const l1Hash = (number: bigint): Hash => keccakHash(new TextEncoder().encode(`l1 ${String(number)}`));

/** A child of `parent`, based on a real block. `salt` distinguishes siblings. */
export function blockAfter(parent: Entry.BlockId, l1Number: bigint, salt = 0): Payload {
  const envelope = structuredClone(RECORDED?.envelope) as { executionPayload: Record<string, unknown> };
  const number = parent.number + 1n;
  const [attributes = ""] = envelope.executionPayload["transactions"] as readonly string[];
  const data = attributes.length - 2 * DATA_BYTES;
  const put = (text: string, at: number, bytes: Uint8Array): string =>
    text.slice(0, data + 2 * at) + toHex(bytes).slice(2) + text.slice(data + 2 * (at + bytes.length));
  const numberBytes = new Uint8Array(8);
  new DataView(numberBytes.buffer).setBigUint64(0, l1Number);
  Object.assign(envelope.executionPayload, {
    parentHash: parent.hash,
    blockNumber: `0x${number.toString(16)}`,
    timestamp: `0x${(1_000n + number).toString(16)}`,
    gasUsed: `0x${salt.toString(16)}`,
    transactions: [put(put(attributes, 28, numberBytes), 100, hashBytes(l1Hash(l1Number)))],
  });
  const unnamed = parsePayload(envelope);
  envelope.executionPayload["blockHash"] = unnamed && hashOf(unnamed);
  const payload = parsePayload(envelope);
  if (payload === undefined) throw new Error("the recorded block has changed");
  return payload;
}

const CHECKER = keyOf(1);

/** The settings entry of a chain with a single checker, and the block entries that this checker submits. */
export function settings(serial: number, continueFrom?: Entry.BlockId) {
  const given = settingsOf([CHECKER], { serial, signatures: 1, hasParts: true, ...(continueFrom && { continueFrom }) });
  const hash = Settings.hashOf(given);
  const entryOf = (payload: Payload): Uint8Array => {
    const { number, parent, hash: block } = payload;
    const statement = { number, parent, hash: block, settings: hash, body: pack(payload) };
    const signature = CHECKER.sign(Entry.blockMessage(CHAIN, statement, 0));
    return Entry.encode({ kind: "block", ...statement, signatures: [{ checker: 0, signature }] });
  };
  const partsOf = (payload: Payload, count: number): readonly Uint8Array[] => {
    const { number, parent, hash: block } = payload;
    const body = packBinary(payload) ?? new Uint8Array(0);
    const layout = Entry.layoutOf(body, Math.ceil(body.length / count), 1n);
    const statement = { number, parent, hash: block, settings: hash, body, layout };
    const signatures = [{ checker: 0, signature: CHECKER.sign(Entry.blockMessage(CHAIN, statement, 0)) }];
    return split({ kind: "block", ...statement, signatures }, layout).map(Entry.encode);
  };
  return { entry: settingsEntry(given), entryOf, partsOf };
}
