import { describe, expect, it } from "vitest";

import { describeHealth } from "../../src/cli/health.ts";
import { ZERO_HASH } from "../../src/crypto/hash.ts";
import type { Committee } from "../../src/protocol/Committee.ts";
import { CommitteeId, Epoch, Height, ValidatorId, View } from "../../src/protocol/scalars.ts";
import type { NoSignature } from "../../src/signer/signer.ts";
import { L1_SILENT_MS, SILENT_MS, STALE_MS, watchHealth, type HealthPorts } from "../../src/node/health.ts";
import { silentLogger, type LogFields, type Logger } from "../../src/runtime/logger.ts";
import { manualClock } from "../support/manualClock.ts";

const OWN = { publicKey: new Uint8Array(96).fill(1), transportKey: new Uint8Array(32).fill(1) };
const START_MS = 1_000_000;

/** The state of a healthy, voting validator. Each test overrides the fields that it cares about. */
function situation() {
  const clock = manualClock(START_MS);
  const said: string[] = [];
  const note = (message: string, { problems = "" }: LogFields = {}): void =>
    void said.push(`${message}: ${String(problems)}`);
  const logger: Logger = { ...silentLogger, info: note, error: note };
  const seat = {
    validator: ValidatorId(2n),
    key: OWN.publicKey,
    transportKey: OWN.transportKey,
    weight: 1n,
    address: "",
  };
  const other = { ...seat, validator: ValidatorId(3n), key: new Uint8Array(96) };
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
  };
  let signedMs = clock.monotonicMs();
  const committee = (id: CommitteeId): Committee => ({
    ...{ id, randomness: ZERO_HASH, createdNumber: 1n, createdAt: 1n },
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
        ...{ genesisHash: ZERO_HASH, l1ChainId: 1n, stakeTable: "0x", height: Height(now.height), hash: ZERO_HASH },
        ...{ timestamp: BigInt(clock.wallMs() - now.blockAgeMs), epoch: Epoch(1n), view: View(9n) },
        ...{ committee: CommitteeId(1n), oldestHeight: Height(1n), l1Number: 30n, peers: now.peers },
        mempool: { transactions: 0, bytes: 0 },
      }),
    },
    l1: {
      finalized: () => ({ number: 40n, hash: ZERO_HASH }),
      reachable: () => now.isReachable,
      lightClient: () => now.lightClient,
      committee,
      newestCommitteeAt: () => CommitteeId(2n),
      validatorOfKey: () => (now.isRegistered ? { ...entry, status: now.status } : undefined),
    },
    clock,
    logger,
    own,
  };
  const health = watchHealth(ports);
  /** Advances time and polls the health every second, as in a real node. */
  const pass = (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 1_000) {
      clock.advance(1_000);
      if (now.votes) signedMs = clock.monotonicMs();
      health();
    }
    return health();
  };
  return { now, ports, pass, said, watch: (over: Partial<HealthPorts>) => watchHealth({ ...ports, ...over }) };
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

  it("explains what is wrong, for how long, and what to do", () => {
    const { now, pass } = situation();
    Object.assign(now, { stage: "catching-up", blockAgeMs: 1_400_000, votes: false });
    pass(60_000);
    expect(describeHealth({ height: Height(700n), ...pass(0) }).split("\n")).toEqual([
      "The node is not ready. Validator 2 is in the committee but is not voting. Its newest block is 700.",
      "- The node is catching up: its newest block is 23 minutes old.",
      "  Wait. If its height stops increasing, check that it can reach the nodes listed in `gateways`.",
    ]);
  });
});
