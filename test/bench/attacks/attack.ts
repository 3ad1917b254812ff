import type { Hash } from "../../../src/base/crypto/hash.ts";
import { sleep, systemClock } from "../../../src/base/runtime/clock.ts";
import type { Peer } from "../../../src/node/network/transport.ts";
import type { BlockLimits } from "../../../src/protocol/ClusterConfig.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import type { Domain } from "../../../src/protocol/Domain.ts";

/** The addresses to attack, which belong to either the network or a sink. */
export interface Aim {
  /** Single-node attacks use the last one. */
  readonly nodes: readonly Peer[];
  /** Base address of the last node's gateway. */
  readonly gateway: string;
  /** The last node's log, which names the process of its gateway. */
  readonly log: string;
}

/** The addresses to attack, plus everything that the attacker knows. It must be serializable. */
export interface Target extends Aim {
  readonly genesis: Hash;
  readonly domain: Domain;
  readonly limits: BlockLimits;
  readonly committee: Committee;
  /** The dishonest member. Strangers do not have its keys. */
  readonly seat: number;
  readonly transportSeed: Uint8Array;
  readonly blsSecretKey: Uint8Array;
  /** A gateway that is not attacked, where anybody can read the chain. */
  readonly source: string;
}

export interface Attack {
  readonly by: "stranger" | "member";
  /** How the attack targets the last node's gateway, if it does. Users then avoid that gateway. */
  readonly onGateway?: "flood" | "signal";
  /** Attacks until the signal is aborted. */
  run(target: Target, signal: AbortSignal): Promise<void>;
}

/** The honest users have a lease for this namespace. */
export const LEASED_NAMESPACE = 901_001n;

const TICK_MS = 20;
/** Limits how much the attacker catches up after falling behind. */
const LATE_MS_MAX = 200;

let acts = 0;

/** How often `steadily` has acted in this process. */
export function actsSoFar(): number {
  return acts;
}

/** Acts this many times a second, as far as the machine allows. */
export async function steadily(perSecond: number, signal: AbortSignal, act: (number: number) => void): Promise<void> {
  let dueMs = systemClock.monotonicMs();
  while (!signal.aborted) {
    const nowMs = systemClock.monotonicMs();
    dueMs = Math.max(dueMs, nowMs - LATE_MS_MAX);
    for (; dueMs <= nowMs; dueMs += 1_000 / perSecond) act(acts++);
    await sleep(systemClock, TICK_MS);
  }
}

/** Strangers have many addresses. All of 127.0.0.0/8 is this machine. */
export function strangersAddress(number: number): string {
  return `127.1.${String((number >> 8) & 0xff)}.${String(number & 0xff)}`;
}
