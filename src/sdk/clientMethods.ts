import type * as z from "zod";

import { borrowedBytes, bytes, count, list } from "../base/codec/arguments.ts";
import { slabCopy } from "../base/codec/slab.ts";
import type { ProblemCode } from "../protocol/api/problemKinds.ts";
import { Height } from "../protocol/scalars.ts";
import { RosterChecker } from "../protocol/sealing/rosterChecker.ts";
import * as ChainData from "./arguments/chainData.ts";
import * as Options from "./arguments/options.ts";
import { committeeId, epoch, hash, hashOrHeight, namespaceId, timestampMs } from "./arguments/values.ts";
import { Batcher, type BatcherParts } from "./batches/batcher.ts";
import { enqueueOverHttp, submitOverHttp, type Data } from "./batches/overHttp.ts";
import { followBlocks, followNamespace } from "./blocks/follow.ts";
import { heightAt } from "./blocks/heightAt.ts";
import { readRules, type RulesReader } from "./blocks/rules.ts";
import type { ClientLimits, LenientClient } from "./client.ts";
import { withDeadline, type CallOptions } from "./deadline.ts";
import type { CheckpointSource } from "./l1/checkpointSource.ts";
import * as L1Proof from "./l1/l1Proof.ts";
import { PROOF_TIMEOUT_MS, waitForNamespaceProof, waitForProof } from "./l1/lastingProof.ts";
import { followSealed } from "./sealing/followSealed.ts";
import { Rosters } from "./sealing/rosters.ts";
import { submitSealed, type Recent } from "./sealing/submitSealed.ts";
import { blockPage, findBlock, namespaceHistory } from "./search/findBlocks.ts";
import { findTransaction } from "./search/findTransaction.ts";
import { confirmation, unless, waitForFinality } from "./transactions/confirmation.ts";
import { readSigned, signEthereum } from "./transactions/ethereum.ts";
import type { LeaseUser } from "./transactions/lease.ts";
import type { Submission, Submitter } from "./transactions/submit.ts";
import * as Endpoints from "./transport/endpoints.ts";
import { diagnose, findOtherCheckpoint, type Inquiry } from "./trust/diagnosis.ts";

/** Problem codes that mean "not found". */
const ABSENT: readonly ProblemCode[] = ["unknown-finalization", "unknown-handover", "unknown-committee"];

export interface Parts extends RulesReader, Submitter {
  readonly limits: ClientLimits;
  readonly useLease: LeaseUser;
  /** Undefined if submissions use only HTTP. */
  readonly openBatches: BatcherParts["openBatches"] | undefined;
  /** The innocent causes to rule out before a node is accused. */
  readonly inquiries: readonly Inquiry[];
}

function dataOf(namespace: unknown, data: unknown): Data {
  return { namespace: namespaceId(namespace, "namespace"), data: slabCopy(borrowedBytes(data, "data")) };
}

function optionsOf(options: unknown = {}): CallOptions {
  return Options.callOptions(options, "options");
}

/**
 * The methods of a client. Each converts its arguments before its first `await`, so the folders below get only checked values that
 * the caller cannot change.
 */
