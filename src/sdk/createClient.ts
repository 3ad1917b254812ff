import type * as z from "zod";

import { assert } from "../base/runtime/assert.ts";
import { systemClock } from "../base/runtime/clock.ts";
import type { ProblemCode } from "../protocol/api/problemKinds.ts";
import { Height, type NamespaceId } from "../protocol/scalars.ts";
import { createBlockWaiters, type OpenStream } from "./blocks/blockWaiter.ts";
import { followBlocks, followNamespace, type Follower } from "./blocks/follow.ts";
import { heightAt } from "./blocks/heightAt.ts";
import { defaultClientLimits, type Client, type ClientLimits, type ClientOptions } from "./client.ts";
import { withDeadline, type CallOptions } from "./deadline.ts";
import * as L1Proof from "./l1/l1Proof.ts";
import { PROOF_TIMEOUT_MS, waitForNamespaceProof, waitForProof } from "./l1/lastingProof.ts";
import { confirmation, unless, waitForFinality } from "./transactions/confirmation.ts";
import { readSigned, signEthereum } from "./transactions/ethereum.ts";
import { createLeaseUser, type UseLease } from "./transactions/lease.ts";
import { enqueue, submit, type Input, type Submission, type Submitter } from "./transactions/submit.ts";
import * as Endpoints from "./transport/endpoints.ts";
import { createTransport, type Fetch } from "./transport/transport.ts";
import { cachedCommittees } from "./trust/committees.ts";
import { committeeRequests, createTrust } from "./trust/trust.ts";

/** Maximum number of endpoints per client. */
export const ENDPOINTS_MAX = 64;

/** Problem codes that mean "not found". */
const ABSENT: readonly ProblemCode[] = ["unknown-finalization", "unknown-handover", "unknown-committee"];

const globalFetch: Fetch = (url, init) => globalThis.fetch(url, init);

function globalStream(): OpenStream | undefined {
  const { WebSocket } = globalThis;
  return typeof WebSocket === "undefined" ? undefined : (url) => new WebSocket(url);
}

/** Creates a client. It does not connect to any endpoint until the first call. */
export async function createClient(options: ClientOptions): Promise<Client> {
  const { endpoints, network } = options;
  const withinBounds = endpoints.length > 0 && endpoints.length <= ENDPOINTS_MAX;
  assert(withinBounds, `a client needs 1 to ${String(ENDPOINTS_MAX)} endpoints, not ${String(endpoints.length)}`);
  const limits = { ...defaultClientLimits, ...options.limits };
  const clock = options.clock ?? systemClock;
  const transport = createTransport({ ...limits, endpoints, clock, fetch: options.fetch ?? globalFetch });
  const trust = createTrust({
    domain: { chainId: network.l1ChainId, stakeTable: network.stakeTable, salt: network.genesisHash },
    epochLength: network.epochLength,
    committees: cachedCommittees(options.committees, clock, limits.trustAgeMs),
    ask: committeeRequests(transport),
    bls: options.bls ?? (await import("../base/crypto/blsNoble.ts")).nobleBls,
    nowMs: () => clock.wallMs(),
  });
  const openStream = options.openStream === null ? undefined : (options.openStream ?? globalStream());
  const openWaiter = createBlockWaiters({ endpoints, openStream, clock, pollMs: limits.pollMs });
  const useLease = createLeaseUser(options.leases ?? [], network.genesisHash, clock);
  return assemble({
    ...limits,
    transport,
    trust,
    openWaiter,
    clock,
    limits,
    useLease,
    onPoll: options.onPoll,
    submitTo: options.submitTo ?? 1,
    pace: { typicalMs: 0 },
    windows: new Map(),
  });
}

interface Data {
  readonly namespace: NamespaceId;
  readonly data: Uint8Array;
}

interface Parts extends Follower, Submitter {
  readonly limits: ClientLimits;
  readonly useLease: UseLease;
}

function lastingProofOf({ header }: { readonly header: { readonly height: Height } }): string {
  return `waiting for L1 to keep a checkpoint at or above height ${String(header.height)}`;
}

