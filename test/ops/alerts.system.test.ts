import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { Registry } from "@prometheus-io/client";
import { describe, expect, it } from "vitest";
import { stringify } from "yaml";

import type { State } from "../../relayer/duties/duty.ts";
import { createMetrics, type Metrics } from "../../relayer/metrics/metrics.ts";
import { createRemoteMetrics } from "../../relayer/metrics/remoteMetrics.ts";
import type { SlotRecord } from "../../relayer/tx/records.ts";
import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import type { LightClientState } from "../../src/l1/follower/l1View.ts";
import { NO_NOTICES } from "../../src/l1/staking/notices.ts";
import type { EngineObserver } from "../../src/node/engine/environment.ts";
import { measureLag } from "../../src/node/gateway/lagMetrics.ts";
import type { NodeProblem } from "../../src/node/health/problems.ts";
import { createConsensusMetrics, measuredSigner } from "../../src/node/metrics/consensusMetrics.ts";
import { registerNodeMetrics } from "../../src/node/metrics/nodeMetrics.ts";
import { registerNoticeMetrics } from "../../src/node/metrics/noticeMetrics.ts";
import { registerUpgradeMetrics } from "../../src/node/metrics/upgradeMetrics.ts";
import { createMetrics as createSignerMetrics, type Metrics as SignerMetrics } from "../../src/opstack/bond/metrics.ts";
import { createFlashblocksMetrics, type FlashblocksMetrics } from "../../src/opstack/flashblocks/metrics.ts";
import {
  createMetrics as createSidecarMetrics,
  type Metrics as SidecarMetrics,
} from "../../src/opstack/sidecar/metrics.ts";
import type { Output } from "../../src/protocol/consensus/output.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { CommitteeId, Epoch, Height, ValidatorId, View } from "../../src/protocol/scalars.ts";
import { config } from "../node/engine/support/fourMembers.ts";
import { manualClock, type ManualClock } from "../support/manualClock.ts";
import { nextRules, upgradeStatus, VERSIONS } from "../support/upgradeStatus.ts";

const RULES = fileURLToPath(new URL("../../ops/prometheus/alerts.yaml", import.meta.url));
const MINUTE_MS = 60_000;
/** Minutes before the fault begins. */
const BEGIN = 6;
/** Minutes after which the alerts are read. */
const END = 75;
/** Minutes between rule evaluations, which account for most of this test's run time. */
const EVALUATION = 5;

/** The state of a network with one relayer and one validator. */
const healthy = {
  // The relayer
  relayerAnswers: true,
  holdsKey: true,
  decides: true,
  nodesAnswer: true,
  posts: true,
  l1Moves: true,
  queueAnswers: true,
  ether: 1,
  pending: 0,
  endpointAnswers: true,
  endpointLag: 0,
  remoteAgeSeconds: 60,
  isRemoteFrozen: false,
  // The validator
  gatewayAnswers: true,
  problems: [] as readonly NodeProblem[],
  missingBlocks: 0n,
  silentMs: 0,
  finalizes: true,
  finalityMs: 400,
  votes: true,
  peers: 3,
  l1Answers: true,
  l1Finalizes: true,
  lightClient: "live" as LightClientState,
  anchorLag: 10n,
  newBytesPerMinute: 0,
  upgrades: upgradeStatus(),
  notices: NO_NOTICES,
  lastHeight: undefined as Height | undefined,
  // A sidecar of an OP Stack chain
  confirms: true,
  reachesL1: true,
  leaseHoursLeft: 73,
  // The chain's bond signer
  signerReads: true,
  signerWaitsSeconds: 0,
};
type Situation = typeof healthy;

type Outcome = "signed" | "below-floor";

interface Network {
  readonly bond: SignerMetrics;
  readonly sidecar: SidecarMetrics;
  readonly flashblocks: FlashblocksMetrics;
  readonly relayer: Metrics;
  readonly observe: EngineObserver;
  readonly sign: (outcome: Outcome) => Promise<unknown>;
}

