import { describe, expect, it } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { silentLogger, type LogFields, type Logger } from "../../../src/base/runtime/logger.ts";
import { describeHealth } from "../../../src/cli/node/health.ts";
import { STALE_MS } from "../../../src/node/health/chainFindings.ts";
import { ABSENT_MS, SILENT_MS, watchHealth, type HealthPorts } from "../../../src/node/health/health.ts";
import { CHANGES_MAX } from "../../../src/node/health/healthLog.ts";
import { L1_SILENT_MS, L1_STALLED_MS } from "../../../src/node/health/l1Watch.ts";
import type { Finding } from "../../../src/node/health/problems.ts";
import { GAIN_MS } from "../../../src/node/health/progress.ts";
import { peerIdFromKey, type DisconnectReason } from "../../../src/node/network/transport.ts";
import type { NoSignature } from "../../../src/node/signer/signer.ts";
import type { SourceState } from "../../../src/node/sources/sourceWatch.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import { CommitteeId, Epoch, Height, ValidatorId, View } from "../../../src/protocol/scalars.ts";
import { manualClock } from "../../support/manualClock.ts";

const OWN = { publicKey: new Uint8Array(96).fill(1), transportKey: new Uint8Array(32).fill(1) };
const SOURCE: SourceState = { name: "https://a.example", fault: undefined, isOtherNetwork: false, aheadMs: 0 };
const START_MS = 1_000_000;

/** The state of a healthy, voting validator. Each test overrides the fields that it cares about. */
function situation() {
  const clock = manualClock(START_MS);
  const said: string[] = [];
  const note = (message: string, { problems = "" }: LogFields = {}): void =>
    void said.push(`${message}: ${String(problems)}`);
  const logger: Logger = { ...silentLogger, info: note, warn: note, error: note };
  const seat = {
    validator: ValidatorId(2n),
    key: OWN.publicKey,
    transportKey: OWN.transportKey,
    weight: 1n,
    address: "",
  };
  const other = {
    ...seat,
    validator: ValidatorId(3n),
    key: new Uint8Array(96),
    transportKey: new Uint8Array(32).fill(3),
  };
  const now = {
    stage: "running" as ReturnType<HealthPorts["core"]["stage"]>,
    isForked: false,
    blockAgeMs: 0,
    height: 7n,
    peers: 3,
    isReachable: true,
    lightClient: "live" as ReturnType<HealthPorts["l1"]["lightClient"]>,
    status: "active" as "active" | "exited" | "slashed",
    isRegistered: true,
    /** The ids of the committees in which the validator has a seat. Committee 1 is current, and 2 is next. */
    seats: [1n],
    transportKey: OWN.transportKey,
    refusal: undefined as NoSignature | undefined,
    isSignerThere: true,
    votes: true,
    /** By how many blocks the chain grows each second, and by how much the newest one gets younger. */
    growth: 0n,
    gainMs: 0,
    clockErrorMs: undefined as number | undefined,
    gateway: undefined as Finding | undefined,
    absent: undefined as DisconnectReason | undefined,
    sources: [SOURCE] as readonly SourceState[],
    l1Error: undefined as string | undefined,
    l1Number: 40n as bigint | undefined,
  };
  let signedMs = clock.monotonicMs();
  const committee = (id: CommitteeId): Committee => ({
    id,
    randomness: ZERO_HASH,
    createdNumber: 1n,
    createdAt: 1n,
    members: [other, ...(now.seats.includes(id) ? [{ ...seat, transportKey: now.transportKey }] : [])],
  });
  const entry = { id: ValidatorId(2n), operator: "0x" as const, network: new Uint8Array(), keyHash: undefined };
  const own = {
    transportKey: OWN.transportKey,
    keys: {
      signers: () => [{ publicKey: OWN.publicKey, refusalIn: () => now.refusal }],
      isReachable: () => now.isSignerThere,
    },
    signedMs: () => signedMs,
  };
  const ports: HealthPorts = {
    core: {
      stage: () => now.stage,
      get isForked() {
        return now.isForked;
      },
      status: () => ({
        genesisHash: ZERO_HASH,
        l1ChainId: 1n,
        stakeTable: "0x",
        height: Height(now.height),
        hash: ZERO_HASH,
        timestamp: BigInt(clock.wallMs() - now.blockAgeMs),
        epoch: Epoch(1n),
        view: View(9n),
        committee: CommitteeId(1n),
        oldestHeight: Height(1n),
        l1Number: 30n,
        peers: now.peers,
        mempool: { transactions: 0, bytes: 0 },
      }),
    },
    l1: {
      finalized: () => (now.l1Number === undefined ? undefined : { number: now.l1Number, hash: ZERO_HASH }),
      get lastError() {
        return now.l1Error;
      },
      reachable: () => now.isReachable,
      lightClient: () => now.lightClient,
      committee,
      newestCommitteeAt: () => CommitteeId(2n),
      validatorOfKey: () => (now.isRegistered ? { ...entry, status: now.status } : undefined),
    },
    clock,
    logger,
    own,
    clockErrorMs: () => now.clockErrorMs,
    gateway: () => now.gateway,
    sources: () => now.sources,
    peers: () => [
      {
        id: peerIdFromKey(other.transportKey),
        address: "",
        connected: now.absent === undefined,
        lastDisconnect: now.absent ?? null,
      },
    ],
  };
  const health = watchHealth(ports);
  /** Advances time and polls the health every second, as in a real node. */
  const pass = (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 1_000) {
      clock.advance(1_000);
      now.height += now.growth;
      now.blockAgeMs -= now.gainMs;
      if (now.votes) signedMs = clock.monotonicMs();
      health();
    }
    return health();
  };
  return { now, ports, health, pass, said, watch: (over: Partial<HealthPorts>) => watchHealth({ ...ports, ...over }) };
}

