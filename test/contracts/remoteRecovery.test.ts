import { expect } from "chai";
import fc from "fast-check";
import { describe, it } from "mocha";

import { campaignSize } from "../support/campaignSize.ts";
import { advance, blockOn, forkAt, worldWithCommittee, GENESIS, nextCommittee, resumption } from "./support/branch.ts";
import type { TestBlock } from "./support/branch.ts";
import { createChain } from "./support/chain.ts";
import type { L1View } from "./support/l1View.ts";
import { adoption, deployRemote, learnAndInstall, note, type Remote, viewL1 } from "./support/remote.ts";
import { checkpointOf, commitmentOf, DAY, EPOCH_LENGTH, type TestCommittee, type World } from "./support/world.ts";

const STEPS = ["grow", "advance", "rotate", "freeze L1", "freeze", "resume", "note", "adopt", "wait"] as const;
type Step = readonly [(typeof STEPS)[number], number];

/** Ignores the contract's custom errors and rethrows anything else. */
function refused(error: unknown): void {
  expect(String(error)).to.match(/custom error '(LightClient|TrieProof|RLP)/);
}

/** A network, its client on L1, and one on another chain. Each new block is posted to L1 at once. */
class Walk {
  readonly #world: World;
  readonly #remote: Remote;
  readonly #committees: TestCommittee[];
  readonly #views: L1View[] = [];
  /** The committee that signs the next block. */
  #signer: TestCommittee;
  #shift = 1n;
  #tip: TestBlock;

  constructor(world: World, remote: Remote, first: TestCommittee, tip: TestBlock) {
    [this.#world, this.#remote, this.#committees, this.#signer, this.#tip] = [world, remote, [first], first, tip];
  }

  async step([name, choice]: Step): Promise<void> {
    const { client, world: there } = this.#remote;
    const { epochShift } = await client.state();
    if (name === "grow") await this.grow(choice);
    if (name === "advance") await advance(there, this.#signer, this.#tip).catch(refused);
    if (name === "rotate") this.#committees.push(await nextCommittee(this.#world));
    if (name === "freeze L1") await this.#freeze(this.#world);
    if (name === "freeze") await this.#freeze(there);
    if (name === "resume") await this.resume();
    if (name === "note") this.#views.push(await note(this.#remote, await viewL1(this.#world)));
    if (name === "wait") await this.#world.helpers.time.increase(BigInt(1 + (choice % 3)) * 30_000n);
    const view = this.#views[choice % Math.max(1, this.#views.length)];
    if (name === "adopt" && view !== undefined) await this.#adopt(view);
    expect((await client.state()).epochShift >= epochShift).to.equal(true);
  }

  /** The next block, or the last one of its epoch, which hands over to the newest committee. */
  async grow(choice: number): Promise<void> {
    if (await this.#isHalted()) return;
    const { height } = this.#tip.header;
    const end = (height / EPOCH_LENGTH + 1n) * EPOCH_LENGTH;
    const next = choice % 2 === 0 ? end : height + 1n;
    const newest = this.#committees.at(-1) ?? this.#signer;
    const handover = next === end ? { nextCommittee: newest.id } : {};
    const fields = { height: next, committee: this.#signer.id, ...handover };
    this.#tip = await blockOn(this.#world, this.#tip.branch, fields, this.#shift);
    await advance(this.#world, this.#signer, this.#tip);
    if (next === end) this.#signer = newest;
  }

  /** Tries to freeze a client with two blocks at the same height, whose committee may or may not still be trusted. */
  async #freeze({ lightClient }: World): Promise<void> {
    const { height } = this.#tip.header;
    const epoch = (height - 1n) / EPOCH_LENGTH + this.#shift;
    const isLast = height % EPOCH_LENGTH === 0n ? { nextCommittee: this.#signer.id } : {};
    const evidence = await forkAt(this.#world, this.#signer, height, { epoch, ...isLast });
    await lightClient.freeze(...evidence).catch(refused);
  }

  async #isHalted(): Promise<boolean> {
    const { lightClient, helpers } = this.#world;
    const { trustedUntil } = await lightClient.state();
    return (await lightClient.isFrozen()) || BigInt(await helpers.time.latest()) >= trustedUntil;
  }

  /** L1 resumes a network that has halted, with a new committee. */
  async resume(): Promise<void> {
    if (!(await this.#isHalted())) return;
    const { lightClient, helpers } = this.#world;
    this.#signer = await nextCommittee(this.#world);
    this.#committees.push(this.#signer);
    const epoch = this.#tip.header.height / EPOCH_LENGTH + this.#shift + 1n;
    await lightClient.resume(...resumption(this.#world, this.#signer, epoch, this.#tip));
    await helpers.time.increase(4n * DAY);
    await lightClient.applyResume();
    this.#shift++;
  }

  async #adopt(view: L1View): Promise<void> {
    await this.#remote.client
      .adopt(...(await adoption(this.#remote, view, checkpointOf(this.#tip.header))))
      .catch(refused);
  }

  /** Acts as a relayer: proves the newest committee and L1's state to the other chain. */
  async serve(): Promise<void> {
    const view = await note(this.#remote, await viewL1(this.#world));
    const { client } = this.#remote;
    for (const committee of [this.#signer]) {
      const [, commitment] = await client.committee(committee.id);
      if (commitment !== commitmentOf(committee)) await learnAndInstall(this.#remote, view, committee);
    }
    await this.#adopt(view);
  }

  /** Checks that the client can follow the network again. */
  async recover(): Promise<void> {
    await this.resume();
    await this.grow(1);
    await this.serve();
    const { client, world: there } = this.#remote;
    if (await client.isFrozen()) {
      // L1 does not share the freeze.
      await this.#world.helpers.time.increase(DAY);
      await this.resume();
      await this.serve();
    }
    await this.grow(1);
    await advance(there, this.#signer, this.#tip);
    expect(await client.lastHash()).to.equal(await this.#world.lightClient.lastHash());
    expect(await client.isLive(60)).to.equal(true);
  }
}

describe("RemoteLightClient: recovery", () => {
  it("REMOTE-3: the client recovers from any sequence of halts, freezes and stale L1 views", async () => {
    const founded = await worldWithCommittee(await createChain());
    const { world, first } = founded;
    const tip = await blockOn(world, GENESIS, { height: 1n });
    await advance(world, first, tip);
    const remote = await deployRemote(world);
    const snapshot = await world.helpers.takeSnapshot();
    const steps = fc.array(fc.tuple(fc.constantFrom(...STEPS), fc.nat(1000)), { minLength: 10, maxLength: 20 });
    await fc.assert(
      fc.asyncProperty(steps, async (walk) => {
        const there = { ...remote, world: { ...remote.world, places: new Map() } };
        const network = new Walk({ ...world, places: new Map(world.places) }, there, first, tip);
        for (const step of walk) await network.step(step);
        await network.recover();
        await snapshot.restore();
      }),
      {
        seed: Number(process.env.CREMA_CAMPAIGN_SEED ?? 1),
        numRuns: Number(process.env.CREMA_CAMPAIGN_RUNS ?? campaignSize({ short: 2, full: 8 })),
      },
    );
  });
});