interface Fault extends Partial<Situation> {
  /** An event that occurs once a minute. */
  readonly event?: (network: Network) => void;
}

const vote = { kind: "nullify", epoch: Epoch(1n), view: View(1n) } as const;
const SLOT = { status: "pending" } as SlotRecord;
const mined = { hash: ZERO_HASH, blockNumber: 1, blockHash: ZERO_HASH, gasUsed: 1n, feePerGas: 1n };
const reverted = (relayer: Metrics): void => {
  relayer.mined({ ...mined, succeeded: false }, null);
};
/** An output for a view that this validator leads. */
const givenUp: Output = {
  type: "broadcast-certificate",
  certificate: { vote, absent: new Uint8Array(1), signature: new Uint8Array(96) },
};

const pendingRules = (version: number) =>
  upgradeStatus({ pending: { rules: nextRules({ version }), height: Height(10n) } });

/** Every alert, with the faults that trigger it and any other alerts that fire with it. */
const FAULTS: readonly (readonly [alert: string, what: string, fault: Fault, others?: readonly string[]])[] = [
  ["CremaTargetDown", "a relayer is down", { relayerAnswers: false }, ["CremaRelayerIdle"]],
  ["CremaTargetDown", "a validator is down", { gatewayAnswers: false }, ["CremaNotVoting"]],
  ["CremaL1OutOfStep", "blocks are finalized but no checkpoint is posted", { posts: false }],
  ["CremaL1OutOfStep", "no node answers", { nodesAnswer: false }],
  ["CremaRelayerIdle", "no relayer holds the key", { holdsKey: false }],
  ["CremaRelayerIdle", "nothing was decided for minutes", { decides: false }],
  ["CremaRelayerL1Stale", "L1's head does not move", { l1Moves: false }],
  ["CremaRelayerQueueDown", "the queue is not responding", { queueAnswers: false }],
  ["CremaRelayerBalanceLow", "the account is nearly empty", { ether: 0.1 }],
  ["CremaRelayerNonceStuck", "a transaction is not mined", { pending: 1 }],
  ["CremaRelayerFeeCeiling", "L1 fees are too high", { event: ({ relayer }) => relayer.held() }],
  ["CremaRelayerKeyShared", "a nonce was used by another wallet", { event: ({ relayer }) => relayer.lost() }],
  ["CremaRelayerReverts", "transactions fail", { event: ({ relayer }) => reverted(relayer) }],
  ["CremaRelayerEndpointDown", "an endpoint is not responding", { endpointAnswers: false }],
  ["CremaRelayerEndpointDown", "an endpoint lags", { endpointLag: 6 }],
  [
    "CremaRelayerSignerFailing",
    "the signer is unavailable",
    { event: ({ relayer }) => relayer.signerFailed("unavailable") },
  ],
  [
    "CremaRelayerEvidenceFailed",
    "L1 refuses evidence",
    { event: ({ relayer }) => relayer.jobEnded("evidence", "failed") },
  ],
  [
    "CremaFinalityStalled",
    "blocks are not finalized, and so there is nothing to vote on",
    { finalizes: false, votes: false, problems: ["stale"] },
    ["CremaL1OutOfStep", "CremaNodeNotReady"],
  ],
  ["CremaNodeNotReady", "a node is catching up", { finalizes: false, problems: ["catching-up"] }, ["CremaL1OutOfStep"]],
  ["CremaGatewayBehind", "the index is being filled", { missingBlocks: 17n }],
  ["CremaGatewayBehind", "the node is frozen", { silentMs: 31_000 }],
  ["CremaGatewayFailing", "the gateway keeps dying", { problems: ["gateway"] }, ["CremaNodeNotReady"]],
  ["CremaClockWrong", "the clock is a minute slow", { problems: ["clock"] }, ["CremaNodeNotReady"]],
  ["CremaFinalitySlow", "blocks take 9 seconds", { finalityMs: 9_000 }],
  ["CremaLeaderMisses", "the validator's views are nullified", { event: ({ observe }) => observe(givenUp, 0) }],
  ["CremaNotVoting", "nobody knows why", { votes: false, problems: ["not-voting"] }, ["CremaNodeNotReady"]],
  [
    "CremaSigningRecordLost",
    "a disk was replaced",
    { votes: false, problems: ["record-lost"] },
    ["CremaNodeNotReady", "CremaNotVoting"],
  ],
  [
    "CremaSignerDisabled",
    "the key is on two machines",
    { votes: false, problems: ["foreign-signature"] },
    ["CremaNodeNotReady", "CremaNotVoting"],
  ],
  [
    "CremaSignerUnreachable",
    "the signer's machine is down",
    { votes: false, problems: ["signer-unreachable"] },
    ["CremaNodeNotReady", "CremaNotVoting"],
  ],
  ["CremaRemoteClientBehind", "a remote light client is missing the new committee", { remoteAgeSeconds: 100_000 }],
  ["CremaRemoteClientBehind", "a light client was frozen", { isRemoteFrozen: true }],
  ["CremaSlashed", "both have voted", { problems: ["slashed"] }, ["CremaNodeNotReady"]],
  ["CremaSignerRefuses", "the signer is asked twice", { event: ({ sign }) => void sign("below-floor") }],
  ["CremaRulesPending", "a handover has adopted rules", { upgrades: pendingRules(2) }],
  ["CremaRulesUnsupported", "a later version is pending", { upgrades: pendingRules(3) }, ["CremaRulesPending"]],
  ["CremaRulesUnsupported", "it is in force", { upgrades: upgradeStatus({ rules: nextRules({ version: 3 }) }) }],
  ["CremaPayWithheld", "the validator missed half its turns", { notices: { ...NO_NOTICES, withheld: 0.375 } }],
  [
    "CremaSeatAtRisk",
    "it is silent",
    { notices: { ...NO_NOTICES, withheld: 1, removableAtMs: 1e12 } },
    ["CremaPayWithheld"],
  ],
  ["CremaNewVotingKey", "its account has set a key", { notices: { ...NO_NOTICES, newKeyAtMs: 1e12 } }],
  ["CremaDeploymentEnding", "a retirement is scheduled", { lastHeight: Height(1_000_000n) }],
  ["CremaPeersFew", "a validator is cut off", { peers: 2 }],
  ["CremaL1Stale", "no L1 endpoint responds", { l1Answers: false }],
  ["CremaL1Stale", "the validator's view of L1 is old", { l1Finalizes: false }],
  ["CremaAnchorLag", "leaders repeat an old anchor", { anchorLag: 301n }],
  ["CremaLightClientDead", "the light client is frozen", { lightClient: "frozen" }],
  [
    "CremaEvidence",
    "a validator signs twice",
    { event: ({ observe }) => observe({ type: "report-evidence", offence: "S1" } as Output, 0) },
  ],
  [
    "CremaFork",
    "finality was contradicted",
    { event: ({ observe }) => observe({ type: "report-fork", mine: undefined } as Output, 0) },
  ],
  ["CremaStoreGrowing", "the disk fills", { newBytesPerMinute: 1e9 }],
  ["CremaOpChainStalled", "no block of an OP Stack chain is confirmed", { confirms: false }],
  ["CremaOpBatcherBehind", "its batches do not reach L1", { reachesL1: false }],
  ["CremaOpHalted", "a confirmed block is wrong", { event: ({ sidecar }) => sidecar.halted.set(1) }],
  ["CremaOpStrayHead", "op-node ran without its sidecar", { event: ({ sidecar }) => sidecar.strayHead.set(1) }],
  ["CremaOpForkDiffers", "op-node was not updated", { event: ({ sidecar }) => sidecar.forkDiffers.set(1) }],
  [
    "CremaOpUnknownFork",
    "Lagoon is scheduled",
    { event: ({ sidecar }) => sidecar.unknownFork.set({ fork: "lagoon", outlook: "needs-reference" }, 1_799_625_600) },
  ],
  ["CremaOpCannotJudge", "L1 is down", { event: ({ sidecar }) => sidecar.cannotJudge.set({ cause: "l1" }, 1) }],
  [
    "CremaOpCannotJudge",
    "a follower has no reference block",
    { event: ({ sidecar }) => sidecar.unjudged.inc({ cause: "reference" }) },
  ],
  ["CremaOpFlashblocksDown", "the builder is down", { event: ({ flashblocks }) => flashblocks.connected.set(0) }],
  [
    "CremaOpFlashblocksVoided",
    "standbys keep overtaking the stream",
    { event: ({ flashblocks }) => flashblocks.blocks.inc({ result: "voided" }) },
  ],
  [
    "CremaOpCheckerRefuses",
    "a checker is down",
    { event: ({ sidecar }) => sidecar.refusals.inc({ checker: "b" }, 60) },
  ],
  ["CremaOpSequencerSilent", "op-node hangs", { event: ({ sidecar }) => sidecar.restarts.inc() }],
  ["CremaOpNotTaken", "the lease is used up", { event: ({ sidecar }) => sidecar.notTaken.inc() }],
  ["CremaOpLeaseEnding", "the lease ends in less than three days", { leaseHoursLeft: 71 }],
  ["CremaOpLeaseEnding", "the lease has ended", { leaseHoursLeft: -0.01 }],
  ["CremaOpSignerBehind", "a block waits for its signature", { signerWaitsSeconds: 901 }],
  ["CremaOpSignerBehind", "the signer cannot read from Crema", { signerReads: false }],
  [
    "CremaOpSignerRefuses",
    "an L1 origin was reorged out",
    { event: ({ bond }) => bond.refusals.inc({ reason: "l1-origin" }) },
  ],
];