type Now = ReturnType<typeof situation>["now"];

const disabled = (reason: "exported" | "foreign-signature"): NoSignature => ({ code: "disabled", reason });

/** The current epoch is 1. */
const closed = (epoch: bigint): NoSignature => ({ code: "closed-epoch", epoch: Epoch(1n), closed: Epoch(epoch) });

describe("a node is ready only while it is healthy", () => {
  it("a validator that votes is ready", () => {
    expect(situation().pass(60_000)).toEqual({ duty: "member", validator: 2n, isVoting: true, problems: [] });
  });

  it.each<readonly [string, string, Partial<Now>]>([
    ["starting", "starts", { stage: "starting" }],
    ["catching-up", "is at block 700 of 2,100", { stage: "catching-up", blockAgeMs: 1_400_000 }],
    ["stale", "has not noticed yet that it is behind", { blockAgeMs: STALE_MS + 1 }],
    ["unknown-committee", "reads an L1 that is not synced", { stage: "without-committee" }],
    ["record-lost", "has lost its signing record", { refusal: { code: "record-lost" } }],
    [
      "signer-unreachable",
      "cannot reach its remote signer",
      { isSignerThere: false, refusal: { code: "unreachable" } },
    ],
    ["record-exported", "has exported its record", { refusal: disabled("exported") }],
    ["foreign-signature", "has a twin", { refusal: disabled("foreign-signature") }],
    ["record-imported", "has just moved here", { refusal: { code: "awaits-peers" } }],
    ["record-imported", "will start voting in the next epoch", { refusal: closed(1n) }],
    ["signer-refuses", "was given a height in place of an epoch", { refusal: closed(2_000_000n) }],
    ["unknown-transport-key", "is unknown to the others", { transportKey: new Uint8Array(32) }],
    ["slashed", "was slashed", { status: "slashed" }],
    ["fork", "has seen a fork", { isForked: true }],
    ["light-client", "is on a frozen chain", { lightClient: "frozen" }],
    ["no-peers", "is cut off from the others", { peers: 0 }],
  ])("%s: a node that %s", (code, _what, change) => {
    const { now, pass } = situation();
    Object.assign(now, change);
    expect(pass(1_000).problems.map((problem) => problem.code)).toEqual([code]);
  });

  it("l1-silent: a node that has not reached L1 for a long time", () => {
    const { now, pass } = situation();
    now.isReachable = false;
    expect(pass(L1_SILENT_MS).problems).toEqual([]);
    expect(pass(1_000).problems).toMatchObject([{ code: "l1-silent", isLasting: false }]);
    now.isReachable = true;
    expect(pass(1_000).problems).toEqual([]);
  });

  it("not-voting: a member that stops signing for no known reason", () => {
    const { now, pass } = situation();
    now.votes = false;
    expect(pass(SILENT_MS)).toMatchObject({ isVoting: true, problems: [] });
    expect(pass(1_000)).toMatchObject({ isVoting: false, problems: [{ code: "not-voting" }] });
  });

  it("a validator that has just gained a seat gets a grace period to vote", () => {
    const { now, pass } = situation();
    Object.assign(now, { seats: [], votes: false });
    pass(2 * SILENT_MS);
    now.seats = [1n];
    expect(pass(1_000).problems).toEqual([]);
    expect(pass(SILENT_MS).problems).toMatchObject([{ code: "not-voting" }]);
  });

  it.each<readonly [string, Partial<Now>]>([
    ["without-seat", {}],
    ["elected", { seats: [2n] }],
    ["standby", { seats: [1n], refusal: { code: "standby" } }],
    ["unregistered", { isRegistered: false }],
    ["unregistered", { status: "exited" }],
  ])("a validator that is %s is ready, though it does not vote", (duty, change) => {
    const { now, pass } = situation();
    Object.assign(now, { seats: [], votes: false, peers: 0, refusal: { code: "awaits-peers" }, ...change });
    expect(pass(60_000)).toMatchObject({ duty, isVoting: false, problems: [] });
  });

  it("an observer is ready while it follows", () => {
    const { now, watch } = situation();
    const health = watch({ own: undefined });
    expect(health()).toEqual({ duty: "observer", isVoting: false, problems: [] });
    now.blockAgeMs = STALE_MS + 1;
    expect(health().problems).toMatchObject([{ code: "stale" }]);
  });

  it("an observer is catching up for as long as it keeps fetching old blocks", () => {
    const { now, pass } = situation();
    Object.assign(now, { seats: [], blockAgeMs: 10 * STALE_MS, height: 8n });
    expect(pass(1_000).problems).toMatchObject([{ code: "catching-up" }]);
    expect(pass(STALE_MS + 1_000).problems).toMatchObject([{ code: "stale" }]);
  });

  it("a validator is not voting if other nodes reject its votes", () => {
    const { now, pass } = situation();
    now.transportKey = new Uint8Array(32);
    expect(pass(1_000)).toMatchObject({ duty: "member", isVoting: false });
  });

  it("logs each change, once", () => {
    const { now, pass, said } = situation();
    now.isForked = true;
    pass(10_000);
    now.isForked = false;
    pass(10_000);
    expect(said).toEqual(["the node is unhealthy: fork", "the node is healthy: "]);
  });

  it("does not call a node unhealthy while it starts", () => {
    const { now, pass, said } = situation();
    now.stage = "starting";
    pass(1_000);
    expect(said).toEqual(["the node is not ready: starting"]);
  });

  it("explains what is wrong, for how long, and what to do", () => {
    const { now, pass } = situation();
    Object.assign(now, { stage: "catching-up", blockAgeMs: 2_000_000, growth: 10n, gainMs: 10_000, votes: false });
    pass(60_000);
    expect(describeHealth({ height: Height(700n), ...pass(0) }).split("\n")).toEqual([
      "The node is not ready. Validator 2 is in the committee but is not voting. Its newest block is 700.",
      "- The node is catching up: its newest block is 23 minutes old.",
      "  Wait. If its height stops increasing, check that it can reach the nodes listed in `gateways`.",
    ]);
  });
});

