import { describe, expect, it } from "vitest";

import { aborted } from "../../../src/base/runtime/timeLimit.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import type { NamespaceContent } from "../../../src/sdk/blocks/verifiedBlock.ts";
import type { Client } from "../../../src/sdk/client.ts";
import type { EpochReader } from "../../../src/sdk/swaps/epochReader.ts";
import { readEpoch } from "../../../src/sdk/swaps/readEpoch.ts";

const ABOVE = Height(0n);
const EPOCH_LENGTH = 10n;

/** A client with one empty block. After it, a stream fails with `failure`, or waits until it is stopped. */
function clientWithOneBlock(failure?: Error): Pick<Client, "follow"> & { readonly streams: AbortSignal[] } {
  const streams: AbortSignal[] = [];
  const header = { height: 1n, timestamp: 0n, committee: 1n, nextCommittee: 0n };
  return {
    streams,
    follow: async function* (_, { signal } = {}) {
      streams.push(signal!);
      yield { header, transactions: [], isNewest: true } as unknown as NamespaceContent;
      if (failure !== undefined) throw failure;
      await aborted(signal!);
    },
  };
}

const isWhole = (reader: EpochReader): boolean => reader.isWhole;

describe("calls that read the same epoch", () => {
  it("share one stream, which stops when the last of them leaves", async () => {
    const client = clientWithOneBlock();
    const control = new AbortController();
    const patient = readEpoch(client, ABOVE, EPOCH_LENGTH, isWhole, control.signal);
    const reader = await readEpoch(client, ABOVE, EPOCH_LENGTH, ({ height }) => height > 0n);
    expect(reader.height).toBe(1n);
    expect(client.streams).toMatchObject([{ aborted: false }]);
    control.abort("no longer needed");
    await expect(patient).rejects.toBe("no longer needed");
    expect(client.streams).toMatchObject([{ aborted: true }]);
  });

  it("all get the stream's error, and a later call starts over", async () => {
    const failure = new Error("no endpoint answered");
    const client = clientWithOneBlock(failure);
    const read = (): Promise<unknown> =>
      readEpoch(client, ABOVE, EPOCH_LENGTH, isWhole).catch((error: unknown) => error);
    expect(await Promise.all([read(), read()])).toEqual([failure, failure]);
    expect(await read()).toBe(failure);
    expect(client.streams).toHaveLength(2);
  });
});