const namesInRules = new Set(readFileSync(RULES, "utf8").match(/\b(crema_\w+|up)\b/g));

/** A histogram's series have their own names. */
interface Measured {
  readonly values: readonly {
    readonly metricName?: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly value: number;
  }[];
}

/** The scraped samples by series, one per minute. */
class Scrapes {
  readonly #samples = new Map<string, string[]>();

  async take(minute: number, instance: string, registry: Registry, isScraped: boolean): Promise<void> {
    const job = `crema-${instance}`;
    this.#put(minute, `up{instance="${instance}",job="${job}"}`, isScraped ? 1 : 0);
    if (!isScraped) {
      // Prometheus marks the series of an unresponsive target as stale.
      const ended = [...this.#samples.keys()].filter((series) => series.includes(`instance="${instance}"`));
      for (const series of ended) if (!series.startsWith("up{")) this.#put(minute, series, "stale");
      return;
    }
    for (const { name } of registry.getMetricsAsArray()) {
      if (![...namesInRules].some((asked) => asked.startsWith(name))) continue;
      const metric = (await registry.getSingleMetric(name)?.get()) as Measured | undefined;
      for (const { metricName = name, labels, value } of metric?.values ?? []) {
        const shown = Object.entries({ ...labels, instance, job }).map(([label, text]) => `${label}="${text}"`);
        this.#put(minute, `${metricName}{${shown.join(",")}}`, value);
      }
    }
  }

  #put(minute: number, series: string, value: number | "stale"): void {
    const samples = this.#samples.get(series) ?? [];
    this.#samples.set(series, samples);
    while (samples.length < minute) samples.push("_");
    samples.push(String(value));
  }

