import { readFileSync } from "node:fs";

import { z } from "zod";

import { percentile } from "../../../localnet/chainWatch.ts";
import type { ChainSet } from "../../../localnet/opStack/chain.ts";
import { until } from "../../support/until.ts";
import { GAP_MS_MAX, type Scenario } from "./scenario.ts";
import type { Stage } from "./world.ts";

/** The period in which a scenario's fault was active, on this process's clock. */
export interface Span {
  readonly name: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** The impact on the reader. */
export interface Result {
  readonly name: string;
  readonly longestGapMs: number;
  /** Confirmed blocks that were replaced. */
  readonly replaced: number;
  /** Confirmed transactions that were lost. */
  readonly lost: number;
}

const block = z.object({ hash: z.string(), transactions: z.array(z.string()) });
const safeHead = z.object({ safe_l2: z.object({ number: z.number() }) });
const answer = z.object({
  msg: z.literal("responded to op-node"),
  kind: z.string(),
  ms: z.number(),
  time: z.string(),
});
const SAFE_TIMEOUT_MS = 60_000;

/** The longest time within a span in which the reader saw no new block. */
export function longestGapMs({ reader }: Pick<Stage, "reader">, { fromMs, toMs }: Span): number {
  const times = [...reader.blocks.values()].map(({ seenMs }) => seenMs).sort((a, b) => a - b);
  const before = times.findLast((time) => time <= fromMs) ?? fromMs;
  const during = times.filter((time) => time > fromMs && time <= toMs);
  const marks = [before, ...during, toMs];
  return Math.round(Math.max(...marks.slice(1).map((time, index) => time - marks[index]!)));
}

/**
 * Waits until everything that the reader has seen is on L1 and was derived from there again. Then every block and every
 * transaction must still be the same. Each difference is attributed to the scenario in which the reader saw it.
 */
export async function judge(stage: Stage, spans: readonly Span[]): Promise<readonly Result[]> {
  const { reader, chain, traffic, say, follower: source } = stage;
  const last = reader.newest()?.number ?? 0;
  if (chain.batcher === undefined) say("Without OP_BATCHER, no blocks reach L1, so derivation is not tested.");
  else {
    const isDerived = async (): Promise<boolean> =>
      safeHead.parse(await source.node.call("optimism_syncStatus", [])).safe_l2.number >= last;
    await until(`block ${String(last)} is derived from L1`, isDerived, SAFE_TIMEOUT_MS);
  }
  const [replaced, present] = [new Set(reader.replaced), new Set<string>()];
  for (const [number, seen] of reader.blocks) {
    const now = block.parse(await source.rpc.call("eth_getBlockByNumber", [`0x${number.toString(16)}`, false]));
    if (now.hash !== seen.hash) replaced.add(number);
    for (const hash of now.transactions) present.add(hash);
  }
  const lost = [...traffic.transfers.values()].flatMap((transfer) =>
    transfer.block === undefined || present.has(transfer.hash) ? [] : [transfer.block.seenMs],
  );
  const replacedMs = [...replaced].map((number) => reader.blocks.get(number)?.seenMs ?? 0);
  // Anything that happens between two scenarios is attributed to the earlier one.
  const firsts = spans.filter(({ name }, index) => spans[index - 1]?.name !== name);
  return firsts.map(({ name, fromMs }, index) => {
    const [from, to] = [index === 0 ? 0 : fromMs, firsts[index + 1]?.fromMs ?? Infinity];
    const within = (times: readonly number[]): number => times.filter((time) => time >= from && time < to).length;
    const gaps = spans.filter((span) => span.name === name).map((span) => longestGapMs(stage, span));
    return { name, longestGapMs: Math.max(...gaps), replaced: within(replacedMs), lost: within(lost) };
  });
}

/** Returns a sentence for each promise that a scenario's result breaks. */
export function faultsOf(result: Result, scenario: Pick<Scenario, "gapMsMax" | "givesUp">): readonly string[] {
  const { name, longestGapMs: gapMs, replaced, lost } = result;
  const { gapMsMax = GAP_MS_MAX, givesUp = false } = scenario;
  return [
    ...(replaced + lost > 0 && !givesUp ? [`${name}: ${replaced} blocks replaced, ${lost} transactions lost`] : []),
    ...(gapMs > gapMsMax ? [`${name}: the chain stalled for ${gapMs} ms, and the limit is ${gapMsMax} ms`] : []),
  ];
}

/** The time from op-node's commit request to the sidecar's response, for each block that a set got confirmed since the given time. */
export function confirmationMs({ sidecar }: ChainSet, sinceWallMs: number): readonly number[] {
  const path = sidecar?.process()?.spec.logFile;
  if (path === undefined) return [];
  return readFileSync(path, "utf8")
    .split("\n")
    .filter((line) => line.includes("responded to op-node"))
    .flatMap((line) => answer.safeParse(JSON.parse(line)).data ?? [])
    .filter(({ kind, time }) => kind === "confirmed" && Date.parse(time) >= sinceWallMs)
    .map(({ ms }) => ms);
}

export interface Steady {
  readonly p50: number;
  readonly p99: number;
}

export function steadyOf(samples: readonly number[]): Steady {
  return { p50: Math.round(percentile(samples, 0.5)), p99: Math.round(percentile(samples, 0.99)) };
}
