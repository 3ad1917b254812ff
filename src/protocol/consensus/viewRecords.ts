import type { View } from "../scalars.ts";

const NEWEST = 3;

/**
 * Records by view, in ascending order. Nearly every step copies them and reads only the newest few, and a `Map` with the vote window's
 * keys would make that most of the step's cost.
 */
export class ViewRecords<T extends { readonly view: View }> {
  readonly sorted: T[];

  constructor(sorted: T[] = []) {
    this.sorted = sorted;
  }

  get size(): number {
    return this.sorted.length;
  }

  get(view: View): T | undefined {
    const record = this.sorted[this.#firstFrom(view)];
    return record?.view === view ? record : undefined;
  }

  has(view: View): boolean {
    return this.get(view) !== undefined;
  }

  above(view: View): T[] {
    const at = this.#firstFrom(view);
    return this.sorted.slice(this.sorted[at]?.view === view ? at + 1 : at);
  }

  /** Adds `record`, or replaces that of its view. */
  set(record: T): void {
    const at = this.#firstFrom(record.view);
    if (this.sorted[at]?.view === record.view) this.sorted[at] = record;
    else this.sorted.splice(at, 0, record);
  }

  copy(): ViewRecords<T> {
    return new ViewRecords(this.sorted.slice());
  }

  /** A copy without the views below `view`. */
  from(view: View): ViewRecords<T> {
    return new ViewRecords(this.sorted.slice(this.#firstFrom(view)));
  }

  #firstFrom(view: View): number {
    let high = this.sorted.length;
    // Most lookups are for the newest views, and each older record that a search touches is a cache miss.
    let low = high > NEWEST && (this.sorted[high - NEWEST - 1]?.view ?? view) < view ? high - NEWEST : 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.sorted[middle]?.view ?? view) < view) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export type ReadonlyViewRecords<T extends { readonly view: View }> = Omit<ViewRecords<T>, "set" | "sorted"> & {
  readonly sorted: readonly T[];
};
