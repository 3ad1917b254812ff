import { describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { AppliedResume } from "../../../src/l1/follower/l1View.ts";
import { beginningOf } from "../../../src/node/chain/beginning.ts";
import { HEADERS_MAX } from "../../../src/node/chain/question.ts";
import { catchUp } from "../../../src/node/sync/catchUp.ts";
import type { Source } from "../../../src/node/sync/fetcher.ts";
import { BRANCH_MAX, dueResume, takeResume } from "../../../src/node/sync/resume.ts";
import * as Genesis from "../../../src/protocol/Genesis.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { CommitteeId, Epoch, Height } from "../../../src/protocol/scalars.ts";
import { committeeOf, fixedL1 } from "../engine/support/fixedL1.ts";
import { config, members } from "../engine/support/fourMembers.ts";
import { chainOf } from "../engine/support/signedChain.ts";
import { sourceOf } from "./source.ts";
import { answerFrom, holderOf, payload, syncWorld, withPayload } from "./syncWorld.ts";

const never = new AbortController().signal;
const own = chainOf(20);
/** Another branch, which shares its first five blocks with this node's chain. */
const others = branchOf(12, withPayload);

function branchOf(length: number, changes: Partial<Header.Header>): Header.Header[] {
  const headers = own.slice(0, 5);
  while (headers.length < length) {
    const parent = expectPresent(headers.at(-1), "a parent");
    headers.push({ ...parent, height: Height(parent.height + 1n), parent: Header.hash(parent), ...changes });
  }
  return headers;
}

function resumeOf(header: Header.Header, epoch = 3n): AppliedResume {
  return { epoch: Epoch(epoch), committee: CommitteeId(2n), block: Header.hash(header), height: header.height };
}

/** A node with 20 final blocks of its own; afterwards it asks `sources`. */
async function world(...sources: Source[]) {
  const current: Source[] = [holderOf("own", own)];
  const known = committeeOf(members);
  const made = await syncWorld(current, { l1: { committee: (id) => (id <= 2n ? { ...known, id } : undefined) } });
  await made.until(catchUp(made.ports, () => false, never));
  expect(made.chain.height).toBe(20n);
  current.splice(0, 1, ...sources);
  let count = 0;
  const rolledBack = (): void => void (count += 1);
  const take = (resume: AppliedResume): Promise<boolean> =>
    made.until(takeResume({ ...made.ports, rolledBack }, resume, never));
  return { ...made, take, rolledBack: () => count };
}

describe("a resume that L1 has applied", () => {
  it.each([0, 7, 20])(
    "RESUME-5, RESUME-7: from this node's block %i truncates the chain there, and starts its epoch",
    async (height) => {
      const { chain, take, rolledBack } = await world();
      const header = own[height - 1] ?? Genesis.header(config);
      expect(await take(resumeOf(header))).toBe(true);
      expect([chain.height, rolledBack()]).toEqual([BigInt(height), 1]);
      expect(beginningOf(chain)).toEqual({ epoch: 3n, committee: 2n });
    },
  );

  it("RESUME-6: a node on another branch fetches that branch, with payloads but without certificates", async () => {
    const { chain, take } = await world(holderOf("other", others));
    const last = expectPresent(others.at(-1), "a header");
    expect(await take(resumeOf(last))).toBe(true);
    expect(chain.tip).toMatchObject({ header: last, certificate: undefined });
    expect(await chain.payload(Header.hash(last))).toEqual(payload);
    expect((await chain.blockAt(Height(5n)))?.header).toEqual(own[4]);
  });

  it.each<readonly [string, Source[]]>([
    ["the branch", [sourceOf("silent", () => undefined)]],
    [
      "the payloads",
      [sourceOf("half", (question) => (question.kind === "headers" ? answerFrom(others, question) : undefined))],
    ],
  ])("RESUME-7: rolls nothing back while no source sends %s", async (_, sources) => {
    const { ports, chain, clock } = await world(...sources);
    const control = new AbortController();
    const taking = takeResume(
      {
        ...ports,
        rolledBack: () => {
          throw new Error("too early");
        },
      },
      resumeOf(expectPresent(others.at(-1), "a header")),
      control.signal,
    );
    for (let times = 0; times < 20; times++) {
      clock.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
    control.abort();
    expect(await taking).toBe(false);
    expect(chain.tip?.header).toEqual(own.at(-1));
  });

  it("RESUME-6: headers that do not lead to its block are refused", async () => {
    const liar = sourceOf("liar", () => ({ kind: "headers", headers: own.toReversed() }));
    const { chain, take } = await world(liar);
    expect(await take(resumeOf(expectPresent(others.at(-1), "a header")))).toBe(false);
    expect(chain.height).toBe(20n);
    expect(liar.blamed).toContain("headers");
  });

  it("RESUME-8: prevents catching up from nodes that have not applied it yet", async () => {
    const { ports, clock, take } = await world(holderOf("old", own));
    expect(await take(resumeOf(expectPresent(own[1], "a header")))).toBe(true);
    const startedMs = clock.monotonicMs();
    await catchUp(ports, () => false, never);
    expect(clock.monotonicMs()).toBe(startedMs);
  });

  it("RESUME-5: waits for its committee", async () => {
    const { chain, take } = await world();
    expect(await take({ ...resumeOf(expectPresent(own[3], "a header")), committee: CommitteeId(3n) })).toBe(false);
    expect(chain.height).toBe(20n);
  });

  it(`RESUME-6: may be at most ${String(BRANCH_MAX)} blocks up a branch`, async () => {
    const branch = branchOf(5 + BRANCH_MAX + 1, { timestamp: 1n });
    const hashes = new Map(branch.map((header) => [Header.hash(header), Number(header.height)]));
    const source = sourceOf("far", (question) => {
      const height = question.kind === "headers" ? (hashes.get(question.block) ?? 0) : 0;
      return { kind: "headers", headers: branch.slice(Math.max(0, height - HEADERS_MAX), height).toReversed() };
    });
    const { chain, take } = await world(source);
    expect(await take(resumeOf(expectPresent(branch.at(-1), "a header")))).toBe(false);
    expect(chain.height).toBe(20n);
    expect(await take(resumeOf(expectPresent(branch.at(-2), "a header")))).toBe(true);
    expect(chain.height).toBe(BigInt(5 + BRANCH_MAX));
  });
});

it("RESUME-5: the oldest unapplied resume is due first", async () => {
  const { chain, take } = await world();
  const applied = [2, 9, 4].map((height, index) => resumeOf(expectPresent(own[height], "a header"), BigInt(3 + index)));
  const due = (): AppliedResume | undefined => dueResume(chain, { ...fixedL1(members), resumes: () => applied });
  expect(dueResume(chain, fixedL1(members))).toBeUndefined();
  expect(due()).toEqual(applied[0]);
  await take(expectPresent(applied[0], "a resume"));
  expect(due()).toEqual(applied[1]);
});