  series(): readonly { readonly series: string; readonly values: string }[] {
    return [...this.#samples].map(([series, samples]) => ({ series, values: samples.join(" ") }));
  }
}

/** Creates a validator's registry and the functions that drive it. `now` provides the current state. */
function validator(clock: ManualClock, now: () => Situation) {
  const registry = new Registry();
  const observe = createConsensusMetrics(registry, clock);
  let outcome: Outcome = "signed";
  const signer = measuredSigner(registry, {
    sign: () =>
      Promise.resolve(
        outcome === "signed"
          ? { ok: true, signature: new Uint8Array(96) }
          : { ok: false, refusal: { code: outcome, requested: vote, floor: vote } },
      ),
  });
  measureLag(registry, () => now());
  registerUpgradeMetrics(registry, { upgrades: () => now().upgrades, versions: () => VERSIONS });
  registerNoticeMetrics(registry, { notices: () => now().notices, lastHeight: () => now().lastHeight });
  const seen = { finalizedMs: 0n, l1Number: 1_000n, bytes: 0 };
  registerNodeMetrics(registry, {
    core: {
      status: () => ({
        genesisHash: ZERO_HASH,
        l1ChainId: 1n,
        stakeTable: "0x",
        validator: ValidatorId(1n),
        height: Height(7n),
        hash: ZERO_HASH,
        timestamp: seen.finalizedMs,
        epoch: Epoch(1n),
        view: View(9n),
        committee: CommitteeId(1n),
        oldestHeight: Height(1n),
        l1Number: seen.l1Number - now().anchorLag,
        peers: now().peers,
        mempool: { transactions: 0, bytes: 0 },
      }),
      leaseChargedBytes: () => 0,
      sizes: () => ({}),
    },
    l1: {
      finalized: () => ({ number: seen.l1Number, hash: ZERO_HASH }),
      reachable: () => now().l1Answers,
      lightClient: () => now().lightClient,
      endpoints: () => [],
    },
    health: () => ({
      duty: "member",
      validator: ValidatorId(1n),
      isVoting: now().votes,
      problems: now().problems.map((code) => ({ code, message: "", remedy: "", isLasting: false })),
    }),
    clock,
    storeBytes: () => Promise.resolve({ payloads: seen.bytes }),
  });
  const sign: Network["sign"] = (wanted) => {
    outcome = wanted;
    return signer.sign(vote);
  };
  const live = async (minute: number): Promise<void> => {
    const { finalizes, votes, l1Answers, l1Finalizes, finalityMs, newBytesPerMinute } = now();
    if (votes) {
      observe({ type: "enter-view", epoch: Epoch(1n), view: View(BigInt(minute)), leader: 1 }, 0);
      observe({ type: "enter-view", epoch: Epoch(1n), view: View(1n), leader: 0 }, 0);
      await sign("signed");
    }
    if (finalizes) {
      seen.finalizedMs = BigInt(clock.wallMs());
      const header = { ...Genesis.header(config), timestamp: seen.finalizedMs - BigInt(finalityMs) };
      observe({ type: "finalized", headers: [header] } as unknown as Output, 0);
    }
    if (l1Answers && l1Finalizes) seen.l1Number += 5n;
    seen.bytes += newBytesPerMinute;
  };
  return { registry, observe, sign, live };
}

/** Simulates the relayer's metrics, minute by minute. */
function relayer(clock: ManualClock, now: () => Situation) {
  const metrics = createMetrics(clock);
  const remote = createRemoteMetrics(metrics.registry, clock)(8453n);
  const seen = { finalizedHeight: 0n, finalizedTimestampMs: 0n, l1Height: 0n };
  const live = (minute: number): void => {
    const { holdsKey, decides, nodesAnswer, finalizes, posts, l1Moves, queueAnswers, ether, pending } = now();
    if (nodesAnswer && finalizes) {
      seen.finalizedHeight += 60n;
      seen.finalizedTimestampMs = BigInt(clock.wallMs());
    }
    if (posts) seen.l1Height = seen.finalizedHeight;
    const header = { height: seen.finalizedHeight, timestamp: seen.finalizedTimestampMs };
    const state = { client: { height: seen.l1Height }, final: nodesAnswer ? [{ header }] : [] };
    metrics.progress(state as unknown as State, clock.wallMs());
    metrics.role(holdsKey, false);
    if (decides && holdsKey) metrics.round();
    const finality = { safeNumber: 0, finalizedNumber: 0 };
    const head = {
      latestNonce: 0,
      headHash: ZERO_HASH,
      ...finality,
      receipts: new Map(),
      unreadable: new Set<never>(),
    };
    const slots = Array.from({ length: pending }, () => SLOT);
    if (l1Moves) metrics.updated({ ...head, headNumber: minute * 5 }, slots);
    metrics.balance(BigInt(ether * 1e18));
    const freshAt = BigInt(clock.wallMs() / 1_000 - now().remoteAgeSeconds);
    const client = { height: 1n, frozen: now().isRemoteFrozen, freshAt };
    remote.progress({ client } as unknown as State, clock.wallMs());
    metrics.jobs(queueAnswers ? {} : undefined);
    const { endpointAnswers, endpointLag } = now();
    const endpoint = { healthy: true, limited: false, failures: 0, lastError: undefined, head: minute * 5 };
    metrics.endpoints([
      { ...endpoint, url: "a" },
      { ...endpoint, url: "b", healthy: endpointAnswers, head: minute * 5 - endpointLag },
    ]);
  };
  return { metrics, live };
}

/** Simulates a sidecar's metrics. */
function sidecar(clock: ManualClock, now: () => Situation) {
  const metrics = createSidecarMetrics();
  const flashblocks = createFlashblocksMetrics(metrics.registry);
  flashblocks.connected.set(1);
  const live = (): void => {
    const { confirms, reachesL1, leaseHoursLeft } = now();
    metrics.leaseEnd.set(clock.wallMs() / 1_000 + leaseHoursLeft * 3_600);
    if (confirms) metrics.confirmedTimestamp.set(clock.wallMs() / 1_000);
    if (reachesL1) metrics.safeTimestamp.set(clock.wallMs() / 1_000);
  };
  return { metrics, flashblocks, live };
}

/** Simulates a network minute by minute, with one machine per validator process. */
async function live(
  machines: readonly ((minute: number) => Partial<Situation>)[],
  event: Fault["event"] = () => undefined,
): Promise<ReturnType<Scrapes["series"]>> {
  const clock = manualClock(0);
  const situations: Situation[] = machines.map(() => healthy);
  const [now, ...others] = machines.map((_, i) => () => situations[i] ?? healthy);
  if (now === undefined) throw new Error("no machine");
  const ours = relayer(clock, now);
  const theirs = validator(clock, now);
  const validators = [theirs, ...others.map((its) => validator(clock, its))];
  const beside = sidecar(clock, now);
  const bond = createSignerMetrics();
  const { observe, sign } = theirs;
  const scrapes = new Scrapes();
  for (let minute = 0; minute <= END; minute++) {
    machines.forEach((machine, i) => (situations[i] = { ...healthy, ...machine(minute) }));
    ours.live(minute);
    for (const each of validators) await each.live(minute);
    beside.live();
    if (now().signerReads) bond.cremaTimestamp.set(clock.wallMs() / 1_000);
    bond.waitingSeconds.set(now().signerWaitsSeconds);
    if (minute >= BEGIN)
      event({ bond, sidecar: beside.metrics, flashblocks: beside.flashblocks, relayer: ours.metrics, observe, sign });
    await scrapes.take(minute, "relayer", ours.metrics.registry, now().relayerAnswers);
    for (const [i, { registry }] of validators.entries()) {
      await scrapes.take(minute, `validator-${String(i)}`, registry, situations[i]?.gatewayAnswers === true);
    }
    await scrapes.take(minute, "op-sidecar", beside.metrics.registry, true);
    await scrapes.take(minute, "op-signer", bond.registry, true);
    clock.advance(MINUTE_MS);
  }
  return scrapes.series();
}

/** The alerts that must be firing at a given time. */
function expected(expr: string, minute: number, alerts: readonly string[]): object {
  const samples = alerts.toSorted().map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 }));
  return { expr, eval_time: `${String(minute)}m`, exp_samples: samples };
}

