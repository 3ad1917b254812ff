/**
 * The CPU time per block of one real validator in a committee of any size. This process plays all other members over
 * loopback, and sends what honest members send. With `--release`, it then measures the release in the same way.
 */
import { fork } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

import blst from "@chainsafe/blst";
import { InvalidArgumentError } from "commander";

import { localClusterConfig } from "../../localnet/localCluster.ts";
import { ed25519KeyOf } from "../../src/base/crypto/ed25519.ts";
import { keccakHash } from "../../src/base/crypto/hash.ts";
import { wordOf } from "../../src/base/crypto/typedData.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock as clock } from "../../src/base/runtime/clock.ts";
import { Notifier } from "../../src/base/runtime/notifier.ts";
import { buildBlock } from "../../src/node/engine/building/buildBlock.ts";
import { membersOf } from "../../src/node/engine/members.ts";
import { inlineBytesMax } from "../../src/node/engine/payloads.ts";
import * as Mempool from "../../src/node/mempool/mempool.ts";
import { decode, encode, KINDS, priorityOf, type Body, type Message } from "../../src/node/mesh/message.ts";
import { createTlsTransport, type TlsTransport } from "../../src/node/network/tlsTransport.ts";
import { SEATS_MAX, type Committee } from "../../src/protocol/Committee.ts";
import { createContext } from "../../src/protocol/consensus/context.ts";
import { leaderOf } from "../../src/protocol/consensus/leader.ts";
import { payloadOf, shardsFor } from "../../src/protocol/dispersal/dispersal.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import * as Header from "../../src/protocol/Header.ts";
import * as History from "../../src/protocol/History.ts";
import type { Proposal } from "../../src/protocol/Proposal.ts";
import { VERSION_MAX } from "../../src/protocol/Rules.ts";
import {
  FIRST_COMMITTEE,
  FIRST_EPOCH as epoch,
  GENESIS_HEIGHT,
  NamespaceId,
  ValidatorId,
  View,
} from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { commandLine } from "../support/commandLine.ts";
import { nativeBls } from "../support/nativeBls.ts";
import { l1With } from "./committeeL1.ts";
import type { Report, Setup } from "./committeeValidator.ts";

const TRANSACTION_BYTES = 25_000;
const WAIT_MS = 30_000;
/** The flags with which both versions start their validators. */
const HEAP_FLAGS = ["--initial-old-space-size=256", "--max-semi-space-size=8"];

/** Parses a whole number, which may end in k or m. */
function between(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text.replace(/k$/i, "e3").replace(/m$/i, "e6"));
    if (Number.isInteger(value) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`expected a whole number from ${least} to ${most}`);
  };
}

function checkout(path: string): string {
  if (["src/node/core.ts", "node_modules"].every((part) => existsSync(join(path, part)))) return resolve(path);
  throw new InvalidArgumentError("expected a checkout of commit f0dc9973 in which `npm ci` has run");
}

const options = commandLine("bench committee", "measures one validator's CPU time per block in a large committee")
  .option("--members <count>", "the size of the committee", between(4, SEATS_MAX), SEATS_MAX)
  .option("--payload <bytes>", "the transaction bytes in a block, such as 25k or 1m", between(0, 4e6), 1e6)
  .option("--blocks <count>", "how many blocks are measured", between(1, 4_000), 100)
  .option("--warm-up <count>", "how many blocks come before those", between(1, 4_000), 100)
  .option("--release <path>", "also measure the release, from this checkout", checkout)
  .parse()
  .opts<{ members: number; payload: number; blocks: number; warmUp: number; release?: string; json?: true }>();

// The script sets the pace, so no timer of consensus should fire.
const timeouts = { deltaMs: 5_000, timeoutMaxMs: 60_000, skipTimeoutMs: 60_000, emptyBlockDelayMs: 0 };
const config = localClusterConfig(1_700_000_000_000, 10_000, timeouts);
const domain: Setup["domain"] = { chainId: 31_337n, stakeTable: `0x${"11".repeat(20)}`, salt: Genesis.hash(config) };
const versions = { software: "bench", protocol: VERSION_MAX, kinds: KINDS };
const secretOf = (seat: number): Uint8Array => wordOf(BigInt(seat + 1));
const seats = Array.from({ length: options.members }, (_, seat) => seat);
const committee: Committee = {
  id: FIRST_COMMITTEE,
  randomness: keccakHash(wordOf(1n)),
  createdNumber: 1n,
  createdAt: 1n,
  members: seats.map((seat) => ({
    validator: ValidatorId(BigInt(seat + 1)),
    key: nativeBls.publicKey(secretOf(seat)),
    weight: 100n,
    transportKey: ed25519KeyOf(secretOf(seat)),
    address: "",
  })),
};
const members = expectPresent(membersOf(epoch, committee, config, nativeBls.publicKey(secretOf(0))), "seat 0");
const context = createContext({ epoch, above: GENESIS_HEIGHT, committee, seat: 0, config });
const builder = { clock, config, l1: l1With(committee), mempool: Mempool.createMempool(Mempool.DEFAULT_LIMITS) };

