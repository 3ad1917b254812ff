/** Receives events for the metrics. */
export interface Observer {
  offered(): void;
  refused(code: string): void;
  ended(result: SwapResult): void;
  failed(step: string): void;
}

/** `unequal` means that only one leg was paid. This takes a fork, a resume, or a taker who returns its payment. */
export type SwapResult = "paid" | "refunded" | "abandoned" | "unequal";
