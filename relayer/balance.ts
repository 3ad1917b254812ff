import type { RelayerContext } from "./context.ts";

const READ_EVERY_MS = 30_000;
const READING = "reading the balance";

/** Watches the ether in the relayer's account. */
export class Balance {
  readonly #context: RelayerContext;
  #wei: bigint | undefined;
  #readAtMs = -Infinity;

  constructor(context: RelayerContext) {
    this.#context = context;
  }

  /** False until the balance has been read. */
  get isEmpty(): boolean {
    return this.#wei === 0n;
  }

  /** Makes the next `refresh` read the balance, however recent the last reading is. */
  expire(): void {
    this.#readAtMs = -Infinity;
  }

  /** Reads the balance unless the last reading is recent. Never rejects. */
  async refresh(): Promise<void> {
    const { ports, metrics, failures, clock, quietLogger } = this.#context;
    if (clock.monotonicMs() - this.#readAtMs < READ_EVERY_MS) return;
    const { address } = ports.signer;
    try {
      this.#wei = await ports.chain.balance(address);
    } catch (error) {
      failures.failed(READING, error);
      quietLogger.warn(`${READING} failed and will be retried`, { error });
      return;
    }
    this.#readAtMs = clock.monotonicMs();
    failures.succeeded(READING);
    metrics.balance(this.#wei);
    if (this.isEmpty) quietLogger.warn("the account has no ether", { address });
  }
}
