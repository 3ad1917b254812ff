/** Size of the first range, in blocks. */
const FIRST_BLOCKS = 5_000n;
/** Size of the largest range, in blocks. */
export const RANGE_BLOCKS_MAX = 1_000_000n;

/** The number of blocks in one `eth_getLogs`. Every provider has its own limit, and some limit the results instead. */
export class RangeSize {
  #blocks: bigint;

  constructor(blocks = FIRST_BLOCKS) {
    this.#blocks = blocks;
  }

  get blocks(): bigint {
    return this.#blocks;
  }

  set blocks(blocks: bigint) {
    this.#blocks = blocks < 1n ? 1n : blocks > RANGE_BLOCKS_MAX ? RANGE_BLOCKS_MAX : blocks;
  }
}

export interface Ranges<T> {
  readonly from: bigint;
  readonly to: bigint;
  /** Whether to begin with the newest blocks. */
  readonly isBackward?: boolean;
  /** Shared by all calls, so each benefits from what earlier ones learned. */
  readonly size: RangeSize;
  readonly read: (from: bigint, to: bigint) => Promise<T>;
  /** Whether a request for fewer blocks may succeed after this error. */
  readonly isRangeTooLarge: (error: unknown) => boolean;
}

export interface Page<T> {
  readonly from: bigint;
  readonly to: bigint;
  readonly found: T;
}

/** Reads the blocks from `from` to `to` in ranges. The range halves after a rejection and doubles after a success. */
export async function* inRanges<T>(ranges: Ranges<T>): AsyncGenerator<Page<T>, void, undefined> {
  const { isBackward = false, size, read, isRangeTooLarge } = ranges;
  let { from, to } = ranges;
  let refused = 2n * RANGE_BLOCKS_MAX;
  while (from <= to) {
    const blocks = to - from + 1n < size.blocks ? to - from + 1n : size.blocks;
    const [first, last] = isBackward ? [to - blocks + 1n, to] : [from, from + blocks - 1n];
    let found: T;
    try {
      found = await read(first, last);
    } catch (error) {
      if (blocks === 1n || !isRangeTooLarge(error)) throw error;
      [refused, size.blocks] = [blocks, blocks / 2n];
      continue;
    }
    if (blocks === size.blocks && 2n * blocks < refused) size.blocks = 2n * blocks;
    yield { from: first, to: last, found };
    if (isBackward) to = first - 1n;
    else from = last + 1n;
  }
}

/** The default concurrency. More would run into providers' rate limits. */
const AT_ONCE = 8;

/** Calls `ask` for every item, with at most `atOnce` calls at the same time. */
export async function mapInBatches<T, U>(
  items: readonly T[],
  ask: (item: T) => Promise<U>,
  atOnce = AT_ONCE,
): Promise<readonly U[]> {
  const answers: U[] = [];
  for (let at = 0; at < items.length; at += atOnce) {
    answers.push(...(await Promise.all(items.slice(at, at + atOnce).map(ask))));
  }
  return answers;
}

/** The whole numbers from `first` to `last`. */
export function numbersFrom(first: number, last: number): readonly number[] {
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => first + index);
}
