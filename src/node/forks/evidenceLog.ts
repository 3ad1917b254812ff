import type { Logger } from "../../base/runtime/logger.ts";
import { Serial } from "../../base/runtime/serial.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { Evidence, Offence } from "../../protocol/Evidence.ts";
import type { ChainStore } from "../chain/chainStore.ts";

/** ACC-4: writes evidence in the background, one item at a time, so that nothing is saved twice. */
export class EvidenceLog {
  readonly #chain: ChainStore;
  readonly #logger: Logger;
  readonly #supervisor: Supervisor;
  readonly #writes = new Serial();

  constructor(chain: ChainStore, logger: Logger, supervisor: Supervisor) {
    this.#chain = chain;
    this.#logger = logger;
    this.#supervisor = supervisor;
  }

  save(evidence: Evidence, offence: Offence): void {
    const written = this.#writes.run(async () => {
      const isNew = await this.#chain.evidenceStore.save(evidence);
      if (isNew) this.#logger.warn("found evidence of an offence", { offence });
    });
    this.#supervisor.guard(written);
  }

  /** Resolves when the writes so far have ended. */
  idle(): Promise<void> {
    return this.#writes.idle();
  }
}
