import type { Bls } from "../../base/crypto/bls.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Header from "../../protocol/Header.ts";
import * as History from "../../protocol/History.ts";
import { Height } from "../../protocol/scalars.ts";
import { beginningOf, historyOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Committees } from "../chain/committees.ts";
import { BLOCKS_MAX, type Answer, type BlocksAnswer } from "../chain/question.ts";
import type { OwnKeys } from "../signer/ownKeys.ts";
import type { BlockWriter } from "./blockWriter.ts";
import { blaming, type Fetcher, type Judged, type Source } from "./fetcher.ts";
import type { Payloads } from "./payloads.ts";

/** A node that lags by at most this many blocks keeps voting while it fetches them. */
export const NEAR_BLOCKS = 16n;
/** How long to wait for other nodes to report their latest block. */
const NEWEST_MS = 1_000;
/** If no source sends the next blocks within this time, they may not exist. */
const STUCK_MS = 10_000;

export interface SyncPorts {
  readonly clock: Clock;
  readonly config: ClusterConfig;
  readonly domain: Domain;
  readonly bls: Pick<Bls, "verifyAggregate">;
  readonly l1: L1View;
  readonly chain: ChainStore;
  readonly fetcher: Fetcher;
  readonly payloads: Payloads;
  readonly committees: Pick<Committees, "get">;
  readonly keys: OwnKeys;
  readonly writer: BlockWriter;
}

/** Verified blocks from a source. */
export interface Range {
  readonly headers: readonly Header.Header[];
  readonly certificate: Certificate.Finalization;
}

/**
 * SYNC-1: fetches and stores final blocks until no source can prove a block more than `NEAR_BLOCKS` ahead, or until
 * `isEnough` returns true.
 */
export async function catchUp(ports: SyncPorts, isEnough: () => boolean, signal: AbortSignal): Promise<void> {
  const { chain } = ports;
  for (;;) {
    const newest = await newestHeight(ports, signal);
    if (newest <= chain.height + NEAR_BLOCKS) return;
    while (chain.height < newest) if (isEnough() || !(await extend(ports, newest, signal))) return;
  }
}

/** Returns whether any source can prove that this node has fallen behind. */
export async function isAhead(ports: SyncPorts, signal: AbortSignal): Promise<boolean> {
  return (await newestHeight(ports, signal)) > ports.chain.height + NEAR_BLOCKS;
}

/** SYNC-3: returns the greatest height that any source can prove to be final. */
async function newestHeight(ports: SyncPorts, signal: AbortSignal): Promise<Height> {
  const { chain, fetcher, clock } = ports;
  const limit = timeLimit(clock, NEWEST_MS, signal);
  const claims: { readonly source: Source; readonly answer: BlocksAnswer }[] = [];
  const asked = new Set<string>();
  let answers = 0;
  while (!limit.signal.aborted) {
    const open = fetcher.sources.filter(({ name }) => !asked.has(name));
    // Keep waiting if there was no source to ask, because connections are still opening after startup.
    if (open.length === 0 && asked.size > 0) break;
    for (const { name } of open) asked.add(name);
    const asking = open.map(async (source) => {
      const answer = await source.ask({ kind: "newest" }, limit.signal);
      if (answer === undefined) return;
      answers += 1;
      if (answer.kind === "blocks") claims.push({ source, answer });
      // Up to a third of the sources may never respond.
      if (3 * answers >= 2 * asked.size) limit.end();
    });
    await (open.length === 0 ? sleep(clock, CONNECTING_MS, limit.signal) : Promise.all(asking));
  }
  limit.end();
  const heightOf = ({ headers }: BlocksAnswer): bigint => headers.at(-1)?.height ?? 0n;
  for (const { source, answer } of claims.sort((a, b) => Number(heightOf(b.answer) - heightOf(a.answer)))) {
    if (heightOf(answer) <= chain.height + NEAR_BLOCKS) break;
    const proven = await blaming(source, () => isProven(ports, answer));
    if (proven === true) return Height(heightOf(answer));
    if (proven === false) source.blame("newest");
  }
  return chain.height;
}

