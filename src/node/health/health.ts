import { equalBytes } from "../../base/codec/hex.ts";
import { keyHash } from "../../base/crypto/bls.ts";
import type { Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { L1Follower } from "../../l1/follower/l1Follower.ts";
import type { L1View } from "../../l1/follower/l1View.ts";
import type { Duty, Health, NodeStatus } from "../../protocol/api/health.ts";
import type { UpgradeStatus } from "../../protocol/api/upgrades.ts";
import type { Member } from "../../protocol/Committee.ts";
import type { Stage } from "../core/activity.ts";
import type { Core } from "../core/core.ts";
import type { PeerStatus } from "../network/transport.ts";
import { seatedSigner, type Signer, type VotingKeys } from "../signer/signer.ts";
import type { Disabled } from "../signer/slashingProtection.ts";
import type { SourceState } from "../sources/sourceWatch.ts";
import { chainFinding, clockErrorBySources, clockFinding, describeSources, sourceFinding } from "./chainFindings.ts";
import { healthLog } from "./healthLog.ts";
import { watchL1, type WatchedL1 } from "./l1Watch.ts";
import { retirementWarnings } from "./noticeWatch.ts";
import { describeAbsent, reachesQuorum } from "./peerWatch.ts";
import { describeProblem, type Finding, type NodeProblem } from "./problems.ts";
import { watchProgress } from "./progress.ts";
import { rulesFinding, rulesWarnings } from "./rulesFindings.ts";

/** A member that has signed nothing for this long is considered not to be voting. */
export const SILENT_MS = 30_000;
/** Members may be missing for this long before that is reported, because connections take a moment to open. */
export const ABSENT_MS = 10_000;

const STAGE_PROBLEMS = {
  starting: "starting",
  stopped: "stopping",
  "without-committee": "unknown-committee",
} as const satisfies Readonly<Partial<Record<Stage, NodeProblem>>>;

const DISABLED_PROBLEMS = {
  exported: "record-exported",
  "foreign-signature": "foreign-signature",
} as const satisfies Readonly<Record<Disabled, NodeProblem>>;

/** The validator that a node runs. */
export interface OwnValidator {
  readonly keys: Pick<VotingKeys, "isReachable"> & {
    readonly signers: () => readonly Pick<Signer, "publicKey" | "refusalIn">[];
  };
  readonly transportKey: Uint8Array;
  /** The time of the last signature, on the monotonic clock. */
  readonly signedMs: () => number | undefined;
  /** Why the last connection to the remote signer ended. */
  readonly signerFault?: () => string | undefined;
}

export interface HealthPorts {
  readonly core: Pick<Core, "status" | "stage" | "isForked">;
  readonly l1: WatchedL1 &
    Pick<L1Follower, "lightClient" | "committee" | "newestCommitteeAt" | "validatorOfKey"> &
    Pick<L1View, "lastHeight">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Undefined on an observer. */
  readonly own: OwnValidator | undefined;
  /** How far the clock is ahead, if it is wrong. */
  readonly clockErrorMs?: () => number | undefined;
  readonly peers?: () => readonly PeerStatus[];
  /** The gateways that this node gets blocks from. */
  readonly sources?: () => readonly SourceState[];
  readonly upgrades?: () => UpgradeStatus;
  /** What is wrong with this node's own gateway. */
  readonly gateway?: () => Finding | undefined;
  /** What L1 holds against this node's validator. */
  readonly notices?: () => readonly string[];
}

export interface HealthWatch {
  (status?: NodeStatus): Health;
  /** The failures that did not keep the node from being ready when it was last checked. */
  readonly warnings: () => readonly string[];
}

/** Returns a function that reports the node's health. Call it often, because it tracks how long problems last. */
export function watchHealth(ports: HealthPorts): HealthWatch {
  const { core, l1, clock, logger, own } = ports;
  const progressOf = watchProgress(clock, core.status());
  const l1Health = watchL1(l1, clock);
  const log = healthLog(logger, clock);
  /** The time since which nothing has prevented the validator from voting. */
  let unblockedSinceMs = clock.monotonicMs();
  /** When all members were last connected, and when a quorum was. */
  let completeMs = unblockedSinceMs;
  let quorumMs = unblockedSinceMs;
  /** When the node last knew the rules of its epoch, or had no need to. */
  let rulesKnownMs = unblockedSinceMs;
  let warnings: readonly string[] = [];

  const signers = () => own?.keys.signers() ?? [];
  const seatIn = (id: NodeStatus["committee"] | undefined): Member | undefined => {
    if (id === undefined) return undefined;
    return l1.committee(id)?.members.find((member) => seatedSigner(signers(), [member]) !== undefined);
  };

  function dutyOf(status: NodeStatus, isActive: boolean): Duty {
    if (own === undefined) return "observer";
    if (signers().some((signer) => signer.refusalIn(status.epoch)?.code === "standby")) return "standby";
    if (status.validator !== undefined || seatIn(status.committee) !== undefined) return "member";
    const newest = l1.newestCommitteeAt(l1.finalized()?.number ?? 0n);
    if (seatIn(newest) !== undefined) return "elected";
    return isActive ? "without-seat" : "unregistered";
  }

  function signerProblem(status: NodeStatus): NodeProblem | undefined {
    if (own === undefined) return undefined;
    if (!own.keys.isReachable()) return "signer-unreachable";
    const signer = seatedSigner(signers(), l1.committee(status.committee)?.members ?? []) ?? signers().at(-1);
    const refusal = signer?.refusalIn(status.epoch);
    if (refusal === undefined || refusal.code === "standby") return undefined;
    if (refusal.code === "record-lost") return refusal.code;
    if (refusal.code === "unreachable") return "signer-unreachable";
    if (refusal.code === "disabled") return DISABLED_PROBLEMS[refusal.reason];
    // A record that is closed beyond the current epoch was created with the wrong epoch. Waiting would take too long.
    const isNew =
      refusal.code === "awaits-peers" || (refusal.code === "closed-epoch" && refusal.closed <= status.epoch);
    return isNew ? "record-imported" : "signer-refuses";
  }

  function peerHealth(status: NodeStatus, duty: Duty): { finding?: Finding; warning?: string } {
    const nowMs = clock.monotonicMs();
    const committee = duty === "member" ? l1.committee(status.committee) : undefined;
    const peers = ports.peers?.();
    const detail = committee && peers && describeAbsent(committee, peers);
    if (detail === undefined) completeMs = nowMs;
    const isShort =
      committee && peers && own && detail !== undefined && !reachesQuorum(committee, own.transportKey, peers);
    if (isShort !== true) quorumMs = nowMs;
    if (status.peers === 0 && (committee?.members.length ?? 0) > 1) return { finding: { code: "no-peers", detail } };
    if (nowMs - quorumMs > ABSENT_MS) return { finding: { code: "no-quorum", detail } };
    return detail !== undefined && nowMs - completeMs > ABSENT_MS ? { warning: `In the committee, ${detail}` } : {};
  }

  const check = (status = core.status()): Health => {
    const nowMs = clock.monotonicMs();
    const entry = signers()
      .map(({ publicKey }) => l1.validatorOfKey(keyHash(publicKey)))
      .find((found) => found !== undefined);
    const duty = dutyOf(status, entry?.status === "active");
    const seat = seatIn(status.committee);
    const found: Finding[] = [];
    const add = (finding: Finding | undefined): void => {
      if (finding !== undefined) found.push(finding);
    };

    const stage = core.stage();
    const progress = progressOf(status);
    const sources = ports.sources?.();
    const clockErrorMs = ports.clockErrorMs?.() ?? clockErrorBySources(progress, sources ?? []);
    const lastHeight = l1.lastHeight?.();
    // No new block is to be expected then, and no peer is needed.
    const hasEnded = lastHeight !== undefined && status.height >= lastHeight;
    const ofChain: Finding | undefined = hasEnded
      ? { code: "retired", detail: `Its last block is ${String(lastHeight)}.` }
      : chainFinding(stage, progress, clockErrorMs ?? 0);
    const ofL1 = l1Health();
    const ofPeers = hasEnded ? {} : peerHealth(status, duty);
    if (clockErrorMs !== undefined) add(clockFinding(clockErrorMs));
    add(ofL1.finding);
    // A node that cannot read L1 does not know whether the committee has appeared there.
    const isExplained = stage === "without-committee" && ofL1.finding?.code === "l1-silent";
    if (stage !== "running" && stage !== "catching-up" && !isExplained) add({ code: STAGE_PROBLEMS[stage] });
    if (entry?.status === "slashed") add({ code: "slashed" });
    const ofSigner = signerProblem(status);
    const signerFault = ofSigner === "signer-unreachable" ? own?.signerFault?.() : undefined;
    // A validator without a seat loses nothing by waiting for the next epoch.
    if (ofSigner !== undefined && (ofSigner !== "record-imported" || duty === "member")) {
      add({ code: ofSigner, detail: signerFault === undefined ? undefined : `The last error was: ${signerFault}.` });
    }
    const isTransportKeyValid =
      seat === undefined || own === undefined || equalBytes(seat.transportKey, own.transportKey);
    if (!isTransportKeyValid) add({ code: "unknown-transport-key" });
    if (core.isForked) add({ code: "fork" });
    else if (!hasEnded && ["expired", "frozen"].includes(l1.lightClient())) add({ code: "light-client" });
    const upgrades = ports.upgrades?.();
    if (upgrades?.isCurrent !== false || stage !== "running") rulesKnownMs = nowMs;
    add(upgrades && rulesFinding(upgrades, nowMs - rulesKnownMs));
    add(ofPeers.finding);
    const isStarved = ofChain?.code === "stale" || ofChain?.code === "stuck" || stage === "without-committee";
    const ofSources = isStarved && duty !== "member" && status.peers === 0 ? sourceFinding(sources, stage) : undefined;
    add(ofSources);
    add(ofChain);

    if (duty !== "member" || found.length > 0) unblockedSinceMs = nowMs;
    const signedMs = own?.signedMs();
    const silentMs = nowMs - Math.max(signedMs ?? 0, unblockedSinceMs);
    if (duty === "member" && found.length === 0) {
      if (silentMs > SILENT_MS) add({ code: "not-voting", ageMs: silentMs });
      else if (signedMs === undefined) add({ code: "starting" });
    }
    const ofGateway = ports.gateway?.();
    if (!found.some(({ code }) => code === ofGateway?.code)) add(ofGateway);
    const isVoting =
      duty === "member" && isTransportKeyValid && signedMs !== undefined && nowMs - signedMs <= SILENT_MS;
    const health = { duty, ...(entry && { validator: entry.id }), isVoting, problems: found.map(describeProblem) };
    const general = [
      ...ofL1.warnings,
      ...(ofPeers.warning === undefined ? [] : [ofPeers.warning]),
      ...(upgrades === undefined ? [] : rulesWarnings(upgrades)),
      ...retirementWarnings(lastHeight, status.height),
      ...(ports.notices?.() ?? []),
    ];
    // The gateways log their own failures.
    log(health, general);
    warnings = [...general, ...(ofSources === undefined ? describeSources(sources ?? []) : [])];
    return health;
  };
  return Object.assign(check, { warnings: () => warnings });
}