describe("a node that is not ready names the cause", () => {
  const BEHIND = { seats: [], peers: 0, blockAgeMs: 600_000 };
  const failing = (fault: string, isOtherNetwork = false) => [{ ...SOURCE, fault, isOtherNetwork }];

  it.each<readonly [string, readonly string[], string, Partial<Now>]>([
    ["a fast clock", ["clock"], "60 seconds fast", { clockErrorMs: 60_000, blockAgeMs: 60_000, growth: 1n }],
    ["a slow clock", ["clock"], "60 seconds slow", { clockErrorMs: -60_000, blockAgeMs: -60_000, growth: 1n }],
    ["a slow clock and no blocks", ["stale"], "newest final block", { blockAgeMs: -600_000, gainMs: -1_000 }],
    [
      "an observer's fast clock",
      ["clock"],
      "10 minutes fast",
      { ...BEHIND, growth: 1n, sources: [{ ...SOURCE, aheadMs: 600_000 }] },
    ],
    ["a source that lags", ["lagging"], "is not catching up", { ...BEHIND, growth: 1n }],
    ["no progress", ["stuck"], "has stored no block", { ...BEHIND, stage: "catching-up", gainMs: -1_000 }],
    ["a dead gateway", ["gateway"], "index.sqlite", { gateway: { code: "gateway", detail: "index.sqlite" } }],
    ["peers on another network", ["no-peers"], "another genesis", { peers: 0, absent: "wrong-genesis" }],
    ["too few peers", ["no-quorum"], "1 member is running another version", { absent: "wrong-version" }],
    [
      "a wrong path",
      ["no-source", "stale"],
      "https://a.example responds with HTTP 404",
      { ...BEHIND, sources: failing("responds with HTTP 404") },
    ],
    ["no gateways", ["no-source", "stale"], "`gateways` is not set", { ...BEHIND, sources: [] }],
    [
      "an L1 that was never read",
      ["l1-silent"],
      "serves chain 5",
      { stage: "without-committee", isReachable: false, l1Number: undefined, l1Error: "serves chain 5" },
    ],
  ])("%s", (_what, codes, text, change) => {
    const { now, pass } = situation();
    Object.assign(now, change);
    const { problems } = pass(2 * GAIN_MS + 5_000);
    expect(problems.map(({ code }) => code)).toEqual(codes);
    expect(problems[0]?.message).toContain(text);
    expect(problems.map(({ remedy }) => remedy).join()).not.toMatch(/wait/i);
  });

  it("a gateway's time alone raises no problem, and does not blame the clock of a node that is catching up", () => {
    const { now, pass } = situation();
    Object.assign(now, { seats: [], growth: 1n, sources: [{ ...SOURCE, aheadMs: 60_000 }] });
    expect(pass(60_000).problems).toEqual([]);
    Object.assign(now, { blockAgeMs: 6_000_000, gainMs: 10_000, sources: [SOURCE] });
    expect(pass(60_000).problems).toMatchObject([{ code: "catching-up" }]);
  });

  it("gateways of another network need the operator", () => {
    const { now, pass } = situation();
    Object.assign(now, BEHIND, { sources: failing("serves another network", true) });
    expect(pass(1_000).problems[0]).toMatchObject({ code: "no-source", isLasting: true });
  });

  it("members may be missing for a moment", () => {
    const { now, pass } = situation();
    now.absent = "dial-failed";
    expect(pass(ABSENT_MS).problems).toEqual([]);
    expect(pass(1_000).problems).toMatchObject([{ code: "no-quorum" }]);
  });

  it("l1-stalled: L1 responds, but finalizes nothing", () => {
    const { now, pass } = situation();
    expect(pass(L1_STALLED_MS).problems).toEqual([]);
    expect(pass(1_000).problems).toMatchObject([{ code: "l1-stalled" }]);
    now.l1Number = 41n;
    expect(pass(1_000).problems).toEqual([]);
  });

  it("failures that it can live with are warnings", () => {
    const { now, pass, health } = situation();
    Object.assign(now, { isReachable: false, l1Error: "history is pruned", sources: failing("does not respond") });
    expect(describeHealth({ height: Height(7n), ...pass(1_000) }, health.warnings()).split("\n")).toEqual([
      "The node is ready. Validator 2 is voting in the committee. Its newest block is 7.",
      "Warning: L1 could not be read: history is pruned.",
      "Warning: The gateway https://a.example does not respond.",
    ]);
    expect(pass(L1_SILENT_MS).problems[0]?.message).toContain("history is pruned");
  });

  it("a problem that comes and goes does not flood the log", () => {
    const { now, pass, said } = situation();
    for (let second = 0; second < 50; second++) {
      now.peers = second % 2;
      pass(1_000);
    }
    expect(said).toHaveLength(CHANGES_MAX);
  });
});