/** Seat i has the secret key i + 1, so its signature is that of the seat before it plus that of seat 0. */
function signAll(vote: Vote.Vote, isExpanded: boolean) {
  const first = blst.SecretKey.fromBytes(secretOf(0)).sign(Vote.digest(vote, domain));
  const points = [first];
  while (points.length < seats.length) points.push(blst.aggregateSignatures([points.at(-1) ?? first, first]));
  const absent = new Uint8Array(Math.ceil(seats.length / 8));
  return {
    certificate: { vote, absent, signature: blst.aggregateSignatures(points).toBytes(true) },
    of: (signer: number): Vote.SignedVote => {
      const point = expectPresent(points[signer], "a signature");
      return { vote, signer, signature: point.toBytes(true), ...(isExpanded && { point: point.toBytes(false) }) };
    },
  };
}

function transactions(): Mempool.HashedTransaction[] {
  return Array.from({ length: Math.ceil(options.payload / TRANSACTION_BYTES) }, (_, index) => {
    const length = Math.min(TRANSACTION_BYTES, options.payload - index * TRANSACTION_BYTES);
    const transaction = Transaction.plain(NamespaceId(5n), randomBytes(length));
    return Mempool.hashed(transaction);
  });
}

/** The real validator, as the other members see it. */
class Validator {
  readonly reports: { [Type in Report["type"]]?: Extract<Report, { type: Type }> | undefined } = {};
  readonly voted = { notarize: 0n, nullify: 0n, finalize: 0n };
  readonly traffic = { messagesIn: 0, messagesOut: 0, bytesIn: 0, bytesOut: 0, requests: 0 };
  proposal: Proposal | undefined;
  readonly #directory = mkdtempSync(join(tmpdir(), "crema-committee-"));
  readonly #changed = new Notifier();
  readonly #others = new Map<number, TlsTransport>();
  readonly #child;
  readonly #exited;