/** Simulates the fault and returns the alerts that must be firing at the end. */
async function story(name: string, { event, ...fault }: Fault, firing: readonly string[]): Promise<object> {
  const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
  return {
    name,
    interval: "1m",
    input_series: await live([(minute) => (minute < BEGIN ? {} : fault)], event),
    promql_expr_test: [expected(expr, BEGIN - 1, []), expected(expr, END, firing)],
  };
}

const AWAY: Partial<Situation> = { gatewayAnswers: false, votes: false };
const BACK: Partial<Situation> = { finalizes: false, votes: false, problems: ["catching-up"] };
/** The validator starts voting in the next epoch. */
const MOVED: Partial<Situation> = { votes: false, problems: ["record-imported"] };

/** Planned maintenance, with the minute at which each phase begins. */
const PLANS: readonly (readonly [string, ...(readonly (readonly [number, Partial<Situation>])[])[]])[] = [
  [
    "a validator is restarted",
    [
      [10, AWAY],
      [14, BACK],
      [18, {}],
    ],
  ],
  [
    "a relayer is restarted",
    [
      [10, { relayerAnswers: false, decides: false }],
      [14, {}],
    ],
  ],
  [
    "a validator moves to another machine",
    [[10, AWAY]],
    [
      [0, AWAY],
      [18, MOVED],
      [35, {}],
    ],
  ],
];

