import { existsSync } from "node:fs";
import { join } from "node:path";

import type { Managed } from "../../localnet/processes.ts";
import type { Service } from "../../localnet/service.ts";
import { createTaker } from "../../localnet/swaps/demo.ts";
import { openMarket, type Market } from "../../localnet/swaps/market.ts";
import { quote, takerChain } from "../../localnet/swaps/trade.ts";
import { countOption } from "../../src/base/program/options.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import type { Random } from "../../src/base/runtime/random.ts";
import { withProcesses } from "../bench/onNetwork.ts";
import { commandLine, positive } from "../support/commandLine.ts";
import { gatewayPid } from "../support/gatewayPid.ts";
import { seededRandom } from "../support/seededRandom.ts";
import { faultsOf, readSettledSwaps } from "../support/swapLedger.ts";
import { HELD_SWAPS, holdSwaps } from "./swap/heldSwaps.ts";
import { expireCommittee, freezeClient, readLedger, resume, type Outage } from "./swap/outage.ts";
import { eventually } from "./swap/patience.ts";

/** Epochs are short because refunds require a handover. */
const EPOCH_BLOCKS = 150;
const VALIDATORS = 4;
const TAKERS = 3;
const REST_MS = 300;
const GAP_MS = { least: 500, most: 4_000 };
const AWAY_MS_MAX = 4_000;
/** When the freeze and the halt begin at the earliest, as fractions of the run. */
const FREEZE_AT = 0.15;
const HALT_AT = 0.45;
const SETTLE_MS = 420_000;

interface Options {
  readonly minutes: number;
  readonly seed: bigint;
  readonly json?: boolean;
}

const { minutes, seed } = commandLine(
  "chaos swap",
  "kills random processes during swaps; exits with 1 if a swap ends halfway or gets stuck",
)
  .option("--minutes <n>", "minimum duration", positive, 5)
  .addOption(countOption("--seed <n>", "seed for choosing the victims", 1n))
  .parse()
  .opts<Options>();

/** A process that can be killed at any moment and restarted. */
interface Victim {
  readonly kind: string;
  /** Victims that share a resource are never down at the same time. */
  readonly resource: string;
  kill(): Promise<void>;
  start(): Promise<void>;
}

function serviceVictim(kind: string, service: Service): Victim {
  return {
    kind,
    resource: service.name,
    kill: () => service.kill(),
    // A service may take long to become ready if its dependencies are down.
    start: () => service.start().catch((error: unknown) => requireRunning(service.process(), error)),
  };
}

function processVictim(kind: string, process: () => Managed | undefined): Victim {
  const present = (): Managed => expectPresent(process(), kind);
  return {
    kind,
    resource: present().spec.name,
    kill: () => present().kill(),
    start: () => {
      present().restart();
      return Promise.resolve();
    },
  };
}

function requireRunning(process: Managed | undefined, error: unknown): void {
  if (process === undefined || process.exit() !== undefined) throw error;
}

function victimsOf({ network, chains, marketMaker }: Market, takers: readonly Service[]): readonly Victim[] {
  const { validators, relayer, layout } = network;
  return [
    serviceVictim("marketMaker", marketMaker.service),
    ...takers.map((taker) => serviceVictim("taker", taker)),
    ...chains.map(({ sequencer }) => serviceVictim("sequencer", sequencer)),
    ...chains.map(({ node }) => processVictim("chain", () => node.process)),
    processVictim("relayer", relayer.process),
    ...validators.map((validator): Victim => ({
      kind: "validator",
      // The network tolerates the loss of one validator in four.
      resource: "validators",
      kill: () => expectPresent(validator.process, validator.name).kill(),
      start: () =>
        network.startValidator(validator).catch((error: unknown) => requireRunning(validator.process, error)),
    })),
    ...validators.map(({ name }): Victim => ({
      kind: "gateway",
      resource: `gateway of ${name}`,
      kill: () => {
        const log = join(layout.logs, `${name}.log`);
        const pid = existsSync(log) ? gatewayPid(log) : undefined;
        try {
          if (pid !== undefined) process.kill(pid, "SIGKILL");
        } catch {
          // The gateway has already exited with its validator.
        }
        return Promise.resolve();
      },
      // The validator restarts its gateway.
      start: () => Promise.resolve(),
    })),
  ];
}

interface Chaos {
  readonly victims: readonly Victim[];
  readonly random: Random;
  readonly busy: Set<string>;
  readonly kills: Record<string, number>;
}

/** Kills and restarts random victims until `isOver` returns true. */
async function killing({ victims, random, busy, kills }: Chaos, isOver: () => boolean): Promise<void> {
  const returning = new Set<Promise<void>>();
  while (!isOver()) {
    await sleep(systemClock, GAP_MS.least + random.fraction() * (GAP_MS.most - GAP_MS.least));
    const kinds = [...new Set(victims.map(({ kind }) => kind))];
    const kind = kinds[Math.floor(random.fraction() * kinds.length)];
    const alike = victims.filter((each) => each.kind === kind);
    const victim = alike[Math.floor(random.fraction() * alike.length)];
    if (victim === undefined || busy.has(victim.resource)) continue;
    busy.add(victim.resource);
    kills[victim.kind] = (kills[victim.kind] ?? 0) + 1;
    console.error(`kill -9 ${victim.resource}`);
    await victim.kill();
    const back = sleep(systemClock, random.fraction() * AWAY_MS_MAX)
      .then(() => victim.start())
      .finally(() => {
        busy.delete(victim.resource);
        returning.delete(back);
      });
    returning.add(back);
  }
  await Promise.all(returning);
}

