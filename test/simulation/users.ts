import { toHex } from "../../src/base/codec/hex.ts";
import { ed25519KeyOf, signEd25519 } from "../../src/base/crypto/ed25519.ts";
import type { Random } from "../../src/base/runtime/random.ts";
import * as Batch from "../../src/protocol/Batch.ts";
import type { Lease } from "../../src/protocol/Lease.ts";
import { leafHashes } from "../../src/base/crypto/merkle.ts";
import { NamespaceId, U64_MAX } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { below, pick } from "./faults.ts";
import type { World } from "./world.ts";

const LESSEE_SEED = new Uint8Array(32).fill(11);
/** It is small, so that batches exceed its allowance and straddle blocks. */
export const USERS_LEASE: Lease = {
  id: 900n,
  namespace: NamespaceId(3n),
  submitter: ed25519KeyOf(LESSEE_SEED),
  bytesPerSecond: 1_000,
  fromMs: 0n,
  untilMs: U64_MAX,
};
/** The share of submissions that are batches. Half of those use the lease. */
const BATCH_SHARE = 0.1;

/** Simulated users, who submit transactions to honest nodes and remember them. */
export class Users {
  readonly offered = new Set<string>();
  readonly #world: World;
  readonly #random: Random;
  readonly #honest: readonly number[];
  readonly #special: (() => Transaction.Transaction | undefined) | undefined;
  #serial = 0;

  /** `special` now and then gives a transaction that nodes may refuse. It is submitted beside the usual ones. */
  constructor(world: World, honest: readonly number[], special?: () => Transaction.Transaction | undefined) {
    this.#special = special;
    this.#world = world;
    this.#random = world.random("users");
    this.#honest = honest;
  }

  /** Submits transactions at intervals until `untilMs`. */
  keepOffering(untilMs: number): void {
    this.#world.scheduler.after(20 + this.#random.fraction() * 200, () => {
      if (this.#random.fraction() < BATCH_SHARE) this.#offerBatch();
      else this.offer();
      const special = this.#special?.();
      if (special !== undefined) this.offer(special);
      if (this.#world.scheduler.nowMs < untilMs) this.keepOffering(untilMs);
    });
  }

  /**
   * Submits `before` or a new transaction to an honest node. Returns the transaction, or undefined if the node is down. A
   * patient user tries again for as long as that node is overloaded.
   */
  offer(before?: Transaction.Transaction, isPatient = false): Transaction.Transaction | undefined {
    const machine = this.#world.machines[pick(this.#random, this.#honest) ?? -1];
    const transaction = before ?? this.#transaction();
    if (machine?.engine === undefined || !machine.isUp) return undefined;
    this.offered.add(`${String(transaction.namespace)}/${toHex(transaction.envelope)}`);
    const submit = (): void => {
      void machine.engine?.submit(transaction).then((outcome) => {
        if (isPatient && outcome.kind === "overloaded") this.#world.scheduler.after(outcome.retryAfterMs, submit);
      });
    };
    submit();
    return transaction;
  }

  /** Submits a batch, and a part of it again to any node, as a client does that has lost its connection. */
  #offerBatch(): void {
    const datas = Array.from({ length: 2 + below(this.#random, 4) }, () => this.#data(300));
    const { namespace } = USERS_LEASE;
    const plain = { namespace, envelopes: datas.map((data) => Transaction.plain(namespace, data).envelope) };
    const batch = this.#random.fraction() < 0.5 ? plain : this.#leased(datas);
    for (const envelope of batch.envelopes) this.offered.add(`${String(namespace)}/${toHex(envelope)}`);
    for (const sent of [batch, Batch.part(batch, [1])]) {
      const machine = this.#world.machines[pick(this.#random, this.#honest) ?? -1];
      if (machine?.isUp === true) void machine.engine?.submitBatch(sent);
    }
  }

  #leased(datas: readonly Uint8Array[]): Batch.Batch {
    const { config, domain, scheduler } = this.#world;
    const { id: lease, namespace } = USERS_LEASE;
    const expiryMs = BigInt(Math.floor(config.genesisTimeMs + scheduler.nowMs) + 30_000);
    const use = { lease, expiryMs, signature: Transaction.SIGNED_IN_BATCH };
    const envelopes = datas.map((data) => Transaction.leased(namespace, data, use).envelope);
    const listed = { lease, hashes: leafHashes(envelopes) };
    const signature = signEd25519(LESSEE_SEED, Batch.leaseMessage(domain.salt, namespace, listed));
    return { namespace, envelopes, signed: { ...listed, signature } };
  }

  #data(bytesMax: number): Uint8Array {
    this.#serial += 1;
    const data = new Uint8Array(8 + below(this.#random, bytesMax));
    new DataView(data.buffer).setUint32(0, this.#serial);
    return data;
  }

  #transaction(): Transaction.Transaction {
    const random = this.#random;
    const data = this.#data(random.fraction() < 0.1 ? 4_000 : 300);
    return Transaction.plain(NamespaceId(BigInt(below(random, 4))), data);
  }
}