/** promtool is Prometheus's rule tester. These tests are skipped without it, except in CI. */
const hasPromtool = spawnSync("promtool", ["--version"]).error === undefined;
if (!hasPromtool && process.env["CI"] === "true") throw new Error("CI must have promtool: apt-get install prometheus");

function askPrometheus(tests: readonly object[], evaluationMinutes: number): void {
  const folder = mkdtempSync(join(tmpdir(), "crema-alerts-"));
  try {
    const file = join(folder, "test.yaml");
    const interval = `${String(evaluationMinutes)}m`;
    writeFileSync(file, stringify({ rule_files: [RULES], evaluation_interval: interval, tests }));
    const { stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
    expect(stderr.trim()).toBe("");
    expect(stdout).toContain("SUCCESS");
  } finally {
    rmSync(folder, { recursive: true });
  }
}

describe("each fault fires exactly the expected alerts", () => {
  it("every alert has a test case", () => {
    const alerts = [...readFileSync(RULES, "utf8").matchAll(/- alert: (\w+)/g)].map(([, name = ""]) => name);
    expect([...new Set(FAULTS.map(([alert]) => alert))].sort()).toEqual(alerts.sort());
  });

  it.runIf(hasPromtool)("Prometheus agrees", async () => {
    const tests = [await story("all is well", {}, [])];
    for (const [alert, what, fault, others = []] of FAULTS) {
      tests.push(await story(`${alert}: ${what}`, fault, [alert, ...others]));
    }
    askPrometheus(tests, EVALUATION);
  });

  it.runIf(hasPromtool)("no critical alert fires when operators restart or move a process", async () => {
    const tests = PLANS.map(async ([name, ...machines]) => {
      const timelines = machines.map(
        (parts) => (minute: number) => parts.findLast(([from]) => from <= minute)?.[1] ?? {},
      );
      const ever = `max_over_time(ALERTS{alertstate="firing",severity="critical"}[${String(END)}m])`;
      const promql_expr_test = [expected(`count by (alertname) (${ever})`, END, [])];
      return { name, interval: "1m", input_series: await live(timelines), promql_expr_test };
    });
    askPrometheus(await Promise.all(tests), 1);
  });
});
