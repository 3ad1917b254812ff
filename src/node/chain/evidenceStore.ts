import { keccakHash } from "../../base/crypto/hash.ts";
import { put, type Store } from "../../base/storage/store.ts";
import type * as Evidence from "../../protocol/Evidence.ts";
import * as Keys from "./chainKeys.ts";
import * as Records from "./records.ts";
import { decodeRecord } from "./storedRecord.ts";

/**
 * How many pieces of evidence are kept per validator. One is enough to slash it, and it can produce more at no cost.
 */
export const EVIDENCE_PER_VALIDATOR_MAX = 32;
/** The limit across all validators. */
export const EVIDENCE_MAX = 100_000;

export interface EvidenceAt {
  readonly number: number;
  readonly evidence: Evidence.Evidence;
}

/** ACC-4: keeps evidence forever, in order of discovery. */
export class EvidenceStore {
  readonly #store: Store;
  /** How much evidence there is against each validator. */
  readonly #against = new Map<bigint, number>();
  #count = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  async open(): Promise<void> {
    for await (const { key, value } of this.#store.range(Keys.restOfTable(Keys.evidence(0)))) {
      this.#count = Number(Keys.numberOf(key)) + 1;
      this.#charge(decodeRecord(this.#store, Records.evidence, { key, value }));
    }
  }

  /** Returns false if the evidence is already stored, or if there is no room for more. */
  async save(evidence: Evidence.Evidence): Promise<boolean> {
    const author = authorOf(evidence);
    if (author !== undefined && (this.#against.get(author) ?? 0) >= EVIDENCE_PER_VALIDATOR_MAX) return false;
    const value = Records.evidence.encode(evidence);
    const hash = keccakHash(value);
    if (this.#count >= EVIDENCE_MAX || (await this.#store.get(Keys.evidenceByHash(hash))) !== undefined) return false;
    const number = this.#count;
    this.#count += 1;
    this.#charge(evidence);
    const operations = [put(Keys.evidence(number), value), put(Keys.evidenceByHash(hash), new Uint8Array(0))];
    await this.#store.batch(operations, { sync: true });
    return true;
  }

  #charge(evidence: Evidence.Evidence): void {
    const author = authorOf(evidence);
    if (author !== undefined) this.#against.set(author, (this.#against.get(author) ?? 0) + 1);
  }

  async read(from: number, limit: number): Promise<EvidenceAt[]> {
    const found: EvidenceAt[] = [];
    if (from >= this.#count) return found;
    const range = { ...Keys.restOfTable(Keys.evidence(from)), limit };
    for await (const { key, value } of this.#store.range(range)) {
      found.push({
        number: Number(Keys.numberOf(key)),
        evidence: decodeRecord(this.#store, Records.evidence, { key, value }),
      });
    }
    return found;
  }
}

/** The validator whose own signature is in the evidence. Undefined for two certificates, which no single validator can make. */
function authorOf({ first, second }: Evidence.Evidence): bigint | undefined {
  for (const { signers } of [first, second]) if (signers.kind === "key") return signers.validator;
  return undefined;
}
