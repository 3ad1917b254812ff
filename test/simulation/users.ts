import { toHex } from "../../src/base/codec/hex.ts";
import type { Random } from "../../src/base/runtime/random.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { below, pick } from "./faults.ts";
import type { World } from "./world.ts";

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
      this.offer();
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

  #transaction(): Transaction.Transaction {
    const random = this.#random;
    this.#serial += 1;
    const data = new Uint8Array(8 + below(random, random.fraction() < 0.1 ? 4_000 : 300));
    new DataView(data.buffer).setUint32(0, this.#serial);
    return Transaction.plain(NamespaceId(BigInt(below(random, 4))), data);
  }
}
