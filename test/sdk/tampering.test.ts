import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { Height, NamespaceId, SdkError, TimeoutError, type Client, type Hash } from "../../src/sdk/index.ts";
import { replaying, startCluster, tampering, type Cluster } from "./cluster.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { campaignSize } from "../support/campaignSize.ts";

/**
 * Simulates a lying endpoint. For each response that the SDK verifies, every JSON value is mutated in each of the ways below, one
 * at a time. The SDK must reject every mutation and accept the original.
 */

const NAMESPACE = NamespaceId(4242n);
const OTHERS = [NamespaceId(7n), NamespaceId(5353n), NamespaceId(9999n)];

/** The short run tells every fifth lie. Most values have four or seven, so the kinds of lies take turns. */
const STRIDE = campaignSize({ short: 5, full: 1 });

type Path = readonly (string | number)[];

function leaves(json: unknown, at: Path = []): Path[] {
  if (typeof json !== "object" || json === null) return [at];
  const own = Array.isArray(json) && at.length > 0 ? [at] : [];
  return [
    ...own,
    ...Object.entries(json).flatMap(([name, value]) =>
      leaves(value, [...at, Array.isArray(json) ? Number(name) : name]),
    ),
  ];
}

function edit(json: unknown, path: Path, change: (value: unknown) => unknown): unknown {
  const [step, ...rest] = path;
  if (step === undefined) return change(json);
  if (Array.isArray(json)) {
    return json.map((item: unknown, i): unknown => (i === step ? edit(item, rest, change) : item));
  }
  if (typeof json !== "object" || json === null) throw new Error("expected an object along the path");
  const entries = Object.entries(json).map(([name, value]: [string, unknown]): [string, unknown] => [
    name,
    name === step ? edit(value, rest, change) : value,
  ]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

const flipDigit = (digit: string): string => (digit === "0" ? "1" : "0");

/** The mutations of one value. */
function lies(value: unknown): readonly unknown[] {
  if (typeof value === "number") return [value + 1, -1, "1", undefined];
  if (Array.isArray(value)) {
    const items: readonly unknown[] = value;
    return [[], items.slice(1), items.slice(0, -1), [...items, ...items.slice(-1)], [...items].reverse()];
  }
  if (typeof value !== "string") return [undefined];
  if (!value.startsWith("0x")) {
    const number = /^\d+$/.test(value)
      ? [String(BigInt(value) + 1n), "18446744073709551615", value === "0" ? "2" : "0"]
      : ["other"];
    return [...number, undefined];
  }
  const first = value.slice(0, 2) + flipDigit(value[2] ?? "") + value.slice(3);
  const last = value.slice(0, -1) + flipDigit(value.at(-1) ?? "");
  return [first, last, `${value}00`, value.slice(0, -2), "0x", `0x${"00".repeat(value.length / 2 - 1)}`, undefined];
}

function valueAt(json: unknown, path: Path): unknown {
  let found: unknown;
  edit(json, path, (value) => (found = value));
  return found;
}

let cluster: Cluster;
let hash: Hash;
let isSubmitted = false;

beforeAll(async () => {
  cluster = await startCluster(1);
  const client = await cluster.client();
  for (let i = 0; i < 3; i++) {
    for (const namespace of OTHERS) await client.enqueue(namespace, Uint8Array.of(i));
    ({ hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1, i)));
    await cluster.node.finalize(i !== 2);
  }
  await cluster.node.finalize();
});
afterAll(() => cluster.close());

/** Withholding data is not forgery, because the client accepts nothing. */
function within<T>(promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new TimeoutError("the next block", WITHHELD_MS));
    }, WITHHELD_MS);
    promise.then(resolve, reject).finally(() => {
      clearTimeout(timer);
    });
  });
}

const WITHHELD_MS = 3_000;

/** There is no way to prove which block is the latest. */
const isProvable = (lie: string): boolean => !lie.startsWith("newest = ");

/** Runs `use` against every mutation of the responses matching `fits`. Returns the total, and the mutations that were accepted. */
async function tellAll(
  fits: RegExp,
  use: (client: Client, signal: AbortSignal) => Promise<unknown>,
): Promise<{ told: number; believed: string[] }> {
  let original: unknown;
  const options = { openStream: null, limits: { submitTimeoutMs: 0, pollMs: 50, outageTimeoutMs: 0 } };
  const honest = await cluster.client({ ...options, fetch: tampering(fits, (json) => (original = json)) });
  await use(honest, new AbortController().signal);
  const believed: string[] = [];
  let [possible, told] = [0, 0];
  for (const path of leaves(original)) {
    for (const lie of lies(valueAt(original, path))) {
      const changed = edit(original, path, () => lie);
      if (JSON.stringify(changed) === JSON.stringify(original)) continue;
      if (possible++ % STRIDE !== 0) continue;
      const client = await cluster.client({ ...options, fetch: replaying(fits, changed) });
      told += 1;
      const control = new AbortController();
      try {
        await use(client, control.signal);
        believed.push(`${path.join(".")} = ${JSON.stringify(lie ?? null).slice(0, 80)}`);
      } catch (error) {
        if (!(error instanceof SdkError)) throw error;
      } finally {
        // A client whose block was withheld would keep polling for as long as this worker lives.
        control.abort();
      }
    }
  }
  return { told, believed };
}

