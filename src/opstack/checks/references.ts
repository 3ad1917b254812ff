import type { Hash } from "../../base/crypto/hash.ts";
import { keepNewest, setNewest } from "../../base/runtime/keepNewest.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import type { Payload } from "../payload.ts";
import { attributesIn, type L1Attributes } from "./l1Attributes.ts";
import { newFieldsOf } from "./payloadFields.ts";

/** A reference is needed only until a block with its number is confirmed and checked. */
export const PARENTS_MAX = 4;
/** A child has one of two L1 origins. */
const ORIGINS_MAX = 2;
const FIELDS_MAX = 64;

/** DERIVE-7: the blocks that this sidecar's own op-node has offered, with which other sequencers' blocks are compared. */
export class References {
  /** Notifies when op-node has offered a block. */
  readonly added = new Notifier();
  /** Notifies when op-node should build its block again. */
  readonly outdated = new Notifier();
  /** The newest block for each parent and L1 origin. */
  readonly #blocks = new Map<Hash, Map<Hash | undefined, Payload>>();
  readonly #fields = new Set<string>();
  #outdatedOn: Hash | undefined;

  add(payload: Payload): void {
    const siblings = this.#blocks.get(payload.parent) ?? new Map<Hash | undefined, Payload>();
    setNewest(siblings, attributesOf(payload)?.origin.hash, payload, ORIGINS_MAX);
    setNewest(this.#blocks, payload.parent, siblings, PARENTS_MAX);
    this.learnFields(payload);
    this.added.notify();
  }

  on(parent: Hash): readonly Payload[] {
    return [...(this.#blocks.get(parent)?.values() ?? [])];
  }

  /** Records the fields that a fork has added to the payload. Only op-node's own blocks and confirmed ones may be passed. */
  learnFields(payload: Payload): void {
    for (const field of newFieldsOf(payload)) this.#fields.add(field);
    keepNewest(this.#fields, FIELDS_MAX);
  }

  hasField(field: string): boolean {
    return this.#fields.has(field);
  }

  /** DERIVE-8: records that blocks on this parent can be compared only if op-node uses the next L1 origin. */
  needNextOrigin(parent: Hash): void {
    if (this.#outdatedOn === parent) return;
    this.#outdatedOn = parent;
    this.outdated.notify();
  }

  /** Whether the next L1 origin is needed on this parent, and op-node has only offered blocks with the old one. */
  isOutdated(parent: Hash): boolean {
    const keepsOrigin = (payload: Payload): boolean => attributesOf(payload)?.sequenceNumber !== 0n;
    const blocks = this.on(parent);
    return this.#outdatedOn === parent && blocks.length > 0 && blocks.every(keepsOrigin);
  }
}

function attributesOf({ fields }: Payload): L1Attributes | undefined {
  return attributesIn(fields.executionPayload.transactions[0] ?? "0x");
}
