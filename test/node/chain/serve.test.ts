import { describe, expect, it } from "vitest";

import { keccakHash, type Hash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import {
  BLOCKS_MAX,
  BLOCKS_TO_FINALIZATION_MAX,
  HEADERS_MAX,
  PAYLOADS_ANSWER_BYTES,
  type Answer,
} from "../../../src/node/chain/question.ts";
import { answer, type Served } from "../../../src/node/chain/serve.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height } from "../../../src/protocol/scalars.ts";
import { config } from "../engine/support/fourMembers.ts";
import { chainOf, finalize } from "../engine/support/signedChain.ts";

const headers = chainOf(30);
const hashes = headers.map(Header.hash);
const at = (height: number): Header.Header => expectPresent(headers[height - 1], "a header");

/** Serves these blocks, of which some have a finalization. */
function serving(final: readonly number[], blocks = headers, changes: Partial<Served> = {}): Served {
  const known = new Map([Genesis.header(config), ...blocks].map((header) => [Header.hash(header), header]));
  return {
    height: () => Promise.resolve(Height(BigInt(blocks.length))),
    reached: () => Promise.resolve(),
    headers: (from, to) => blocks.filter(({ height }) => height >= from && height <= to),
    finalization: (from, to, highest) => {
      const found = final.filter((height) => height >= from && height <= to);
      const height = highest ? found.at(-1) : found[0];
      const header = height === undefined ? undefined : blocks[height - 1];
      return Promise.resolve(header && { height: header.height, certificate: finalize(header, [0, 1, 2]) });
    },
    header: (block) => Promise.resolve(known.get(block)),
    payload: () => Promise.resolve(undefined),
    view: () => Promise.resolve(undefined),
    submit: () => Promise.resolve({ kind: "accepted" }),
    ...changes,
  };
}

const blocks = (from: number, to: number): Answer => {
  return { kind: "blocks", headers: headers.slice(from - 1, to), certificate: finalize(at(to), [0, 1, 2]) };
};
const nothing: Answer = { kind: "nothing" };

describe("final blocks", () => {
  const ask = (served: Served, from: bigint, count: number): Promise<Answer> =>
    answer(served, { kind: "blocks", from: Height(from), count });

  it.each([
    ["the newest within the count", 5n, 12, blocks(5, 15)],
    ["the next one, if there is none within the count", 11n, 2, blocks(11, 15)],
    ["the last", 21n, 1_000_000, blocks(21, 28)],
    ["the next one, if the count is zero", 5n, 0, blocks(5, 5)],
  ])("SYNC-2: are served up to a finalization: %s", async (_, from, count, expected) => {
    expect(await ask(serving([5, 10, 15, 28]), from, count)).toEqual(expected);
  });

  it.each([
    ["genesis", 0n],
    ["blocks without a finalization above", 29n],
    ["blocks that do not exist", 31n],
    ["the greatest height", (1n << 64n) - 1n],
  ])("SYNC-2: nothing is served for %s", async (_, from) => {
    expect(await ask(serving([5, 10, 15, 28]), from, 3)).toEqual(nothing);
  });

  it("SYNC-2: are served from a single epoch", async () => {
    const two = headers.map((header) => (header.height > 12n ? { ...header, epoch: Epoch(2n) } : header));
    two[11] = { ...at(12), nextCommittee: CommitteeId(2n) };
    const served = serving([12, 20, 30], two);
    for (const [from, to] of [
      [3n, 12],
      [12n, 12],
      [13n, 30],
    ] as const) {
      expect(await ask(served, from, 100)).toMatchObject({ headers: two.slice(Number(from) - 1, to) });
    }
  });

  it("SYNC-2: are briefly awaited if there are none yet", async () => {
    let length = 4;
    const awaited: bigint[] = [];
    const served: Served = {
      ...serving([5]),
      height: () => Promise.resolve(Height(BigInt(length))),
      reached: (height) => {
        awaited.push(height);
        length = 5;
        return Promise.resolve();
      },
    };
    expect(await ask(served, 5n, 100)).toEqual(blocks(5, 5));
    expect(awaited).toEqual([5n]);
  });

  it("SYNC-2: are never served with a gap during a rollback", async () => {
    const served = serving([5, 28], headers, {
      headers: (from, to) => headers.filter(({ height }) => height >= from && height <= to && height !== 7n),
    });
    expect(await ask(served, 5n, 100)).toEqual(nothing);
  });

  it("are limited in number per response", async () => {
    const many = chainOf(BLOCKS_TO_FINALIZATION_MAX + 1);
    const all = many.map(({ height }) => Number(height));
    const count = async (served: Served): Promise<number> => {
      const given = await ask(served, 1n, 1_000_000);
      return given.kind === "blocks" ? given.headers.length : 0;
    };
    expect(await count(serving(all, many))).toBe(BLOCKS_MAX);
    expect(await count(serving([BLOCKS_TO_FINALIZATION_MAX], many))).toBe(BLOCKS_TO_FINALIZATION_MAX);
    expect(await count(serving([BLOCKS_TO_FINALIZATION_MAX + 1], many))).toBe(0);
  });

  it("SYNC-3: the newest is served with its finalization", async () => {
    expect(await answer(serving([5, 28]), { kind: "newest" })).toEqual(blocks(28, 28));
    expect(await answer(serving([]), { kind: "newest" })).toEqual(nothing);
  });
});

describe("headers", () => {
  const ask = (block: Hash, count: number): Promise<Answer> => answer(serving([]), { kind: "headers", block, count });

  it("RESUME-6: are served from a block downwards, excluding genesis", async () => {
    const block = expectPresent(hashes[9], "a hash");
    expect(await ask(block, 3)).toEqual({ kind: "headers", headers: [at(10), at(9), at(8)] });
    expect(await ask(block, HEADERS_MAX + 1)).toEqual({ kind: "headers", headers: headers.slice(0, 10).toReversed() });
    expect(await ask(keccakHash(Uint8Array.of(1)), 3)).toEqual({ kind: "headers", headers: [] });
  });

  it("LIMIT-1: reads the ancestors of a final block by height, and other headers by hash", async () => {
    const asked: Hash[] = [];
    const [branch, last] = [chainOf(30, 1n), at(30)];
    const known = new Map([...headers, ...branch].map((header) => [Header.hash(header), header]));
    const served = serving([], headers, { header: (block) => (asked.push(block), Promise.resolve(known.get(block))) });
    const given = await answer(served, { kind: "headers", block: Header.hash(last), count: 20 });
    expect(given).toEqual({ kind: "headers", headers: headers.slice(10).toReversed() });
    expect(asked).toEqual([Header.hash(last)]);
    const top = Header.hash(expectPresent(branch.at(-1), "a header"));
    const other = await answer(served, { kind: "headers", block: top, count: 20 });
    expect(other).toEqual({ kind: "headers", headers: branch.slice(10).toReversed() });
  });
});

describe("payloads", () => {
  /** Requests blocks with payloads of these lengths. A negative length means that the payload is missing. */
  async function given(lengths: readonly number[]): Promise<readonly [sent: number[], missing: number[]]> {
    const lengthOf = new Map(lengths.map((length, index) => [expectPresent(hashes[index], "a hash"), length]));
    const payload: Served["payload"] = (block) => {
      const length = lengthOf.get(block) ?? -1;
      return Promise.resolve(length < 0 ? undefined : new Uint8Array(length));
    };
    const question = { kind: "payloads", blocks: [...lengthOf.keys(), ...lengthOf.keys()] } as const;
    const made = await answer(serving([], headers, { payload }), question);
    if (made.kind !== "payloads") throw new Error("payloads");
    return [
      made.payloads.map(({ block }) => hashes.indexOf(block)),
      made.missing.map((block) => hashes.indexOf(block)),
    ];
  }

  it("SYNC-4: lists each missing payload once", async () => {
    expect(await given([-1, 3, -1])).toEqual([[1], [0, 2]]);
  });

  it("SYNC-4: are served up to the size limit, but always at least one", async () => {
    const half = PAYLOADS_ANSWER_BYTES / 2;
    expect(await given([half, half, 0])).toEqual([[0, 1], []]);
    expect(await given([half, half + 1, 1])).toEqual([[0], []]);
    expect(await given([10 * half, 1])).toEqual([[0], []]);
  });
});
