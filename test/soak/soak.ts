import { createLayout } from "../../localnet/layout.ts";
import { bringUp, type LocalNetwork } from "../../localnet/network.ts";
import { freePorts } from "../../localnet/ports.ts";
import { createProcesses, describeExit, type Managed } from "../../localnet/processes.ts";
import { createProgress } from "../../localnet/progress.ts";
import { heightOf } from "../../localnet/scenario.ts";
import type { LocalValidator } from "../../localnet/validators.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { blockPage, evidencePage } from "../../src/protocol/api/views.ts";
import { heldBy, residentBytes, type HeldMemory } from "./memory.ts";
import { createUsers, type Users, type UsersReport } from "./users.ts";

/**
 * Runs validators as separate processes under load, killing one with SIGKILL and restarting it every few seconds. The
 * first validator is spared, because memory growth only shows in a long-lived process. Any other can be killed, so no
 * quorum consists only of spared validators.
 */
export interface SoakOptions {
  readonly validators: number;
  readonly seconds: number;
  /** The average time between kills. */
  readonly killEverySeconds: number;
  readonly transactionsPerSecond: number;
  readonly json: boolean;
  /** A directory that is kept for later inspection. Defaults to a new temporary directory. */
  readonly dataDir?: string;
}

export interface SoakReport extends UsersReport {
  readonly seconds: number;
  readonly kills: number;
  readonly blocks: number;
  readonly epochs: number;
  /** The spared validator's memory after a full collection, measured halfway through (once warm) and at the end. */
  readonly heldAtStart: HeldMemory;
  readonly heldAtEnd: HeldMemory;
  /** The peak resident memory of any process, without forced collections. */
  readonly rssMaxBytes: number;
  /** Conflicting blocks, and evidence of offences that honest validators cannot have committed. */
  readonly safetyViolations: number;
  /** The number of processes that exited unexpectedly. */
  readonly unexpectedExits: number;
  /** The longest time without a new final block anywhere. */
  readonly longestPauseMs: number;
  readonly stalled: boolean;
  /** Descriptions of what went wrong. */
  readonly findings: readonly string[];
}

/** Going this long without a final block counts as a stall, since a quorum is back up much sooner. */
export const STALL_MS = 60_000;
/** The timeout for all accepted transactions to become final and all validators to reach the same height. */
const SETTLE_MS = 120_000;
const SAMPLE_MS = 1_000;
/** How often to log the height and memory use. */
const LINE_EVERY = 10;
/** The fraction of the run spent compiling code and filling caches. The database alone can use 64 MB. */
const WARM_UP_SHARE = 0.5;
const DOWN_MS = 1_500;
const EPOCH_BLOCKS = 50;
const PAGE = 100;
const FINDINGS_MAX = 50;
/** How much objects and buffers may grow after the warm-up. */
const GROWTH_BYTES_MAX = 16 * 1024 * 1024;
/** The same limit for total memory, which the allocator releases only in large chunks. */
const ANONYMOUS_GROWTH_BYTES_MAX = 64 * 1024 * 1024;

interface Soak {
  readonly options: SoakOptions;
  readonly network: LocalNetwork;
  readonly control: AbortController;
  readonly inspectorPort: number;
  readonly findings: string[];
  kills: number;
  height: bigint;
  progressMs: number;
  longestPauseMs: number;
  rssMaxBytes: number;
  unexpectedExits: number;
}

/** Runs a soak test on a new network and returns its report. */
export async function runSoak(options: SoakOptions): Promise<SoakReport> {
  const processes = createProcesses();
  const control = new AbortController();
  const progress = createProgress(true);
  const [inspectorPort = 0] = await freePorts(1);
  // Every process inherits this port, but only the spared validator is told to listen on it (`memory.ts`).
  process.env["NODE_OPTIONS"] = `--inspect-port=127.0.0.1:${String(inspectorPort)}`;
  try {
    const network = await bringUp({
      options: {
        blocks: undefined,
        json: true,
        chaos: true,
        validators: options.validators,
        timeoutSeconds: 3_600,
        dataDir: options.dataDir,
      },
      layout: createLayout(options.dataDir),
      epochLength: EPOCH_BLOCKS,
      processes,
      progress,
      signal: control.signal,
      isRelayed: false,
    });
    const nowMs = systemClock.monotonicMs();
    const soak: Soak = {
      options,
      network,
      control,
      inspectorPort,
      findings: [],
      kills: 0,
      height: 0n,
      progressMs: nowMs,
      longestPauseMs: 0,
      rssMaxBytes: 0,
      unexpectedExits: 0,
    };
    processes.onUnexpectedExit((ended) => {
      noteExit(soak, ended);
    });
    return await underLoad(soak);
  } finally {
    control.abort();
    await processes.stopAll();
  }
}