const CONNECTING_MS = 50;

/**
 * Returns whether a trusted committee has finalized the last block. Undefined if L1 does not show the committee as
 * trusted, or if a resume has abandoned the block, because the source may not know this yet.
 */
function isProven({ chain, l1, bls, domain }: SyncPorts, { headers, certificate }: BlocksAnswer): boolean | undefined {
  const last = headers.at(-1);
  const committee = last === undefined ? undefined : l1.committee(last.committee);
  if (last === undefined || committee === undefined || !l1.isTrusted(committee.id)) return undefined;
  if (last.epoch < beginningOf(chain).epoch) return undefined;
  if (!Certificate.isFinalization(certificate) || certificate.vote.block !== Header.hash(last)) return false;
  return Certificate.findFault(certificate, committee, domain, bls) === undefined;
}

/** Stores the next blocks. Returns false if none arrived in time, or if they cannot be verified yet. */
async function extend(ports: SyncPorts, newest: Height, signal: AbortSignal): Promise<boolean> {
  const limit = timeLimit(ports.clock, STUCK_MS, signal);
  try {
    const range = await nextRange(ports, ports.config.deltaMs, limit.signal);
    return range !== undefined && (await ports.writer.store(range, newest, signal));
  } finally {
    limit.end();
  }
}

/** Fetches the blocks after this node's newest one. */
export async function nextRange(ports: SyncPorts, patienceMs: number, signal: AbortSignal): Promise<Range | undefined> {
  const committee = await ports.committees.get(beginningOf(ports.chain).committee);
  if (committee === undefined) return undefined;
  return ports.fetcher.get({
    question: { kind: "blocks", from: Height(ports.chain.height + 1n), count: BLOCKS_MAX },
    judge: (answer) => judge(ports, committee, answer),
    signal,
    patienceMs,
  });
}

/** The blocks must follow this node's newest one, and end with a finalization by the committee of their epoch. */
async function judge(ports: SyncPorts, committee: Committee, answer: Answer): Promise<Judged<Range>> {
  const { chain, domain, bls } = ports;
  if (answer.kind !== "blocks") return "useless";
  const { headers, certificate } = answer;
  const last = headers.at(-1);
  if (last === undefined || last.height <= chain.height) return "useless";
  // During a resume, honest nodes may be on another branch.
  if (!isLinked(chain, headers)) return isResuming(ports.l1) ? "useless" : "false";
  if (!Certificate.isFinalization(certificate) || certificate.vote.block !== Header.hash(last)) return "false";
  if (certificate.vote.epoch !== last.epoch) return "false";
  const checked = Certificate.checkWeight(certificate, committee, domain);
  if (!checked.ok) return "false";
  const { keys, digest, signature } = checked.check;
  if (!bls.verifyAggregate(keys, digest, signature)) return "false";
  await ports.keys.observe(certificate.vote, keys);
  return { value: { headers, certificate } };
}

function isLinked(chain: ChainStore, headers: readonly Header.Header[]): boolean {
  const { epoch, committee } = beginningOf(chain);
  let history = historyOf(chain);
  let parent = chain.tip?.header ?? chain.genesis;
  for (const header of headers) {
    if (header.height !== parent.height + 1n || header.parent !== Header.hash(parent)) return false;
    if (header.epoch !== epoch || header.committee !== committee) return false;
    if (header.history !== History.root(history)) return false;
    history = History.append(history, Header.hash(header));
    parent = header;
  }
  return true;
}

/** Returns whether L1 has a resume or may soon have one, in which case honest nodes can be on different branches. */
function isResuming(l1: L1View): boolean {
  return l1.resumes().length > 0 || l1.lightClient() !== "live";
}
