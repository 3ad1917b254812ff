import { describe, expect, it } from "vitest";

import * as Settings from "../../../src/opstack/chain/settings.ts";
import { survey } from "../../../src/opstack/chain/survey.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import type { Client } from "../../../src/sdk/client.ts";
import { header } from "../../node/mesh/everyMessage.ts";
import { blockEntry, blockId, CHAIN, GENESIS, keyOf, settingsEntry, settingsOf } from "./namespace.ts";

const keys = [keyOf(1), keyOf(2), keyOf(3)];
const first = settingsOf(keys, { continueFrom: GENESIS });
const settings = Settings.hashOf(first);
const MINUTE_MS = 60_000;

type Ask = Pick<Client, "follow" | "heightAt" | "namespace">;

/** A namespace with one transaction a minute, each in a Crema block of its own. */
function clientOf(transactions: readonly Uint8Array[]): Ask {
  const last = BigInt(transactions.length - 1);
  return {
    namespace: () => Promise.resolve(last < 0n ? undefined : { first: Height(0n), latest: Height(last) }),
    heightAt: (timeMs) => Promise.resolve(Height(timeMs < 0n ? 0n : timeMs / BigInt(MINUTE_MS))),
    follow: async function* (_namespace, { from = Height(0n) } = {}) {
      await Promise.resolve();
      for (const [index, data] of transactions.entries()) {
        if (BigInt(index) < from) continue;
        const timestamp = BigInt(index * MINUTE_MS);
        const block = { header: { ...header, height: Height(BigInt(index)), timestamp }, transactions: [{ data }] };
        // Only the fields that the survey reads.
        yield { ...block, isNewest: BigInt(index) === last } as unknown as Awaited<
          ReturnType<ReturnType<Client["follow"]>["next"]>
        >["value"] &
          object;
      }
    },
  };
}

const ask = (transactions: readonly Uint8Array[], minute: number) =>
  survey(clientOf(transactions), CHAIN, BigInt(minute * MINUTE_MS), new AbortController().signal);

const blocks = Array.from({ length: 60 }, (_, index) =>
  blockEntry(blockId(BigInt(index)), blockId(BigInt(index + 1)), keys, { settings }),
);

describe("a survey of a namespace", () => {
  it("finds settings and confirmed blocks without reading everything", async () => {
    const found = await ask(
      [settingsEntry(first), ...blocks.slice(0, 50), settingsEntry(first, 1), ...blocks.slice(50)],
      61,
    );
    expect(found.settings?.settings).toEqual(first);
    expect(found.head).toEqual(blockId(60n));
    expect([...found.blocks.keys()][0]).toBe(50n);
  });

  it("reads further back if the settings were not repeated", async () => {
    const found = await ask([settingsEntry(first), ...blocks], 60);
    expect(found.head).toEqual(blockId(60n));
    expect(found.blocks.size).toBe(61);
  });

  it("does not take the block in repeated settings for the head of a chain that has stood still", async () => {
    const repetitions = Array.from({ length: 30 }, (_, index) => settingsEntry(first, index + 1));
    expect((await ask([settingsEntry(first), ...blocks, ...repetitions], 90)).head).toEqual(blockId(60n));
  });

  it("is not misled by a first block that had lost, or that someone replayed", async () => {
    const lost = blockEntry(blockId(49n), blockId(50n, "lost"), keys, { settings });
    for (const misleading of [lost, ...blocks.slice(9, 10)]) {
      const found = await ask([settingsEntry(first, 1), misleading, ...blocks.slice(50)], 0);
      expect([found.head, found.blocks.get(50n)]).toEqual([blockId(60n), blockId(50n)]);
    }
  });

  it("leaves out the blocks that were abandoned", async () => {
    const back = settingsOf(keys, { serial: 2, continueFrom: blockId(3n) });
    const found = await ask([settingsEntry(first), ...blocks.slice(0, 6), settingsEntry(back)], 7);
    expect([...found.blocks.keys()]).toEqual([0n, 1n, 2n, 3n]);
  });

  it("finds the block named in the settings if the chain has no blocks yet", async () => {
    expect((await ask([settingsEntry(first)], 0)).head).toEqual(GENESIS);
    expect(await ask([], 0)).toMatchObject({ settings: undefined, head: undefined });
  });
});