function noteExit(soak: Soak, ended: Managed): void {
  soak.unexpectedExits += 1;
  find(soak, describeExit(ended));
}

function find(soak: Soak, finding: string): void {
  if (soak.findings.length < FINDINGS_MAX) soak.findings.push(finding);
}

async function underLoad(soak: Soak): Promise<SoakReport> {
  const { options, network, control } = soak;
  const users = await createUsers(network, options.transactionsPerSecond);
  const background = Promise.all([users.run(control.signal), watch(soak)]);
  const failed = new Promise<never>((_, reject) => {
    background.catch((error: unknown) => {
      if (!control.signal.aborted) reject(error instanceof Error ? error : new Error(String(error)));
    });
  });
  const startedMs = systemClock.monotonicMs();
  const warm = sleep(systemClock, options.seconds * 1_000 * WARM_UP_SHARE).then(() => heldBySpared(soak));
  await Promise.race([failed, Promise.all([warm, killing(soak, startedMs + options.seconds * 1_000)])]);
  const held = { heldAtStart: await warm, heldAtEnd: await heldBySpared(soak) };
  users.stopTraffic();
  const isSettled = await Promise.race([failed, settle(soak, users)]);
  control.abort();
  const safetyViolations = await checkChains(soak);
  const elapsedMs = systemClock.monotonicMs() - startedMs;
  return reportOf(soak, { ...users.report(), ...held, safetyViolations }, isSettled, elapsedMs);
}

function heldBySpared({ network, inspectorPort }: Soak): Promise<HeldMemory> {
  const [spared] = network.validators;
  const { pid } = expectPresent(spared?.process, "the spared validator");
  return heldBy({ pid, port: inspectorPort });
}

/** Samples the height and memory use every second. */
async function watch(soak: Soak): Promise<void> {
  const { network, control } = soak;
  for (let line = 1; !control.signal.aborted; line++) {
    await sleep(systemClock, SAMPLE_MS);
    const nowMs = systemClock.monotonicMs();
    const heights = await Promise.all(network.validators.map(knownHeight));
    const height = heights.reduce((a, b) => (a > b ? a : b), 0n);
    if (height > soak.height) {
      soak.height = height;
      soak.progressMs = nowMs;
    }
    soak.longestPauseMs = Math.max(soak.longestPauseMs, nowMs - soak.progressMs);
    for (const validator of network.validators) {
      if (validator.process === undefined) continue;
      soak.rssMaxBytes = Math.max(soak.rssMaxBytes, residentBytes(validator.process.pid));
    }
    if (line % LINE_EVERY === 0) tell(soak);
  }
}

function tell({ network, height, kills }: Soak): void {
  const pid = network.validators[0]?.process?.pid;
  const megabytes = pid === undefined ? "?" : (residentBytes(pid) / 1e6).toFixed(0);
  process.stderr.write(`height ${String(height)}, ${String(kills)} kills, ${megabytes} MB resident\n`);
}

/** Returns zero while the validator is not responding. */
function knownHeight({ apiUrl }: LocalValidator): Promise<bigint> {
  return heightOf(apiUrl).catch(() => 0n);
}

async function killing(soak: Soak, untilMs: number): Promise<void> {
  const { network, options } = soak;
  while (systemClock.monotonicMs() < untilMs) {
    await sleep(systemClock, options.killEverySeconds * 1_000 * (0.5 + systemRandom.fraction()));
    const victims = network.validators.slice(1);
    const victim = victims[Math.floor(systemRandom.fraction() * victims.length)];
    if (victim?.process === undefined || systemClock.monotonicMs() >= untilMs) continue;
    await victim.process.kill();
    soak.kills += 1;
    process.stderr.write(`kill -9 ${victim.name} at height ${String(soak.height)}\n`);
    await sleep(systemClock, systemRandom.fraction() * DOWN_MS);
    await restart(soak, victim);
  }
}