function assemble(parts: Parts): Client {
  const { transport, clock, limits } = parts;
  const { finalityTimeoutMs, submitTimeoutMs } = limits;

  /** Returns an endpoint's response without verifying it. */
  function read<S extends z.ZodType>(question: Endpoints.Question<S>, options: CallOptions = {}): Promise<z.output<S>> {
    const { request, schema } = question;
    const what = `the response to ${request.path}`;
    return withDeadline(clock, what, options, (signal) => transport.ask(request, schema, (answer) => answer, signal));
  }

  async function startOf(from: Height | undefined, signal: AbortSignal | undefined): Promise<Height> {
    return from ?? Height((await read(Endpoints.status(), signal && { signal })).height + 1n);
  }

  /** Caps the time spent retrying a busy endpoint at the call's own timeout. */
  function submitter({ timeoutMs = submitTimeoutMs }: CallOptions): Submitter {
    return { ...parts, submitTimeoutMs: Math.min(submitTimeoutMs, timeoutMs) };
  }

  async function offer({ namespace, data }: Data): Promise<Input> {
    return { namespace, data, use: await parts.useLease(namespace, data) };
  }

  /** The deadline includes `read`, because that may wait for a remote signer or a person. */
  function submitData(read: () => Data | Promise<Data>, options: CallOptions = {}): Promise<Submission> {
    const limited = { timeoutMs: finalityTimeoutMs, ...options };
    return withDeadline(clock, "finality of the submission", limited, async (signal) =>
      submit(submitter(options), await offer(await read()), signal),
    );
  }

  return {
    submit: (namespace, data, options) => submitData(() => ({ namespace, data }), options),
    submitEthereum: (signer, transaction, options) => submitData(() => signEthereum(signer, transaction), options),
    submitSigned: (transaction, options) => submitData(() => readSigned(transaction), options),
    enqueue: (namespace, data, options = {}) =>
      withDeadline(clock, "submission", options, async (signal) =>
        enqueue(submitter(options), await offer({ namespace, data }), signal),
      ),
    waitForFinality: (namespace, transaction, options = {}) =>
      withDeadline(clock, `finality of ${transaction}`, { timeoutMs: finalityTimeoutMs, ...options }, (signal) =>
        waitForFinality(parts, namespace, transaction, signal),
      ),
    confirmation: (namespace, transaction, options = {}) =>
      withDeadline(clock, `the confirmation of ${transaction}`, options, (signal) =>
        confirmation(parts, namespace, transaction, signal),
      ),
    follow: async function* (namespace, { from, ...options } = {}) {
      yield* followNamespace(parts, namespace, await startOf(from, options.signal), options);
    },
    watch: async function* ({ from, signal } = {}) {
      yield* followBlocks(parts, await startOf(from, signal), signal);
    },
    heightAt: (timestampMs, options = {}) =>
      withDeadline(clock, "the height", options, (signal) => heightAt(parts, timestampMs, signal)),
    waitForProof: (confirmed, checkpoints, options = {}) =>
      withDeadline(clock, lastingProofOf(confirmed), { timeoutMs: PROOF_TIMEOUT_MS, ...options }, (signal) =>
        waitForProof(parts, confirmed, checkpoints, { ...options, signal }),
      ),
    waitForNamespaceProof: (content, checkpoints, options = {}) =>
      withDeadline(clock, lastingProofOf(content), { timeoutMs: PROOF_TIMEOUT_MS, ...options }, (signal) =>
        waitForNamespaceProof(parts, content, checkpoints, { ...options, signal }),
      ),
    proveTransaction: (confirmed, checkpoints, options = {}) =>
      withDeadline(clock, "the proof", options, (signal) =>
        L1Proof.proveTransaction(transport, confirmed, checkpoints, signal),
      ),
    proveNamespace: (content, checkpoints, options = {}) =>
      withDeadline(clock, "the proof", options, (signal) =>
        L1Proof.proveNamespace(transport, content, checkpoints, signal),
      ),
    status: (options) => read(Endpoints.status(), options),
    namespace: async (namespace, options) => {
      const { first, latest } = await read(Endpoints.extent(namespace), options);
      return first === undefined || latest === undefined ? undefined : { first, latest };
    },
    transaction: (namespace, hash, options) => read(Endpoints.transaction(namespace, hash), options),
    finalization: (query, options) => unless(ABSENT, read(Endpoints.finalization(query), options)),
    handover: (epoch, options) => unless(ABSENT, read(Endpoints.handover(epoch), options)),
    handovers: (query, options) => read(Endpoints.handovers(query), options),
    committee: (id, options) => unless(ABSENT, read(Endpoints.committee(id), options)),
    evidence: (from, options) => read(Endpoints.evidence(from), options),
  };
}
