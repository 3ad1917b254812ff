import { describe, expect, it } from "vitest";

import { RpcRefusedError, RpcUnavailableError, type Rpc } from "../../../src/base/http/rpcClient.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { forkNotices, forkWarnings, readSchedule } from "../../../src/opstack/checks/schedule.ts";
import { ForkWatch, REMINDER_MS } from "../../../src/opstack/sidecar/forkWatch.ts";
import { ProcessClock, Scheduler } from "../../simulation/virtualTime.ts";
import { readRecording } from "./recorded.ts";

const { rollup } = readRecording("fjord-begins");
const OWN = String(rollup["l2_chain_id"]);
const TIME = 1_900_000_000;
const BEFORE_MS = (TIME - 86_400) * 1_000;
const AFTER_MS = (TIME + 86_400) * 1_000;

function opNode(forks: () => object, dependencies: () => readonly string[] = () => [OWN]): Rpc {
  const answer = (method: string): object =>
    method === "optimism_rollupConfig"
      ? { ...rollup, ...forks() }
      : { dependencies: Object.fromEntries(dependencies().map((id) => [id, {}])) };
  return { call: (method) => Promise.resolve(method).then(answer) };
}

describe("the warnings about forks", () => {
  it.each([
    ["builder", "carried"],
    ["reader", "carried"],
    ["checker", "needs-reference"],
  ] as const)("tell a %s that Lagoon without dependencies is %s, until it has activated", async (role, outlook) => {
    const schedule = await readSchedule(opNode(() => ({ jovian_time: TIME, lagoon_time: TIME })));
    expect(forkNotices(schedule, BEFORE_MS, role)).toMatchObject([{ fork: "lagoon", time: BigInt(TIME), outlook }]);
    expect(forkNotices(schedule, AFTER_MS, role)).toEqual([]);
  });

  it("name a nested fork, and one whose time is beyond any date", async () => {
    const schedule = await readSchedule(opNode(() => ({ base: { azul: TIME }, never_time: 2 ** 64 })));
    const [azul, never] = forkWarnings(schedule, BEFORE_MS);
    expect(azul).toContain("base.azul (2030-03-17T17:46:40.000Z)");
    expect(never).toContain("never (18446744073709551616)");
  });

  it.each(["lagoon", "interop"])("DERIVE-9: refuse dependencies from the day that %s is scheduled", async (fork) => {
    const schedule = await readSchedule(
      opNode(
        () => ({ [`${fork}_time`]: TIME }),
        () => [OWN, "130"],
      ),
    );
    for (const nowMs of [BEFORE_MS, AFTER_MS]) {
      const [notice] = forkNotices(schedule, nowMs, "builder");
      expect(notice).toMatchObject({ fork, outlook: "refused" });
      expect(notice?.text).toContain("interop dependencies (130)");
    }
  });

  it("DERIVE-9: refuse a chain whose op-node does not report its dependencies, but wait for one that is down", async () => {
    const failing = (error: Error): Rpc =>
      opNode(
        () => ({ lagoon_time: TIME }),
        () => {
          throw error;
        },
      );
    const { interop } = await readSchedule(failing(new RpcRefusedError("any", -32601, "no such method", undefined)));
    expect(interop?.reason).toContain("does not report");
    await expect(readSchedule(failing(new RpcUnavailableError("http://node", "any", "down")))).rejects.toThrow("down");
  });
});

it("a sidecar notices a fork that op-node learns of in a restart, and repeats its warning every hour", async () => {
  const scheduler = new Scheduler();
  const clock = new ProcessClock(scheduler, BEFORE_MS, 0);
  const { signal } = new AbortController();
  const warnings: string[] = [];
  let forks = (): object => ({});
  const node = opNode(() => forks());
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const watch = new ForkWatch({ read: () => readSchedule(node), role: "checker", clock, logger });
  let changes = 0;
  void watch.untilChanged(await watch.read(signal), signal).then(() => changes++);
  forks = () => {
    throw new RpcUnavailableError("http://node", "any", "restarting");
  };
  await scheduler.run(11_000);
  expect([changes, warnings]).toEqual([0, []]);

  forks = () => ({ lagoon_time: TIME });
  await scheduler.run(16_000);
  await watch.read(signal);
  expect([changes, warnings.length, watch.notices.length]).toEqual([1, 1, 1]);
  expect(warnings[0]).toMatch(/lagoon .* referenceOnly/);
  await scheduler.run(16_000 + REMINDER_MS);
  await watch.read(signal);
  expect(warnings).toHaveLength(2);
});

it("a sidecar warns while op-node has a new rollup config that it cannot read", async () => {
  const scheduler = new Scheduler();
  const clock = new ProcessClock(scheduler, BEFORE_MS, 0);
  const { signal } = new AbortController();
  const warnings: string[] = [];
  let changes = {};
  const node = opNode(() => changes);
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const watch = new ForkWatch({ read: () => readSchedule(node), role: "checker", clock, logger });
  void watch.untilChanged(await watch.read(signal), signal);
  changes = { block_time: 0.2, next_time: TIME };
  await scheduler.run(60_000);
  expect(warnings).toHaveLength(1);
  expect(warnings[0]).toMatch(/block_time.*Update Crema/);
});
