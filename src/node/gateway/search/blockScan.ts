import { toHex } from "../../../base/codec/hex.ts";
import { keccak256 } from "../../../base/crypto/hash.ts";
import type { Occurrence } from "../../../protocol/api/history.ts";
import { dataOf } from "../../../protocol/ethereum/match.ts";
import { bodyOf, fits, opPartIn, partCount, type OpPart } from "../../../protocol/ethereum/opBlock.ts";
import { mayBeTransaction, transactionsOf, type Inflate } from "../../../protocol/ethereum/opBody.ts";
import { signedTransactionIn } from "../../../protocol/ethereum/signedTransaction.ts";
import type { Payload } from "../../../protocol/Payload.ts";
import type { Height, NamespaceId } from "../../../protocol/scalars.ts";
import * as Transaction from "../../../protocol/Transaction.ts";
import { gatherParts, partId, type PartSource } from "../opStack/parts.ts";
import type { Placed } from "../places/placeIndex.ts";
import type { Pace } from "./pace.ts";

export interface ScanPorts extends Omit<PartSource, "locate"> {
  /** Finds a part in the blocks that were scanned before. */
  locate(namespace: NamespaceId, id: Uint8Array): Occurrence | undefined;
  readonly inflate: Inflate;
  readonly pace: Pace;
}

/** Finds the Ethereum transactions in one block, and in the OP Stack blocks whose last missing part it has. */
export async function scanBlock(ports: ScanPorts, height: Height, payload: Payload): Promise<readonly Placed[]> {
  const { pace } = ports;
  const entries: Placed[] = [];
  const ownParts = new Map<string, Occurrence>();

  function add(id: Uint8Array, place: Occurrence): void {
    entries.push({ id, namespace: place.namespace, height: Number(place.height), index: place.index });
  }

  async function addBody(body: Uint8Array, place: Occurrence): Promise<void> {
    for (const transaction of await transactionsOf(body, ports.inflate)) {
      if (mayBeTransaction(transaction)) add(keccak256(transaction), place);
      if (pace.isDue) await pace.rest();
    }
  }

  async function addPart(part: OpPart, place: Occurrence): Promise<void> {
    if (!fits(part, part.index, part.data)) return;
    if (partCount(part) === 1) return addBody(part.data, place);
    const keyOf = (id: Uint8Array): string => `${String(place.namespace)}/${toHex(id)}`;
    const locate: PartSource["locate"] = (id) => ownParts.get(keyOf(id)) ?? ports.locate(place.namespace, id);
    const id = partId(part, part.index);
    // Otherwise, each copy of one small part would have the whole block joined again.
    if (locate(id) !== undefined) return;
    ownParts.set(keyOf(id), place);
    add(id, place);
    const stored = await gatherParts(part, {
      locate,
      payloadBytes: (at) => ports.payloadBytes(at),
      payload: (at) => (at === height ? Promise.resolve(payload) : ports.payload(at)),
    });
    const [first, ...others] = stored?.flatMap(({ envelope }) => opPartIn(dataOf(envelope)) ?? []) ?? [];
    const [body, last] = [first && bodyOf(first, others), stored?.at(-1)];
    // The entries belong to the last part, so that a rollback of any part removes them.
    if (body !== undefined && last !== undefined) await addBody(body, last);
  }

  for (const { namespace, envelopes } of payload) {
    let index = -1;
    for (const envelope of envelopes) {
      index += 1;
      const start = Transaction.dataOffset(envelope);
      const signed = signedTransactionIn(envelope, start);
      const part = signed === undefined ? opPartIn(envelope, start) : undefined;
      if (signed !== undefined) add(keccak256(signed), { namespace, height, index });
      else if (part !== undefined) await addPart(part, { namespace, height, index });
      else continue;
      if (pace.isDue) await pace.rest();
    }
  }
  return entries;
}
