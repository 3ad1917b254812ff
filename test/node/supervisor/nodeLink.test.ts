import { Registry } from "@prometheus-io/client";
import { afterEach, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { AppliedResume } from "../../../src/l1/follower/l1View.ts";
import { LONG_POLL_MS } from "../../../src/node/gateway/link.ts";
import { createNodeLink, REPORTS_MS } from "../../../src/node/supervisor/nodeLink.ts";
import type { HealthProblem } from "../../../src/protocol/api/health.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height } from "../../../src/protocol/scalars.ts";
import { manualClock } from "../../support/manualClock.ts";
import { VERSIONS } from "../../support/upgradeStatus.ts";
import { isolatedCore, stopAll } from "../engine/support/isolatedCore.ts";
import { chainOf, finalize } from "../engine/support/signedChain.ts";

afterEach(stopAll);

it("RESUME-7: the gateway gets recent blocks from memory, but none that a resume has removed", async () => {
  const resumes: AppliedResume[] = [];
  const listeners = new Set<() => void>();
  const onChange = (listener: () => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  };
  const { core, hear, wait } = await isolatedCore(3, { l1: { resumes: () => resumes, onChange } });
  const clock = manualClock();
  const link = createNodeLink(
    core,
    clock,
    new Registry(),
    () => ({ duty: "member", isVoting: true, problems: [] }),
    () => VERSIONS,
  );
  const headers = chainOf(3);
  for (const header of headers) await hear({ type: "certificate", certificate: finalize(header, [0, 1, 2]), header });
  expect(await link.poll(Height(2n), 0)).toMatchObject({ blocks: [{ header: headers[1] }] });

  const block = Header.hash(expectPresent(headers[0], "the first block"));
  resumes.push({ epoch: Epoch(5n), block, committee: CommitteeId(1n), height: Height(1n) });
  for (const listener of listeners) listener();
  await wait(0);
  const update = link.poll(Height(2n), 0);
  await wait(0);
  clock.advance(LONG_POLL_MS);
  expect(await update).toMatchObject({ blocks: [], status: { height: 1n } });
});

it("repeats a healthy report for a moment while blocks keep coming, but never one with a problem", async () => {
  const { core, hear } = await isolatedCore(3);
  const clock = manualClock();
  let problems: HealthProblem[] = [];
  const health = () => ({ duty: "member" as const, isVoting: true, problems });
  const link = createNodeLink(core, clock, new Registry(), health, () => VERSIONS);
  for (const header of chainOf(1))
    await hear({ type: "certificate", certificate: finalize(header, [0, 1, 2]), header });
  const count = async (): Promise<number> => (await link.poll(Height(1n), 0)).health.problems.length;
  expect(await count()).toBe(0);
  problems = [{ code: "silent", message: "", remedy: "", isLasting: false }];
  clock.advance(REPORTS_MS - 1);
  expect(await count()).toBe(0);
  clock.advance(1);
  expect(await count()).toBe(1);
  problems = [];
  expect(await count()).toBe(0);
});