  constructor(release: string | undefined) {
    this.#child = fork(join(import.meta.dirname, "committeeValidator.ts"), {
      execArgv: [...process.execArgv, ...HEAP_FLAGS],
      serialization: "advanced",
      stdio: ["ignore", process.stderr, process.stderr, "ipc"],
    });
    this.#exited = once(this.#child, "exit").then(() => this.#changed.notify());
    this.#child.on("message", (report: Report) => {
      Object.assign(this.reports, { [report.type]: report });
      this.#changed.notify();
    });
    const directory = this.#directory;
    this.#child.send({ release, directory, config, domain, committee, secret: secretOf(0), versions } satisfies Setup);
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const deadlineMs = clock.monotonicMs() + WAIT_MS;
    while (!isDone()) {
      if (!this.#child.connected) throw new Error(`the validator exited before ${what}`);
      if (clock.monotonicMs() > deadlineMs) throw new Error(`timed out waiting for ${what}`);
      await this.#changed.wait({ timeout: { clock, ms: 1_000 } });
    }
  }

  async connect(): Promise<void> {
    await this.until("its start", () => this.reports.listening !== undefined);
    const { id, address } = expectPresent(this.reports.listening, "an address");
    for (const seat of seats.slice(1)) {
      const own = { seed: secretOf(seat), genesis: domain.salt, listen: null, versions, times: { dialDelayMs: 0 } };
      const transport = await createTlsTransport(own);
      this.#others.set(seat, transport);
      transport.onPeerChange(() => this.#changed.notify());
      transport.onMessage((_, bytes) => this.#heard(seat, bytes));
      transport.setPeers([{ id, address }]);
      await this.until("a connection", () => transport.stats().connected === 1);
    }
  }

  #heard(seat: number, bytes: Uint8Array): void {
    this.traffic.messagesOut += 1;
    this.traffic.bytesOut += bytes.length;
    const decoded = seat === 1 ? decode(bytes, config.limits) : undefined;
    if (decoded?.ok !== true) return;
    const { message } = decoded;
    if (message.type === "proposal") this.proposal = message.proposal;
    if (message.type === "vote") this.voted[message.signed.vote.kind] = message.signed.vote.view;
    if (message.type === "question") this.traffic.requests += 1;
    this.#changed.notify();
  }

  send(seat: number, message: Message): void {
    const bytes = encode(message);
    this.traffic.messagesIn += 1;
    this.traffic.bytesIn += bytes.length;
    const to = expectPresent(this.reports.listening, "an address").id;
    const sent = expectPresent(this.#others.get(seat), "a member").send(to, bytes, priorityOf(message));
    if (!sent.accepted) throw new Error(`member ${seat} could not send its ${message.type}: ${sent.reason}`);
  }

  async usage() {
    this.reports.usage = undefined;
    this.#child.send("usage");
    await this.until("its CPU time", () => this.reports.usage !== undefined);
    return { ...this.traffic, ...expectPresent<Extract<Report, { type: "usage" }>>(this.reports.usage, "the usage") };
  }

  async close(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    await Promise.all([this.#exited, ...[...this.#others.values()].map((transport) => transport.close())]);
    rmSync(this.#directory, { recursive: true });
  }
}

/** Plays one view until its block is stored, and returns the header. */
async function play(validator: Validator, view: View, parent: Header.Header, below: History.History, isNew: boolean) {
  const leader = leaderOf(context, view);
  const parentView = View(view - 1n);
  const request = { view, parentView, parent, history: History.root(below) };
  // The real validator has no users, so its own blocks are empty.
  if (leader === 0) await validator.until("its proposal", () => validator.proposal?.view === view);
  const built = leader === 0 ? undefined : buildBlock(builder, { ...members, seat: leader }, request, transactions());
  const { header } = expectPresent(built ?? validator.proposal, "a block");
  const notarize = signAll(Vote.notarize(epoch, view, Header.hash(header)), isNew);
  const finalize = signAll(Vote.finalize(epoch, view, Header.hash(header)), isNew);
  const isDispersed = built !== undefined && built.dispersal.payloadLengthBytes > inlineBytesMax(config, members);
  if (built !== undefined) {
    const body: Body = isDispersed
      ? { kind: "shards", shards: shardsFor(built.dispersal, 0) }
      : { kind: "whole", payload: payloadOf(built.dispersal) };
    const proposal = { epoch, view, header, parentView, leader, signature: notarize.of(leader).signature };
    validator.send(leader, { type: "proposal", proposal, body });
    await validator.until("its notarize", () => validator.voted.notarize >= view);
  }
  // Votes arrive in any order, so about a third of the data shards have to be decoded.
  const ranked = seats.slice(1).map((seat) => ({ seat, rank: Math.random() }));
  const order = ranked.sort((a, b) => a.rank - b.rank).map(({ seat }) => seat);
  for (const seat of order) {
    const shards = isDispersed ? { shards: shardsFor(built.dispersal, seat) } : {};
    if (seat !== leader || isDispersed) validator.send(seat, { type: "vote", signed: notarize.of(seat), ...shards });
  }
  // The validator may have given up on the first view while the others were connecting.
  const { voted } = validator;
  await validator.until(`its second vote in view ${view}`, () => voted.finalize >= view || voted.nullify >= view);
  const forward = ({ certificate }: typeof notarize): void => {
    for (const seat of order) validator.send(seat, { type: "certificate", certificate, header });
  };
  if (leaderOf(context, View(view + 1n)) === 0) forward(notarize);
  for (const seat of order) validator.send(seat, { type: "vote", signed: finalize.of(seat) });
  await validator.until("the stored block", () => (validator.reports.stored?.height ?? 0n) >= view);
  // NOTAR-7: at five blocks a second and Δ = 1 s, every member forwards the finalization of every second block.
  if (view % 2n === 0n) forward(finalize);
  return header;
}

async function measure(release: string | undefined) {
  const validator = new Validator(release);
  try {
    await validator.connect();
    let parent = Genesis.header(config);
    let history = History.append(History.EMPTY, domain.salt);
    const run = async (blocks: number): ReturnType<Validator["usage"]> => {
      for (let left = blocks; left > 0; left--) {
        parent = await play(validator, View(parent.height + 1n), parent, history, release === undefined);
        history = History.append(history, Header.hash(parent));
      }
      // The last block's late messages belong to it.
      await sleep(clock, 100);
      return validator.usage();
    };
    const before = await run(options.warmUp);
    const after = await run(options.blocks);
    const perBlock = (name: "cpuMs" | keyof Validator["traffic"]): number =>
      Math.round((10 * (after[name] - before[name])) / options.blocks) / 10;
    return {
      cpuMsPerBlock: perBlock("cpuMs"),
      messagesPerBlock: { in: perBlock("messagesIn"), out: perBlock("messagesOut") },
      bytesPerBlock: { in: Math.round(perBlock("bytesIn")), out: Math.round(perBlock("bytesOut")) },
      requestsToOneMember: after.requests - before.requests,
      rssMegabytes: Math.round(after.rssBytes / 1e6),
    };
  } finally {
    await validator.close();
  }
}

const own = await measure(undefined);
const release = options.release === undefined ? undefined : await measure(options.release);
const result = {
  members: options.members,
  payloadBytes: options.payload,
  blocks: options.blocks,
  ...own,
  ...(release && { release, shareOfRelease: Math.round((100 * own.cpuMsPerBlock) / release.cpuMsPerBlock) / 100 }),
};
console.log(JSON.stringify(result, undefined, options.json ? undefined : 2));