async function untilFree(busy: Set<string>, resource: string): Promise<void> {
  while (busy.has(resource)) await sleep(systemClock, 100);
  busy.add(resource);
}

/** Requests a quote and never takes it, which leaves tokens locked that the market maker must recover without help. */
async function abandonSwap({ network, chains, marketMaker, takers }: Market, signal: AbortSignal): Promise<void> {
  const account = expectPresent(takers[0], "a taker");
  const taker = { client: await network.client(0), marketMaker: marketMaker.url };
  const route = [takerChain(chains[0], account), takerChain(chains[1], account)] as const;
  await eventually("the market maker quotes", () => quote(taker, route, 10n ** 18n, signal).then(() => true));
}

interface Attack {
  readonly freeze: Outage;
  readonly halt: Outage;
  readonly seconds: number;
}

async function attack(market: Market, chaos: Chaos, signal: AbortSignal): Promise<Attack> {
  const { network, chains } = market;
  const startedMs = systemClock.monotonicMs();
  const elapsedMs = (): number => systemClock.monotonicMs() - startedMs;
  const at = (part: number): Promise<void> => sleep(systemClock, Math.max(0, part * minutes * 60_000 - elapsedMs()));
  const log = (text: string): void => console.error(`${Math.round(elapsedMs() / 1_000)} s: ${text}`);
  let isDone = false;
  /** Halts the network while swaps are open, resumes it, and settles the swaps that it held. */
  const outage = async (what: string, begin: () => Promise<void>): Promise<Outage> => {
    const [settle] = await Promise.all([holdSwaps(market, signal), abandonSwap(market, signal)]);
    // The resume needs the validators to be running.
    await untilFree(chaos.busy, "validators");
    log(what);
    await begin();
    const result = await resume(network, chains);
    chaos.busy.delete("validators");
    log("the network has resumed");
    await settle();
    log("the held swaps are settled");
    return result;
  };
  const script = async (): Promise<Attack> => {
    await at(FREEZE_AT);
    const freeze = await outage("freezing a light client", () => freezeClient(network, chains[1]));
    await at(HALT_AT);
    const halt = await outage("letting the committee expire", () => expireCommittee(network));
    await at(1);
    return { freeze, halt, seconds: Math.round(elapsedMs() / 1_000) };
  };
  const killed = killing(chaos, () => isDone);
  // If the script fails, the last victims must return first, or their errors at shutdown would hide the cause.
  const scripted = script().finally(() => {
    isDone = true;
    return killed;
  });
  const [result] = await Promise.all([scripted, killed]);
  return result;
}

await withProcesses(VALIDATORS, 60 * minutes + (2 * SETTLE_MS) / 1_000, async (common) => {
  console.error(`logs are in ${common.layout.logs}`);
  // The last account is for `holdSwaps`.
  const market = await openMarket({ ...common, epochLength: EPOCH_BLOCKS }, { takers: TAKERS + 1, isDurable: true });
  let isTrading = true;
  const takers = market.takers.slice(0, TAKERS).map((account, index) =>
    createTaker(common.processes, market, {
      name: `taker-${String(index + 1)}`,
      account,
      restMs: REST_MS,
      isTrading: () => isTrading,
    }),
  );
  for (const taker of takers) await taker.start();
  const kills: Record<string, number> = {};
  const chaos: Chaos = {
    victims: victimsOf(market, takers),
    random: seededRandom(seed),
    busy: new Set(),
    kills,
  };
  const { freeze, halt, seconds } = await attack(market, chaos, common.signal);
  // This waits until the kills are over, because on a slow machine they let few swaps through.
  const before = await readLedger(market.chains);
  await eventually(
    "swaps are released again",
    async () => (await readLedger(market.chains)).released > before.released,
  );
  isTrading = false;
  for (const taker of takers) {
    await taker.kill();
    await taker.start();
  }
  const ledger = await readSettledSwaps(market.chains, SETTLE_MS);
  const faults = [...faultsOf(ledger), ...common.processes.unexpected.map(({ spec }) => `${spec.name} crashed`)];
  if (Object.keys(kills).length === 0) faults.push("no process was killed");
  if (Math.min(freeze.lockedSwaps, halt.lockedSwaps) < HELD_SWAPS) faults.push("too few swaps spanned an outage");
  if (faults.length > 0) process.exitCode = 1;
  const { released, refunded, halfDone, open: stuck } = ledger;
  return { released, refunded, halfDone, stuck, kills, freeze, halt, faults, seconds, seed: String(seed) };
});
