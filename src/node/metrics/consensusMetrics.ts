import { Counter, Histogram, type Registry } from "@prometheus-io/client";

import type { Clock } from "../../base/runtime/clock.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import type { EnterView, Output } from "../../protocol/consensus/output.ts";
import type { Offence } from "../../protocol/Evidence.ts";
import type * as Vote from "../../protocol/Vote.ts";
import type { EngineObserver } from "../engine/environment.ts";
import { NO_SIGNATURE_CODES, type Signer } from "../signer/signer.ts";

/** The maximum number of views whose start time is kept for measuring certificate latency. */
export const VIEWS_MAX = 256;
/** Blocks older than this were fetched while catching up, so they are excluded from the time to finality. */
export const CURRENT_MS = 60_000;
const OFFENCES: readonly Offence[] = ["S1", "S2", "S3", "S4", "S5"];
const OUTCOMES = ["signed", ...NO_SIGNATURE_CODES] as const;
/** Histogram buckets for consensus latencies, in seconds. */
const SECONDS_BUCKETS = [0.05, 0.1, 0.15, 0.2, 0.3, 0.5, 0.75, 1, 1.5, 2.5, 5, 10, 30];

interface EnteredView {
  readonly atMs: number;
  readonly isOwn: boolean;
  readonly certified: Set<Vote.Vote["kind"]>;
}

type Counters = ReturnType<typeof createCounters>;

/** Creates the consensus metrics. Peers cannot control any label value. */
export function createConsensusMetrics(registry: Registry, clock: Clock): EngineObserver {
  const counters = createCounters(registry);
  // Start each series at zero, or Prometheus would miss its first increment.
  for (const offence of OFFENCES) counters.evidence.inc({ offence }, 0);
  const views = new Map<string, EnteredView>();
  return (output, seat) => {
    if (output.type === "enter-view") {
      const isOwn = output.leader === seat;
      enter(views, output, { atMs: clock.monotonicMs(), isOwn });
      counters.views.inc();
      if (isOwn) counters.led.inc();
    } else if (output.type === "broadcast-certificate") {
      certified(counters, views, output.certificate.vote, clock.monotonicMs());
    } else if (output.type === "finalized") finalized(counters, output.headers, clock.wallMs());
    else if (output.type === "report-evidence") counters.evidence.inc({ offence: output.offence });
    else if (output.type === "report-fork") counters.forks.inc();
    else if (output.type === "reject") counters.rejected.inc({ code: output.rejection.code });
  };
}

function createCounters(registry: Registry) {
  const registers = [registry];
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> =>
    new Counter({ name: `crema_${name}`, help, labelNames, registers });
  const seconds = <L extends string>(name: string, help: string, labelNames: readonly L[] = []): Histogram<L> =>
    new Histogram({ name: `crema_${name}`, help, labelNames, buckets: SECONDS_BUCKETS, registers });
  return {
    views: counter("views_total", "Views entered."),
    nullified: counter("views_nullified_total", "Views nullified by a quorum."),
    led: counter("leader_views_total", "Views that this validator led."),
    missed: counter("leader_misses_total", "Views led by this validator and nullified by a quorum."),
    blocks: counter("finalized_blocks_total", "Blocks finalized on this node."),
    certificates: seconds("certificate_seconds", "Time from entering a view to its certificate, by kind.", ["kind"]),
    finality: seconds("finality_seconds", "Time from a block's timestamp to its finalization on this node."),
    evidence: counter("evidence_total", "Offences found, by kind.", ["offence"]),
    forks: counter("forks_total", "Finalizations that conflict with this node's final chain."),
    rejected: counter("rejected_total", "Inputs rejected, by reason.", ["code"]),
  };
}

function enter(views: Map<string, EnteredView>, { epoch, view }: EnterView, entered: Omit<EnteredView, "certified">) {
  views.set(keyOf(epoch, view), { ...entered, certified: new Set() });
  keepNewest(views, VIEWS_MAX);
}

/** Certificates are rebroadcast while a view is stuck, so only the first of each kind is recorded. */
function certified(counters: Counters, views: ReadonlyMap<string, EnteredView>, vote: Vote.Vote, nowMs: number): void {
  const entered = views.get(keyOf(vote.epoch, vote.view));
  if (entered === undefined || entered.certified.has(vote.kind)) return;
  entered.certified.add(vote.kind);
  counters.certificates.observe({ kind: vote.kind }, (nowMs - entered.atMs) / 1000);
  if (vote.kind !== "nullify") return;
  counters.nullified.inc();
  if (entered.isOwn) counters.missed.inc();
}

function finalized(
  { blocks, finality }: Counters,
  headers: Extract<Output, { type: "finalized" }>["headers"],
  nowMs: number,
): void {
  blocks.inc(headers.length);
  for (const { timestamp } of headers) {
    const ageMs = Math.max(0, nowMs - Number(timestamp));
    if (ageMs <= CURRENT_MS) finality.observe(ageMs / 1000);
  }
}

function keyOf(epoch: bigint, view: bigint): string {
  return `${String(epoch)}/${String(view)}`;
}

const SIGNATURES = "crema_signatures_total";

/** Counts what the signer signs and refuses. `signed` is called for each signature. */
export function measuredSigner<S extends Pick<Signer, "sign">>(
  registry: Registry,
  signer: S,
  signed: () => void = () => undefined,
): S & Pick<Signer, "sign"> {
  // All keys of a validator share one metric.
  const known = registry.getSingleMetric(SIGNATURES);
  const asked =
    known instanceof Counter
      ? known
      : new Counter({
          name: SIGNATURES,
          help: "Signing requests, by outcome: signed, or the reason for refusal.",
          labelNames: ["outcome"],
          registers: [registry],
        });
  for (const outcome of OUTCOMES) asked.inc({ outcome }, 0);
  return {
    ...signer,
    sign: async (message) => {
      const result = await signer.sign(message);
      asked.inc({ outcome: result.ok ? "signed" : result.refusal.code });
      if (result.ok) signed();
      return result;
    },
  };
}
