import * as z from "zod";

import { RpcRefusedError, type Rpc } from "../../base/http/rpcClient.ts";
import { parseRollupConfig, type Fork, type RollupConfig } from "./rollupConfig.ts";
import { upgradesOf } from "./upgrades.ts";

/** The fork that enables messages between chains, and its name in older versions of op-node. */
const INTEROP_FORKS = ["lagoon", "interop"];
/** A fork stays in the warnings for this long after its time, which covers its first blocks. */
const AFTERMATH_SECONDS = 60;
const CHAINS_SHOWN_MAX = 8;

const chainSchema = z.object({ l2_chain_id: z.int().positive() });
const dependenciesSchema = z.object({ dependencies: z.record(z.string().regex(/^\d{1,78}$/), z.unknown()) });

/** DERIVE-9: from this fork on, the chain's blocks cannot be checked. */
export interface Interop {
  readonly fork: string;
  /** Seconds. */
  readonly time: bigint;
  readonly reason: string;
}

/** The chain's parameters and forks, according to op-node. */
export interface Schedule {
  /** op-node's response to `optimism_rollupConfig`. */
  readonly answer: unknown;
  readonly config: RollupConfig;
  /** Undefined unless the chain has, or will have, interop dependencies. */
  readonly interop: Interop | undefined;
}

/** What a sidecar does for the chain: it checks with or without reference blocks, or only reads. */
export type Role = "builder" | "checker" | "reader";

/** A fork that this version cannot check by itself. */
export interface ForkNotice {
  readonly fork: string;
  /** Seconds. */
  readonly time: bigint;
  readonly outlook: "carried" | "needs-reference" | "refused";
  readonly text: string;
}

/** Asks op-node. `ignored` is as for `parseRollupConfig`. Throws `RollupConfigError` and the errors of `Rpc`. */
export async function readSchedule(opNode: Rpc, signal?: AbortSignal, ignored?: readonly Fork[]): Promise<Schedule> {
  const answer = await opNode.call("optimism_rollupConfig", [], signal && { signal });
  const config = parseRollupConfig(answer, ignored);
  const [fork, time] = [...config.forks].find(([name]) => INTEROP_FORKS.includes(name)) ?? [];
  if (fork === undefined || time === undefined) return { answer, config, interop: undefined };
  const reason = await interopReason(opNode, chainSchema.safeParse(answer).data?.l2_chain_id, signal);
  return { answer, config, interop: reason === undefined ? undefined : { fork, time, reason } };
}

async function interopReason(opNode: Rpc, own: number | undefined, signal?: AbortSignal): Promise<string | undefined> {
  const answer = await opNode.call("optimism_dependencySet", [], signal && { signal }).catch((error: unknown) => {
    if (error instanceof RpcRefusedError) return undefined;
    throw error;
  });
  const { data } = dependenciesSchema.safeParse(answer);
  const danger = "a block with an invalid cross-chain message would be replaced, and Crema cannot check those messages";
  if (data === undefined) return `op-node does not report the interop dependencies (optimism_dependencySet): ${danger}`;
  const others = Object.keys(data.dependencies).filter((id) => id !== String(own));
  if (others.length === 0) return undefined;
  return `the chain has interop dependencies (${others.slice(0, CHAINS_SHOWN_MAX).join(", ")}): ${danger}`;
}

const OUTLOOKS: Readonly<Record<Role | "chain", string>> = {
  builder: "This sidecar can carry it, because its op-node builds reference blocks.",
  checker:
    "This sidecar cannot sign the fork's first two blocks, because its op-node builds none. Set referenceOnly, unless enough other checkers build blocks.",
  reader: "This sidecar only follows, so it can carry it.",
  chain: "The chain passes it only if enough checkers for a quorum build blocks, as sequencers or with referenceOnly.",
};

/** The forks ahead that need reference blocks, and a fork that brings interop dependencies, even if it is active already. */
export function forkNotices({ config, interop }: Schedule, nowMs: number, role: Role | "chain"): readonly ForkNotice[] {
  return [...config.schedule].flatMap(([fork, time]): readonly ForkNotice[] => {
    const date = new Date(Number(time) * 1_000);
    const when = Number.isNaN(date.getTime()) ? String(time) : date.toISOString();
    if (fork === interop?.fork) {
      const text = `Checkers sign no block from the fork ${fork} (${when}) on, because ${interop.reason}.`;
      return [{ fork, time, outlook: "refused", text }];
    }
    const isPast = Number(time) + AFTERMATH_SECONDS < nowMs / 1_000 || time <= config.genesis.timestamp;
    if (isPast || upgradesOf(config, fork) !== undefined) return [];
    const text = `This version does not know how the fork ${fork} (${when}) activates. ${OUTLOOKS[role]}`;
    return [{ fork, time, outlook: role === "checker" ? "needs-reference" : "carried", text }];
  });
}

/** The same for the chain's owner, who cannot see which checkers build blocks. */
export function forkWarnings(schedule: Schedule, nowMs: number): readonly string[] {
  return forkNotices(schedule, nowMs, "chain").map(({ text }) => text);
}