export function clientMethods(parts: Parts): LenientClient {
  const { transport, clock, limits } = parts;
  const { finalityTimeoutMs, submitTimeoutMs } = limits;

  /** Runs a call whose responses are verified. */
  async function verified<T>(
    what: string,
    options: CallOptions,
    work: (signal: AbortSignal) => Promise<T>,
    inquiries = parts.inquiries,
  ): Promise<T> {
    try {
      return await withDeadline(clock, what, options, work);
    } catch (error) {
      throw await diagnose(error, inquiries, clock, options.signal);
    }
  }

  async function* verifiedStream<T>(
    { from, signal }: { readonly from?: Height; readonly signal?: AbortSignal },
    open: (from: Height) => AsyncGenerator<T, void, undefined>,
  ): AsyncGenerator<T, void, undefined> {
    try {
      yield* open(from ?? Height((await read(Endpoints.status(), signal && { signal })).height + 1n));
    } catch (error) {
      throw await diagnose(error, parts.inquiries, clock, signal);
    }
  }

  function proved<T>(
    what: string,
    { height }: { readonly height: Height },
    checkpoints: unknown,
    options: CallOptions,
    work: (source: CheckpointSource, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const source = Options.checkpointSource(checkpoints, "checkpoints");
    const ofCheckpoints: Inquiry = async (_endpoint, signal) => {
      const [stored] = await source.checkpoints(height).catch(() => []);
      const checkpoint = stored ? { height: stored.height, hash: stored.blockHash } : await source.latest?.();
      return checkpoint && findOtherCheckpoint(parts, checkpoint, signal);
    };
    return verified(what, options, (signal) => work(source, signal), [...parts.inquiries, ofCheckpoints]);
  }

  /** Returns an endpoint's response without verifying it. */
  function read<S extends z.ZodType>(question: Endpoints.Question<S>, options?: CallOptions): Promise<z.output<S>> {
    const { request, schema } = question;
    const what = `the response to ${request.path}`;
    return withDeadline(clock, what, optionsOf(options), (signal) =>
      transport.ask(request, schema, (answer) => answer, signal),
    );
  }

  /** Caps the time spent retrying a busy endpoint at the call's own timeout. */
  function submitter({ timeoutMs = submitTimeoutMs }: CallOptions): Parts {
    return { ...parts, submitTimeoutMs: Math.min(submitTimeoutMs, timeoutMs) };
  }

  const { openBatches } = parts;
  const explain: BatcherParts["explain"] = (error, signal) => diagnose(error, parts.inquiries, clock, signal);
  const batcher = openBatches && new Batcher({ ...parts, ...limits, openBatches, explain });

  function submitBatched(input: Data, given: unknown): Promise<Submission> {
    const alone = (): Promise<Submission> => submitData(() => input, given);
    if (batcher === undefined) return alone();
    const { signal, timeoutMs = finalityTimeoutMs } = given === undefined ? {} : optionsOf(given);
    return batcher.submit(input.namespace, input.data, signal ? { signal, timeoutMs } : { timeoutMs }, alone);
  }

  /** The deadline includes `read`, because that may wait for a remote signer or a person. */
  function submitData(read: () => Data | Promise<Data>, given: unknown): Promise<Submission> {
    const options = optionsOf(given);
    return verified("finality of the submission", limited(options, finalityTimeoutMs), async (signal) =>
      submitOverHttp(submitter(options), await read(), signal),
    );
  }

  const checker = new RosterChecker(parts.bls, parts.domain);
  const rosters = new Rosters(transport, checker);
  const recent: Recent = {};

  return {
    submitSealed: async (namespace, data, given) => {
      const id = namespaceId(namespace, "namespace");
      const transactions = Array.isArray(data) ? list(bytes)(data, "data") : [bytes(data, "data")];
      const options = limited(optionsOf(given), finalityTimeoutMs);
      const sender = submitter(options);
      const send = (seal: Uint8Array, signal: AbortSignal): Promise<unknown> =>
        enqueueOverHttp(sender, { namespace: id, data: seal }, signal);
      return verified("the opening of the seal", options, (signal) =>
        submitSealed({ ...parts, ...sender, checker, rosters, recent, send }, id, transactions, signal),
      );
    },
    followSealed: async function* (namespace, given = {}) {
      const [id, options] = [namespaceId(namespace, "namespace"), Options.followOptions(given, "options")];
      yield* verifiedStream(options, (from) => followSealed({ ...parts, checker }, id, from, options.signal));
    },
    submit: async (namespace, data, options) => submitBatched(dataOf(namespace, data), options),
    submitEthereum: async (signer, transaction, options) => {
      const [by, fields] = [Options.signer(signer, "signer"), Options.ethereumTransaction(transaction, "transaction")];
      return submitData(() => signEthereum(by, fields), options);
    },
    submitSigned: async (transaction, options) => submitBatched(readSigned(transaction, "transaction"), options),
    enqueue: async (namespace, data, given) => {
      const [input, options] = [dataOf(namespace, data), optionsOf(given)];
      return verified("submission", options, (signal) => enqueueOverHttp(submitter(options), input, signal));
    },
    waitForFinality: async (namespace, transaction, options) => {
      const [id, wanted] = [namespaceId(namespace, "namespace"), hash(transaction, "transaction hash")];
      return verified(`finality of ${wanted}`, limited(optionsOf(options), finalityTimeoutMs), (signal) =>
        waitForFinality(parts, id, wanted, signal),
      );
    },
    confirmation: async (namespace, transaction, options) => {
      const [id, wanted] = [namespaceId(namespace, "namespace"), hash(transaction, "transaction hash")];
      return verified(`the confirmation of ${wanted}`, optionsOf(options), (signal) =>
        confirmation(parts, id, wanted, signal),
      );
    },
    follow: async function* (namespace, given = {}) {
      const [id, options] = [namespaceId(namespace, "namespace"), Options.followOptions(given, "options")];
      yield* verifiedStream(options, (from) => followNamespace(parts, id, from, options));
    },
    watch: async function* (given = {}) {
      const options = Options.followOptions(given, "options");
      yield* verifiedStream(options, (from) => followBlocks(parts, from, options.signal));
    },
    heightAt: async (time, options) => {
      const at = timestampMs(time, "timestampMs");
      return verified("the height", optionsOf(options), (signal) => heightAt(parts, at, signal));
    },
    waitForProof: async (given, checkpoints, options = {}) => {
      const [confirmed, checked] = [
        ChainData.confirmation(given, "confirmation"),
        Options.proofOptions(options, "options"),
      ];
      const { header } = confirmed;
      return proved(lastingProofOf(header), header, checkpoints, limited(checked, PROOF_TIMEOUT_MS), (source, signal) =>
        waitForProof(parts, confirmed, source, { ...checked, signal }),
      );
    },
    waitForNamespaceProof: async (given, checkpoints, options = {}) => {
      const [content, checked] = [
        ChainData.namespaceContent(given, "content"),
        Options.proofOptions(options, "options"),
      ];
      const { header } = content;
      return proved(lastingProofOf(header), header, checkpoints, limited(checked, PROOF_TIMEOUT_MS), (source, signal) =>
        waitForNamespaceProof(parts, content, source, { ...checked, signal }),
      );
    },
    proveTransaction: async (given, checkpoints, options) => {
      const confirmed = ChainData.confirmation(given, "confirmation");
      return proved("the proof", confirmed.header, checkpoints, optionsOf(options), (source, signal) =>
        L1Proof.proveTransaction(transport, confirmed, source, signal),
      );
    },
    proveNamespace: async (given, checkpoints, options) => {
      const content = ChainData.namespaceContent(given, "content");
      return proved("the proof", content.header, checkpoints, optionsOf(options), (source, signal) =>
        L1Proof.proveNamespace(transport, content, source, signal),
      );
    },
    rules: async (options) =>
      verified("the rules", limited(optionsOf(options), finalityTimeoutMs), (signal) => readRules(parts, signal)),
    findTransaction: async (given, options = {}) => {
      const [wanted, checked] = [hash(given, "hash"), Options.findOptions(options, "options")];
      return verified(`the search for ${wanted}`, limited(checked, finalityTimeoutMs), (signal) =>
        findTransaction(parts, wanted, checked.namespace, signal),
      );
    },
    block: async (given, options) => {
      const wanted = hashOrHeight(given, "hashOrHeight");
      return verified(`block ${String(wanted)}`, limited(optionsOf(options), finalityTimeoutMs), (signal) =>
        findBlock(parts, wanted, signal),
      );
    },
    blocks: async (options = {}) => {
      const page = Options.pageOptions(options, "options");
      return verified("the blocks", limited(page, finalityTimeoutMs), (signal) => blockPage(parts, page, signal));
    },
    history: async (namespace, options = {}) => {
      const [id, page] = [namespaceId(namespace, "namespace"), Options.pageOptions(options, "options")];
      return verified("the history", limited(page, finalityTimeoutMs), (signal) =>
        namespaceHistory(parts, id, page, signal),
      );
    },
    status: async (options) => read(Endpoints.status(), options),
    namespace: async (namespace, options) => {
      const { first, latest } = await read(Endpoints.extent(namespaceId(namespace, "namespace")), options);
      return first === undefined || latest === undefined ? undefined : { first, latest };
    },
    transaction: async (namespace, transaction, options) =>
      read(Endpoints.transaction(namespaceId(namespace, "namespace"), hash(transaction, "transaction hash")), options),
    finalization: async (query, options) =>
      unless(ABSENT, read(Endpoints.finalization(Options.finalizationQuery(query, "query")), options)),
    handover: async (ended, options) => unless(ABSENT, read(Endpoints.handover(epoch(ended, "epoch")), options)),
    handovers: async (query, options) => read(Endpoints.handovers(Options.handoverQuery(query, "query")), options),
    committee: async (id, options) => unless(ABSENT, read(Endpoints.committee(committeeId(id, "id")), options)),
    evidence: async (from, options) => read(Endpoints.evidence(count(from, "from")), options),
  };
}

function limited({ signal, timeoutMs }: CallOptions, defaultMs: number): CallOptions {
  return { timeoutMs: timeoutMs ?? defaultMs, ...(signal && { signal }) };
}

function lastingProofOf({ height }: { readonly height: Height }): string {
  return `waiting for L1 to keep a checkpoint at or above height ${String(height)}`;
}
