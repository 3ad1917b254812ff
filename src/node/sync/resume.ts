import type { Hash } from "../../base/crypto/hash.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import type { AppliedResume, L1View } from "../../l1/follower/l1View.ts";
import * as Header from "../../protocol/Header.ts";
import type { Height } from "../../protocol/scalars.ts";
import { APPEND_BLOCKS_MAX, type ChainStore } from "../chain/chainStore.ts";
import { HEADERS_MAX, type Answer } from "../chain/question.ts";
import type { SyncPorts } from "./catchUp.ts";
import type { Judged } from "./fetcher.ts";

/** The maximum number of headers in a branch. A node that is further behind first catches up using finalizations. */
export const BRANCH_MAX = 16_384;
/** The timeout for fetching the whole branch. */
const BRANCH_MS = 10_000;

export interface ResumePorts extends SyncPorts {
  /** Called after the blocks of the old branch were removed. */
  readonly rolledBack: () => void;
}

/** The oldest resume on L1 that this node has not applied yet. */
export function dueResume(chain: ChainStore, l1: L1View): AppliedResume | undefined {
  const taken = new Set(chain.resumes.map(({ epoch, block }) => `${String(epoch)} ${block}`));
  const applied = l1.resumes();
  const last = applied.findLastIndex(({ epoch, block }) => taken.has(`${String(epoch)} ${block}`));
  return applied[last + 1];
}

/**
 * RESUME-5 to RESUME-8: applies a resume, which takes the place of a handover. The blocks above the one that it names
 * are removed. If this node does not have that block, it fetches the branch up to it. The branch needs no certificates,
 * because the hashes lead to the block that L1 names. Returns false if this is not possible yet.
 */
export async function takeResume(ports: ResumePorts, resume: AppliedResume, signal: AbortSignal): Promise<boolean> {
  const { chain } = ports;
  if ((await ports.committees.get(resume.committee)) === undefined) return false;
  const commonHeight = await ownHeight(chain, resume.block);
  const branch =
    commonHeight === undefined ? await branchTo(ports, resume.block, signal) : { commonHeight, headers: [] };
  if (branch === undefined || signal.aborted) return false;
  // Fetch the payloads before rolling back, so that the node keeps its chain if they are unavailable.
  if ((await ports.payloads.fetchMissing(branch.headers, resume.height, signal)) === undefined) return false;
  await chain.rollback(branch.commonHeight);
  ports.rolledBack();
  for (let at = 0; at < branch.headers.length; at += APPEND_BLOCKS_MAX) {
    const headers = branch.headers.slice(at, at + APPEND_BLOCKS_MAX);
    if (!(await ports.writer.store({ headers }, resume.height, signal))) return false;
  }
  await chain.takeResume(resume);
  return true;
}

/** Undefined if the block is not in this node's chain. */
async function ownHeight(chain: ChainStore, block: Hash): Promise<Height | undefined> {
  const height = await chain.heightOf(block);
  return height === undefined || height > chain.height ? undefined : height;
}

interface Branch {
  /** The height of the highest common block. */
  readonly commonHeight: Height;
  /** The blocks above it, ascending. */
  readonly headers: readonly Header.Header[];
}

async function branchTo(ports: ResumePorts, block: Hash, signal: AbortSignal): Promise<Branch | undefined> {
  const { chain, fetcher, clock, config } = ports;
  const limit = timeLimit(clock, BRANCH_MS, signal);
  const headers: Header.Header[] = [];
  try {
    for (let next = block; headers.length < BRANCH_MAX;) {
      const question = { kind: "headers", block: next, count: HEADERS_MAX } as const;
      const judge = (answer: Answer): Judged<readonly Header.Header[]> => linkedTo(next, answer);
      const found = await fetcher.get({ question, judge, signal: limit.signal, patienceMs: config.deltaMs });
      for (const header of found ?? []) {
        headers.push(header);
        next = header.parent;
        const commonHeight = await ownHeight(chain, next);
        if (commonHeight !== undefined) return { commonHeight, headers: headers.toReversed() };
      }
      if (found === undefined) return undefined;
    }
    return undefined;
  } finally {
    limit.end();
  }
}

/** The response must start with the header of `block`, followed by its ancestors in order. */
function linkedTo(block: Hash, answer: Answer): Judged<readonly Header.Header[]> {
  if (answer.kind !== "headers" || answer.headers.length === 0) return "useless";
  let next = block;
  for (const header of answer.headers) {
    if (Header.hash(header) !== next) return "false";
    next = header.parent;
  }
  return { value: answer.headers };
}
