import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { constants, cpus, getPriority, setPriority } from "node:os";

import type { LocalNetwork } from "../../localnet/network.ts";

export interface Usage {
  readonly cpuSeconds: number;
  readonly rssBytes: number;
}

const CLOCK_TICKS_PER_SECOND = 100;
const PAGE_BYTES = 4_096;
const NICER = 10;
const AUTOGROUP = "/proc/self/autogroup";

/** CPU time and resident memory of each validator with all its processes (proc(5)); zero where the system has no /proc. */
export function usageOf({ validators }: Pick<LocalNetwork, "validators">): readonly Usage[] {
  const processes = readProcesses();
  return validators.map(({ process }) => {
    const own = processes.filter(({ group }) => group === process?.pid);
    return {
      cpuSeconds: own.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
      rssBytes: own.reduce((sum, { rssBytes }) => sum + rssBytes, 0),
    };
  });
}

/** The CPU time of one process, without its children. */
export function cpuSecondsOf(pid: number): number {
  return readProcess(String(pid))[0]?.cpuSeconds ?? 0;
}

/** How many cores each part kept busy. `others` is the rest of the machine, so it shows whether a run was disturbed. */
export interface Cores {
  readonly validators: number;
  readonly gateways: number;
  readonly client: number;
  readonly others: number;
}

/** Returns a function that tells the CPU use since this call. A validator leads its group, and its gateway is in it. */
export function startMeter(groups: readonly number[]): () => Cores {
  const read = () => {
    const own = readProcesses().filter(({ group }) => groups.includes(group));
    const sum = (isLeader: boolean): number =>
      own.reduce((total, { pid, group, cpuSeconds }) => total + ((pid === group) === isLeader ? cpuSeconds : 0), 0);
    const { user, system } = process.cpuUsage();
    const [validators, gateways, client] = [sum(true), sum(false), (user + system) / 1e6];
    const busy = cpus().reduce((total, { times }) => total + times.user + times.nice + times.sys, 0) / 1_000;
    return { validators, gateways, client, others: busy - validators - gateways - client, atMs: performance.now() };
  };
  const before = read();
  return () => {
    const after = read();
    const cores = (part: keyof Cores): number =>
      Math.max(0, Math.round(((after[part] - before[part]) * 100_000) / (after.atMs - before.atMs)) / 100);
    return {
      validators: cores("validators"),
      gateways: cores("gateways"),
      client: cores("client"),
      others: cores("others"),
    };
  };
}

/** The processes in a group, which for a validator are itself and its gateway. */
export function membersOf(leader: number): readonly number[] {
  return readProcesses().flatMap(({ pid, group }) => (group === leader ? [pid] : []));
}

/** Lowers the validators' priority, so that this process runs as if it had its own machine. */
export function yieldTo({ validators }: Pick<LocalNetwork, "validators">): void {
  const groups = new Set(validators.map(({ process }) => process?.pid));
  for (const { pid, group } of readProcesses()) {
    if (groups.has(group)) setPriority(pid, Math.min(getPriority(pid) + NICER, constants.priority.PRIORITY_LOW));
  }
}

/**
 * Gives this process the lowest priority. It must have been started in a session of its own, because Linux may share
 * the CPU among sessions before it looks at a process's priority (sched(7)).
 */
export function useIdleTimeOnly(): void {
  setPriority(constants.priority.PRIORITY_LOW);
  if (existsSync(AUTOGROUP)) writeFileSync(AUTOGROUP, String(constants.priority.PRIORITY_LOW));
}

interface Process extends Usage {
  readonly pid: number;
  readonly group: number;
}

function readProcesses(): readonly Process[] {
  try {
    return readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name))
      .flatMap(readProcess);
  } catch {
    return [];
  }
}

/** Returns an empty list if the process has exited in the meantime. */
function readProcess(pid: string): Process[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const ticks = Number(fields[11]) + Number(fields[12]);
    return [
      {
        pid: Number(pid),
        group: Number(fields[2]),
        cpuSeconds: ticks / CLOCK_TICKS_PER_SECOND,
        rssBytes: Number(fields[21]) * PAGE_BYTES,
      },
    ];
  } catch {
    return [];
  }
}