/** On a busy machine, startup can exceed its timeout. Only a process that has exited counts as failed. */
async function restart({ network }: Soak, victim: LocalValidator): Promise<void> {
  try {
    await network.startValidator(victim);
  } catch (error) {
    if (victim.process === undefined || victim.process.exit() !== undefined) throw error;
  }
}

/** Waits until all accepted transactions are final and all validators are at one height. Returns false on timeout. */
async function settle(soak: Soak, users: Users): Promise<boolean> {
  const deadlineMs = systemClock.monotonicMs() + SETTLE_MS;
  const goal = soak.height + 5n;
  while (systemClock.monotonicMs() < deadlineMs) {
    const heights = await Promise.all(soak.network.validators.map(knownHeight));
    if (users.missing() === 0 && heights.every((height) => height >= goal)) return true;
    await sleep(systemClock, SAMPLE_MS);
  }
  find(soak, `after ${String(SETTLE_MS)} ms ${String(users.missing())} transactions are not final`);
  return false;
}

/** Compares every validator's chain with the first one's, and checks that none has evidence of an offence. */
async function checkChains(soak: Soak): Promise<number> {
  let violations = 0;
  const { validators } = soak.network;
  const chains = await Promise.all(validators.map(({ apiUrl }) => hashesOf(apiUrl)));
  const [first = []] = chains;
  for (const [index, chain] of chains.entries()) {
    const at = chain.findIndex((hash, height) => first[height] !== undefined && first[height] !== hash);
    if (at === -1) continue;
    violations += 1;
    find(soak, `${validators[index]?.name ?? ""} has a different block at height ${String(at)}`);
  }
  for (const { name, apiUrl } of validators) {
    const { entries } = evidencePage.parse(await ask(`${apiUrl}/v1/evidence?from=0`));
    violations += entries.length;
    if (entries.length > 0) find(soak, `${name} holds ${String(entries.length)} pieces of evidence`);
  }
  return violations;
}

async function hashesOf(apiUrl: string): Promise<string[]> {
  const hashes: string[] = [];
  for (;;) {
    const page = blockPage.parse(await ask(`${apiUrl}/v1/blocks?from=${String(hashes.length)}&limit=${String(PAGE)}`));
    hashes.push(...page.blocks.map(({ hash }) => hash));
    if (page.next === undefined || page.blocks.length === 0) return hashes;
  }
}

async function ask(url: string): Promise<unknown> {
  return (await fetch(url)).json();
}

type Found = UsersReport & Pick<SoakReport, "heldAtStart" | "heldAtEnd" | "safetyViolations">;

function reportOf(soak: Soak, found: Found, isSettled: boolean, elapsedMs: number): SoakReport {
  return {
    seconds: Math.round(elapsedMs / 1_000),
    kills: soak.kills,
    blocks: Number(soak.height),
    epochs: Math.ceil(Number(soak.height) / EPOCH_BLOCKS),
    ...found,
    rssMaxBytes: soak.rssMaxBytes,
    unexpectedExits: soak.unexpectedExits,
    longestPauseMs: Math.round(soak.longestPauseMs),
    stalled: !isSettled || soak.longestPauseMs > STALL_MS,
    findings: soak.findings,
  };
}

/** Returns the reasons why a soak test failed, or an empty list if it passed. */
export function failuresOf(report: SoakReport): string[] {
  const failures: string[] = [];
  if (report.safetyViolations > 0) failures.push(`${String(report.safetyViolations)} safety violations`);
  if (report.transactionsLost > 0) failures.push(`${String(report.transactionsLost)} transactions lost`);
  if (report.duplicates > 0) failures.push(`${String(report.duplicates)} transactions finalized twice`);
  if (report.unexpectedExits > 0) failures.push(`${String(report.unexpectedExits)} processes exited unexpectedly`);
  if (report.stalled) failures.push("stalled");
  const { heldAtStart: start, heldAtEnd: end } = report;
  const grown = end.heapBytes + end.externalBytes - start.heapBytes - start.externalBytes;
  if (grown > GROWTH_BYTES_MAX) failures.push(`objects and buffers grew by ${String(grown)} bytes`);
  const anonymous = end.anonymousBytes - start.anonymousBytes;
  if (anonymous > ANONYMOUS_GROWTH_BYTES_MAX) failures.push(`total memory grew by ${String(anonymous)} bytes`);
  return failures;
}
