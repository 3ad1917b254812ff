import type { Bls } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { ClusterConfig } from "../../protocol/ClusterConfig.ts";
import type { Domain } from "../../protocol/Domain.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import * as HandoverRecord from "../../protocol/HandoverRecord.ts";
import type { Rules } from "../../protocol/Rules.ts";
import { GENESIS_HEIGHT, type Height } from "../../protocol/scalars.ts";
import * as RecordProof from "../../protocol/upgrades/recordProof.ts";
import * as Standing from "../../protocol/upgrades/standing.ts";
import { hasCode, TrustError, VerificationError } from "../errors.ts";
import * as Endpoints from "../transport/endpoints.ts";
import type { CommitteeSource } from "../trust/committees.ts";
import { committeeRequests } from "../trust/trust.ts";
import { followBlocks, followNamespace, type Follower } from "./follow.ts";

/** The rules of a network after a final handover. */
export interface NetworkRules {
  /** The handover, or 0 for genesis. An endpoint that is behind can only prove an old one, so check its time if that matters. */
  readonly height: Height;
  /** The handover's time, in milliseconds since 1970. */
  readonly timestamp: bigint;
  /** They apply at least until the next handover. */
  readonly inForce: Rules;
  /** The handover after which they took effect, or 0. */
  readonly since: Height;
  /** Five sixths of the weight have signed these. They take effect after the first handover from `notBeforeMs`, or expire. */
  readonly pending: Rules | undefined;
}

export interface RulesReader extends Follower {
  readonly domain: Domain & { readonly salt: Hash };
  readonly committees: CommitteeSource;
  readonly bls: Pick<Bls, "verifyAggregate">;
}

/**
 * An endpoint only says which handovers to look at. The rules come from their verified records, and from the cluster config
 * that has the trusted genesis hash. Undefined if the endpoints that answer run the first release.
 */
export async function readRules(reader: RulesReader, signal: AbortSignal): Promise<NetworkRules | undefined> {
  let hint: Hint;
  try {
    hint = await askForHint(reader, signal);
  } catch (error) {
    if (hasCode(error, ["unknown-route"])) return undefined;
    throw error;
  }
  const newest = await standingAt(reader, hint, hint.status.handover, signal);
  const { handover, rules, since } = newest;
  // Under version 1, a leader of the first release leaves the adoption out, so it may be only in an earlier handover.
  const earlier = newest.pending === undefined && rules.number === 0 ? hint.status.pending?.height : undefined;
  const pending = (earlier === undefined ? newest : await standingAt(reader, hint, earlier, signal)).pending?.rules;
  const isOpen = pending !== undefined && handover.timestamp < BigInt(pending.expiresMs);
  const { height, timestamp } = handover;
  return { height, timestamp, inForce: rules, since, pending: isOpen ? pending : undefined };
}

interface Hint {
  readonly config: ClusterConfig;
  readonly status: UpgradeStatus;
  readonly endpoint: string;
}

async function askForHint({ transport, domain }: RulesReader, signal: AbortSignal): Promise<Hint> {
  const [cluster, rules] = [Endpoints.cluster(), Endpoints.rules()];
  const config = await transport.ask(
    cluster.request,
    cluster.schema,
    (given, endpoint) => {
      const hash = Genesis.hash(given);
      if (hash === domain.salt) return given;
      throw new VerificationError(endpoint, { code: "false-cluster", given: hash, expected: domain.salt });
    },
    signal,
  );
  return transport.ask(
    rules.request,
    rules.schema,
    (status, endpoint) => {
      // Under version 1, users can put a true certificate into any block, but only a handover adopts it.
      for (const height of [status.handover, status.pending?.height ?? GENESIS_HEIGHT]) {
        if (height % BigInt(config.epochLength) === 0n && height <= status.handover) continue;
        throw new VerificationError(endpoint, { code: "not-a-handover", height });
      }
      return { config, status, endpoint };
    },
    signal,
  );
}

async function standingAt(
  reader: RulesReader,
  { config, endpoint }: Hint,
  height: Height,
  signal: AbortSignal,
): Promise<Standing.Standing> {
  if (height === GENESIS_HEIGHT) return Standing.atGenesis(config);
  const { domain, bls, committees, transport } = reader;
  const content = await firstOf(followNamespace(reader, HandoverRecord.NAMESPACE, height, { signal }), signal);
  const envelopes = content.transactions.map(({ envelope }) => envelope);
  const past: Standing.Past = {
    headerAt: async (at) => (await firstOf(followBlocks(reader, at, signal), signal)).header,
    // The keys of an expired committee will do, because a trusted one has finalized the block with their certificate.
    committee: async (id) => {
      const found = await committees.committee(id, committeeRequests(transport).committee);
      if (found === undefined) throw new TrustError(endpoint, { code: "unknown-committee", committee: id });
      return found.committee;
    },
  };
  return Standing.after({ config, domain, bls }, past, content.header, RecordProof.prove(content.proof, envelopes));
}

async function firstOf<T>(blocks: AsyncGenerator<T, void, undefined>, signal: AbortSignal): Promise<T> {
  const { value } = await blocks.next();
  await blocks.return();
  signal.throwIfAborted();
  return expectPresent(value ?? undefined, "a block, because only an abort ends the stream");
}
