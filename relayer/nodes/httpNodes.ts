import type * as z from "zod";

import { toHex } from "../../src/base/codec/hex.ts";
import { endpointName } from "../../src/base/http/endpointNames.ts";
import { sleep, systemClock, type Clock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import * as Header from "../../src/protocol/Header.ts";
import { verifyWhole } from "../../src/protocol/lightclient/confirmation.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import { isInHistory } from "../../src/protocol/lightclient/proofs.ts";
import * as Resume from "../../src/protocol/Resume.ts";
import { Epoch } from "../../src/protocol/scalars.ts";
import { EndpointsError, isBusy, ProblemError } from "../../src/sdk/errors.ts";
import * as Questions from "../../src/sdk/transport/endpoints.ts";
import { createTransport, type Transport } from "../../src/sdk/transport/transport.ts";
import type { Nodes } from "./nodes.ts";

export interface NodesOptions {
  readonly urls: readonly string[];
  readonly timeoutMs: number;
  readonly logger: Logger;
  readonly clock?: Clock;
}

/** Far larger than a page of evidence. */
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;
const HANDOVER_PAGES_MAX = 64;
/** The most pieces of evidence accepted from one node per round. Verifying their signatures blocks the relayer. */
const PIECES_MAX = 8;
/** The pause before each repeat of a failed request. A node that is down delays only the round that finds that out. */
export const REPEAT_DELAYS_MS: readonly number[] = [0, 20, 40, 80];
const SERVER_ERROR = 500;

interface Node {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Its name in logs, which is unique and has no secrets. */
  readonly url: string;
  readonly transport: Transport;
  reachable: boolean;
  /** Why the last request failed. */
  reason: string;
  /** Whether a request is in flight to check if the node has recovered. */
  isProbing: boolean;
}

/** The key includes the signature, because a dishonest node may return a valid block with an invalid certificate. */
export function finalizationKey({ header, certificate }: FinalizedHeader): string {
  return `${Header.hash(header)} ${toHex(certificate.signature)}`;
}

/** SOURCE-1: queries every node, so that a lagging or dishonest one cannot hide the newest block. */
export function createNodes(options: NodesOptions): Nodes {
  const { logger, urls, timeoutMs, clock = systemClock } = options;
  const nodes: readonly Node[] = urls.map((url, index) => ({
    logger,
    clock,
    timeoutMs,
    url: endpointName(url, index, urls),
    transport: createTransport({
      endpoints: [url],
      fetch: (address, init) => fetch(address, init),
      clock,
      patienceMs: timeoutMs,
      requestTimeoutMs: timeoutMs,
      answerBytesMax: ANSWER_BYTES_MAX,
    }),
    reachable: true,
    reason: "",
    isProbing: false,
  }));

  /** Rejects if no node responds. Nodes that failed last time are awaited only if all the others fail. */
  async function askAll<T>(question: (node: Node) => Promise<T>): Promise<readonly T[]> {
    const unreachable = nodes.filter(({ reachable }) => !reachable);
    const answers = await answersOf(nodes.filter(({ reachable }) => reachable).map(question));
    if (answers.length > 0) unreachable.forEach(probe);
    const all = answers.length > 0 ? answers : await answersOf(unreachable.map(question));
    if (all.length > 0) return all;
    throw new EndpointsError(nodes.map(({ url, reason }) => ({ endpoint: url, reason })));
  }

  return {
    newest: async () => {
      const answers = await askAll((node) => ask(node, Questions.finalization({ kind: "latest" })));
      return unique(answers).sort((a, b) => (a.header.height < b.header.height ? 1 : -1));
    },
    changes: async (committee, epoch) =>
      unique(await askAll((node) => changeOn(node, epoch, (header) => header.committee === committee))),
    nextChanges: async (after, epoch) => {
      const isNext = ({ committee, height, nextCommittee }: Header.Header): boolean =>
        committee > after.committee && height > after.height && nextCommittee > committee;
      const found = unique(await askAll((node) => changeOn(node, epoch, isNext)));
      return found.sort((a, b) => (a.header.height < b.header.height ? -1 : 1));
    },
    finalizedAt: async (height) => {
      const found = unique(await askAll((node) => ask(node, Questions.finalization({ kind: "at", height }))));
      return found.filter(({ header }) => header.height === height);
    },
    namespaceIn: async (header, namespace) => {
      const { request, schema } = Questions.namespaceBlocks(namespace, header.height, "nearest");
      const question = { schema, request: { ...request, query: { ...request.query, limit: "1" } } };
      const answers = await askAll((node) => ask(node, question));
      const blocks = answers.flatMap((range) => range?.blocks.slice(0, 1) ?? []);
      return blocks.map((block) => ({ ...block, header })).find((block) => verifyWhole(block, namespace).ok);
    },
    cluster: async (genesisHash) => {
      const answers = await askAll((node) => ask(node, Questions.cluster()));
      return answers.find((config) => config !== undefined && Genesis.hash(config) === genesisHash);
    },
    inHistory: async (height, head) => {
      const answers = await askAll((node) => ask(node, Questions.historyProof(height, head.height)));
      const proofs = answers.filter((found) => found !== undefined);
      return proofs.find(({ header, path }) => isInHistory(Header.hash(header), height, head, path));
    },
    resumes: async () => {
      const answers = await askAll((node) => ask(node, Questions.resume()));
      const found = answers.filter((answer) => answer !== undefined);
      return found.sort((a, b) => (Resume.replaces(a.message, b.message) ? -1 : 1));
    },
    evidence: async (from) => {
      const pages = await askAll(async (node) => {
        const page = await ask(node, Questions.evidence(from.get(node.url) ?? 0));
        return (page?.entries ?? []).slice(0, PIECES_MAX).map((entry) => ({ ...entry, node: node.url }));
      });
      return pages.flat();
    },
  };
}

async function answersOf<T>(asked: readonly Promise<T>[]): Promise<readonly T[]> {
  const settled = await Promise.allSettled(asked);
  return settled.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}

function probe(node: Node): void {
  if (node.isProbing) return;
  node.isProbing = true;
  ask(node, Questions.finalization({ kind: "latest" }))
    .catch(() => undefined)
    .finally(() => (node.isProbing = false));
}

function unique(answers: readonly (FinalizedHeader | undefined)[]): FinalizedHeader[] {
  const found = answers.filter((answer) => answer !== undefined);
  return [...new Map(found.map((answer) => [finalizationKey(answer), answer])).values()];
}

/** Resolves with undefined if the node does not have the requested data. */
async function ask<S extends z.ZodType>(node: Node, question: Questions.Question<S>): Promise<z.output<S> | undefined> {
  try {
    const answer = await askRepeatedly(node, question);
    if (!node.reachable) node.logger.info("node is responding again", { node: node.url });
    node.reachable = true;
    return answer;
  } catch (error) {
    node.reason =
      error instanceof EndpointsError ? error.failures.map(({ reason }) => reason).join() : messageOf(error);
    if (node.reachable) node.logger.warn("node is not responding", { node: node.url, error });
    node.reachable = false;
    throw error;
  }
}

/** SOURCE-4: repeats a request that failed quickly, unless the node has asked for a rest or was down already. */
async function askRepeatedly<S extends z.ZodType>(
  { transport, clock, timeoutMs, reachable }: Node,
  { request, schema }: Questions.Question<S>,
): Promise<z.output<S> | undefined> {
  const firstAtMs = clock.monotonicMs();
  for (let repeats = 0; ; repeats++) {
    try {
      return await transport.ask(request, schema, (value) => value);
    } catch (error) {
      if (isBusy(error)) throw error;
      if (error instanceof ProblemError && error.status < SERVER_ERROR) return undefined;
      const delayMs = REPEAT_DELAYS_MS[repeats];
      if (!reachable || delayMs === undefined || clock.monotonicMs() - firstAtMs >= timeoutMs / 2) throw error;
      await sleep(clock, delayMs);
    }
  }
}

async function changeOn(
  node: Node,
  epoch: Epoch,
  isWanted: (header: Header.Header) => boolean,
): Promise<FinalizedHeader | undefined> {
  let after = Epoch(epoch > 0n ? epoch - 1n : 0n);
  for (let page = 0; page < HANDOVER_PAGES_MAX; page++) {
    const answer = await ask(node, Questions.handovers({ after, changes: true, limit: 100 }));
    const found = answer?.handovers.find(({ header }) => isWanted(header));
    if (found !== undefined || answer?.next === undefined) return found;
    after = answer.next;
  }
  return undefined;
}