describe("an endpoint that lies about one value", () => {
  it("SDK-3, LC-16: cannot forge a confirmation with a certificate of its own block", async () => {
    const answer = await tellAll(/confirmation$/, async (client) => {
      const early = cluster.node.chain.at(1).payload.find(({ namespace }) => namespace === NAMESPACE)?.envelopes[0];
      if (early === undefined) throw new Error("expected block 1 to contain the namespace");
      if ((await client.confirmation(NAMESPACE, Transaction.hash({ envelope: early }))) === undefined)
        throw new Error("expected a final transaction");
    });
    expect(answer.believed).toEqual([]);
    expect(answer.told).toBeGreaterThan(150 / STRIDE);
  });

  it("SDK-3, LC-15: cannot forge a confirmation through the history of a later block", async () => {
    const answer = await tellAll(/confirmation$/, async (client) => {
      if ((await client.confirmation(NAMESPACE, hash)) === undefined) throw new Error("is final");
    });
    expect(answer.believed).toEqual([]);
    expect(answer.told).toBeGreaterThan(150 / STRIDE);
  });

  it("SDK-4, LC-17: cannot hide, add, change or reorder anything in a followed namespace", async () => {
    const answer = await tellAll(/blocks$/, async (client, signal) => {
      const following = client.follow(NAMESPACE, { from: Height(0n), signal });
      for (let height = 0n; height <= 4n; height++) {
        const { value } = await within(following.next());
        if (value === undefined || value.header.height !== height) throw new Error("a block is missing");
      }
      await following.return();
    });
    expect(answer.believed.filter(isProvable)).toEqual([]);
    expect(answer.told).toBeGreaterThan(400 / STRIDE);
  });

  it("SDK-4: cannot pretend that an absent namespace holds something, or hide one among its neighbours", async () => {
    for (const absent of [1n, 6000n]) {
      const answer = await tellAll(/blocks$/, async (client, signal) => {
        const following = client.follow(NamespaceId(absent), { from: Height(2n), signal });
        const { value } = await within(following.next());
        if (value?.transactions.length !== 0) throw new Error("expected no transactions");
        await following.return();
      });
      expect(answer.believed.filter(isProvable)).toEqual([]);
    }
  });

  it("SDK-5: cannot forge, skip or reorder blocks that are watched", async () => {
    const use = async (client: Client, signal: AbortSignal): Promise<void> => {
      const watching = client.watch({ from: Height(1n), signal });
      for (let height = 1n; height <= 4n; height++) {
        const { value } = await within(watching.next());
        if (value === undefined || value.header.height !== height) throw new Error("a block is missing");
        if (value.hash !== cluster.node.chain.at(height).hash) throw new Error("unexpected block hash");
      }
      await watching.return();
    };
    const blocks = await tellAll(/v1\/blocks$/, use);
    // Fields that the SDK ignores cannot mislead it: it computes the hash itself, and the size and cursor are only hints.
    expect(blocks.believed.filter((lie) => !/(\.hash|payloadBytes|^next) = /.test(lie))).toEqual([]);
    const finalizations = await tellAll(/finalizations$/, use);
    expect(finalizations.believed).toEqual([]);
  });

  it("SDK-3, LC-16: cannot forge the response to a submission", async () => {
    const data = Uint8Array.of(77);
    const answer = await tellAll(/transactions$/, async (client) => {
      const submission = client.submit(NAMESPACE, data);
      if (!isSubmitted) {
        isSubmitted = true;
        // An earlier block would not contain the transaction.
        await expect.poll(async () => (await cluster.node.queries.status()).mempool.transactions).toBe(1);
        await cluster.node.finalize();
      }
      await submission;
    });
    // The SDK ignores this field, and verifies the proof against the requested namespace.
    expect(answer.believed.filter((lie) => !lie.startsWith("namespace = "))).toEqual([]);
    expect(answer.told).toBeGreaterThan(150 / STRIDE);
  });
});
