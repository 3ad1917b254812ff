import { expect } from "chai";
import { concat, hexlify, keccak256, toBeHex, ZeroHash } from "ethers";
import fc from "fast-check";
import { beforeEach, describe, it } from "mocha";

import type { Swaps } from "../../types/ethers-contracts/index.js";
import { campaignSize } from "../support/campaignSize.ts";
import { advance } from "./support/branch.ts";
import { createChain } from "./support/chain.ts";
import { digestOf, word } from "./support/header.ts";
import { AMOUNT, closedProof, openMarket, presence, SECRET, termsOf, type Terms } from "./support/swaps.ts";
import { certify, DAY, EPOCH_LENGTH, finalize, headerNow } from "./support/world.ts";

const UNTIL = 150n;
const HANDOVER = 200n;
const STATES = { none: 0n, locked: 1n, released: 2n, refunded: 3n };
const connection = await createChain();
const market = await openMarket(connection);
const { world, escrows, taker, maker, stranger } = market;
const [escrow] = escrows;
const founded = await world.helpers.takeSnapshot();
const balance = async (...[account]: Parameters<typeof world.token.balanceOf>): Promise<bigint> =>
  world.token.balanceOf(account);

async function lockBoth(terms: Terms): Promise<void> {
  await escrows[0].connect(taker).lock(terms, 0);
  await escrows[1].connect(maker).lock(terms, 1);
}

async function states(terms: Terms): Promise<bigint[]> {
  const { inputs } = escrow.interface.getFunction("lock");
  const id = keccak256(escrow.interface.getAbiCoder().encode(inputs.slice(0, 1), [terms]));
  return Promise.all(escrows.map(async (each, leg) => each.stateOf(id, leg)));
}

const refused = async (attempt: Promise<unknown>, error: string, ...values: unknown[]): Promise<void> => {
  const assertion = expect(attempt).to.be.revertedWithCustomError(escrow, error);
  await (values.length === 0 ? assertion : assertion.withArgs(...values));
};

describe("Swaps", () => {
  let terms: Terms;
  beforeEach(async () => {
    await founded.restore();
    terms = await termsOf(market, UNTIL);
  });

  it("SWAP-1: a secret that is published in time pays both sides, regardless of the caller", async () => {
    const before = [await balance(taker), await balance(maker)];
    await lockBoth(terms);
    const proof = await presence(market, UNTIL);
    for (const [leg, each] of escrows.entries()) await each.connect(stranger).release(terms, leg, proof);
    expect(await states(terms)).to.deep.equal([STATES.released, STATES.released]);
    expect([await balance(taker), await balance(maker)]).to.deep.equal(before);
    expect(await balance(escrows[0].target)).to.equal(0n);
    await refused(escrow.release(terms, 0, proof), "SwapsWrongState");
  });

  it("SWAP-1: accepts only blocks after the last handover and up to the deadline", async () => {
    await lockBoth(terms);
    for (const height of [EPOCH_LENGTH, UNTIL + 1n]) {
      await refused(escrow.release(terms, 0, await presence(market, height)), "SwapsWrongHeight", height, 101, UNTIL);
    }
    await escrow.release(terms, 0, await presence(market, EPOCH_LENGTH + 1n, { ground: "checkpoint" }));
    await escrows[1].release(terms, 1, await presence(market, UNTIL, { ground: "next" }));
    const onHandover = await termsOf(market, HANDOVER);
    await lockBoth(onHandover);
    await escrow.release(onHandover, 0, await presence(market, HANDOVER));
  });

  it("SWAP-1: accepts the secret with or without a lease, and rejects anything else", async () => {
    await lockBoth(terms);
    const leased = concat(["0x01", toBeHex(7, 80), SECRET]);
    const junk = concat(["0x00", SECRET, "0x00"]);
    await refused(escrow.release(terms, 0, await presence(market, UNTIL, { envelope: junk })), "SwapsWrongSecret");
    const elsewhere = await presence(market, UNTIL, { namespace: 1n });
    await refused(escrow.release(terms, 0, elsewhere), "ConfirmationWrongNamespace", 1, 0);
    const right = await presence(market, UNTIL, { envelope: leased });
    const other = { ...right.namespace, entry: { ...right.namespace.entry, namespace: 0n, txRoot: word("other") } };
    await refused(escrow.release(terms, 0, { ...right, namespace: other }), "ConfirmationNotInBlock");
    const moved = { ...right.transaction, index: 0n };
    await refused(escrow.release(terms, 0, { ...right, transaction: moved }), "ConfirmationNotInNamespace");
    const { proof, certificate } = right.finalBlock;
    const unsigned = { ...right.finalBlock, proof: { ...proof, header: { ...proof.header, proposer: 1n } } };
    await refused(escrow.release(terms, 0, { ...right, finalBlock: unsigned }), "MerkleIndexOutOfBounds");
    const { head } = right.finalBlock;
    const invented = { proof, head: { ...head, proposer: 1n }, certificate };
    await refused(escrow.release(terms, 0, { ...right, finalBlock: invented }), "ConfirmationNotFinal", UNTIL);
    await escrow.release(terms, 0, right);
  });

  it("SWAP-1: the next handover refunds both sides if the secret is missing or late, and pays them otherwise", async () => {
    for (const [secretAt, state] of [
      [undefined, STATES.refunded],
      [UNTIL + 1n, STATES.refunded],
      [UNTIL, STATES.released],
      [EPOCH_LENGTH + 1n, STATES.released],
    ] as const) {
      await founded.restore();
      await lockBoth(terms);
      const proof = await closedProof(market, HANDOVER, secretAt, {
        ground: secretAt === undefined ? "checkpoint" : "next",
      });
      for (const [leg, each] of escrows.entries()) await each.connect(stranger).close(terms, leg, proof);
      expect(await states(terms)).to.deep.equal([state, state]);
      await refused(escrow.close(terms, 0, proof), "SwapsWrongState");
    }
  });

  it("INDEX-3: rejects a leaf that does not cover the secret or belongs to another handover", async () => {
    await lockBoth(terms);
    const asked = keccak256(hexlify(new Uint8Array(3)));
    const other = await closedProof(market, HANDOVER, UNTIL, { asked });
    await refused(escrow.close(terms, 0, other), "SwapsWrongLeaf");
    for (const height of [EPOCH_LENGTH, HANDOVER + EPOCH_LENGTH]) {
      const elsewhere = await closedProof(market, height, undefined);
      await refused(escrow.close(terms, 0, elsewhere), "SwapsWrongHeight", height, HANDOVER, HANDOVER);
    }
    const right = await closedProof(market, HANDOVER, UNTIL);
    const { index } = right;
    for (const wrong of [
      { ...index, leaf: { ...index.leaf, height: UNTIL + 1n } },
      { ...index, size: index.size - 1n },
      { ...index, entries: 0n },
    ]) {
      await refused(escrow.close(terms, 0, { ...right, index: wrong }), "ConfirmationNotInBlock");
    }
    await escrow.close(terms, 0, right);
  });

  it("can be locked only once, on its own chain, by the payer, while the light client is live", async () => {
    await refused(escrow.connect(maker).lock(terms, 0), "SwapsNotPayer", maker.address, taker.address);
    await refused(escrow.connect(maker).lock(terms, 1), "SwapsWrongChain");
    const last = 1n + 1_000_000n;
    for (const until of [0n, last + 1n, 2n ** 64n - 1n]) {
      await refused(escrow.connect(taker).lock({ ...terms, until }, 0), "SwapsEndInvalid", until, last);
    }
    for (const key of [ZeroHash, toBeHex(2n ** 256n - 1n)]) {
      await refused(escrow.connect(taker).lock({ ...terms, key }, 0), "SwapsKeyInvalid", key);
    }
    const [here, there] = terms.legs;
    const abroad = { ...terms, legs: [{ ...here, chainId: 1n }, there] as Terms["legs"] };
    await refused(escrow.connect(taker).lock(abroad, 0), "SwapsWrongChain", 1, escrow.target);
    await escrow.connect(taker).lock(terms, 0);
    await refused(escrow.connect(taker).lock(terms, 0), "SwapsWrongState");
    await escrow.connect(maker).giveBack(terms, 0);
    await refused(escrow.connect(taker).lock(terms, 0), "SwapsWrongState");
    await world.helpers.time.increase(14n * DAY + 1n);
    await refused(escrow.connect(taker).lock(await termsOf(market, UNTIL + 1n), 0), "SwapsClientStale");
  });

  it("cannot be locked while the light client is frozen, since it could not be settled", async () => {
    const header = await headerNow(world, { height: 5n, committee: market.committee.id });
    const fork = [header, { ...header, proposer: 1n }].map((one) => {
      return { header: one, certificate: finalize(world, market.committee, one) };
    });
    const [lower, higher] = fork;
    if (lower === undefined || higher === undefined) throw new Error("a fork has two blocks");
    await world.lightClient.freeze(lower, higher, ZeroHash, []);
    await refused(escrow.connect(taker).lock(terms, 0), "SwapsClientStale", await world.lightClient.freshAt());
  });

  it("SWAP-2: the payee can refund it at any time, and the payer after the client has been idle for 60 days", async () => {
    await lockBoth(terms);
    for (const account of [taker, stranger]) {
      await refused(escrow.connect(account).giveBack(terms, 0), "SwapsNotReturnable");
    }
    await escrow.connect(maker).giveBack(terms, 0);
    const freshAt = await world.lightClient.freshAt();
    await world.helpers.time.setNextBlockTimestamp(freshAt + 60n * DAY - 1n);
    await refused(escrows[1].connect(maker).giveBack(terms, 1), "SwapsNotReturnable", maker.address, freshAt);
    await world.helpers.time.setNextBlockTimestamp(freshAt + 60n * DAY);
    await escrows[1].connect(maker).giveBack(terms, 1);
    expect(await states(terms)).to.deep.equal([STATES.refunded, STATES.refunded]);
  });

  it("SWAP-2: cannot be locked once the light client has reached the deadline", async () => {
    await advance(world, market.committee, { header: await headerNow(world, { height: UNTIL }) });
    for (const until of [120n, UNTIL]) {
      await refused(escrow.connect(taker).lock(await termsOf(market, until), 0), "SwapsEndInvalid");
    }
    await escrow.connect(taker).lock(await termsOf(market, UNTIL + 1n), 0);
  });

  it("END-3: after a retirement, earlier windows close as usual, and later ones are refunded at once", async () => {
    const later = await termsOf(market, HANDOVER + 1n);
    for (const each of [terms, later]) await lockBoth(each);
    const { committee } = market;
    const digest = digestOf(world.domain, "Retire", { height: HANDOVER, committee: committee.id });
    await world.lightClient.retire(HANDOVER, committee.id, certify(committee, digest, 0n));
    await refused(escrow.connect(taker).giveBack(later, 0), "SwapsNotReturnable");
    const proof = await closedProof(market, HANDOVER, UNTIL, { ground: "checkpoint" });

    await refused(escrow.connect(taker).giveBack(terms, 0), "SwapsNotReturnable");
    await escrow.close(terms, 0, proof);
    await refused(escrow.release(later, 0, await presence(market, HANDOVER + 1n)), "ConfirmationNotFinal");
    await refused(escrow.connect(stranger).giveBack(later, 0), "SwapsNotReturnable");
    await escrow.connect(taker).giveBack(later, 0);
    expect([(await states(terms))[0], (await states(later))[0]]).to.deep.equal([STATES.released, STATES.refunded]);
    await refused(escrow.connect(taker).lock(await termsOf(market, 300n), 0), "SwapsClientStale");
  });

  it("accepts tokens that return nothing, and refuses those that take a fee", async () => {
    const { ethers } = world;
    const silent = await ethers.deployContract("SilentToken");
    const greedy = await ethers.deployContract("FeeToken");
    for (const token of [silent, greedy]) {
      await token.mint(taker.address, AMOUNT);
      await token.connect(taker).approve(escrow.target, AMOUNT);
    }
    const plain = await termsOf(market, UNTIL, [await silent.getAddress()]);
    await escrow.connect(taker).lock(plain, 0);
    await escrow.release(plain, 0, await presence(market, UNTIL));
    expect(await silent.balanceOf(maker.address)).to.equal(AMOUNT);
    const costly = await termsOf(market, UNTIL, [await greedy.getAddress()]);
    await refused(escrow.connect(taker).lock(costly, 0), "SwapsAmountWrong", (AMOUNT * 99n) / 100n, AMOUNT);
  });

  it("a reentrant token is paid out once, and cannot borrow from other swaps", async () => {
    const token = await world.ethers.deployContract("ReentrantToken");
    for (const payer of [taker, maker]) {
      await token.mint(payer.address, 10n * AMOUNT);
      await token.connect(payer).approve(escrow.target, 10n * AMOUNT);
    }
    const tokens = [await token.getAddress()];
    const [one, two] = [await termsOf(market, UNTIL, tokens), await termsOf(market, UNTIL + 1n, tokens)];
    await escrow.connect(taker).lock(one, 0);
    const proof = await presence(market, UNTIL);
    const again = escrow.interface.encodeFunctionData("release", [two, 0, proof]);
    // The second swap is released while it is still being locked.
    await token.arm(escrow.target, again);
    await refused(escrow.connect(taker).lock(two, 0), "SwapsAmountWrong", 0, AMOUNT);
    await token.arm(escrow.target, escrow.interface.encodeFunctionData("release", [one, 0, proof]));
    await escrow.release(one, 0, proof);
    expect([await token.succeeded(), await token.balanceOf(escrow.target)]).to.deep.equal([false, 0n]);
  });

  it("a reentrant fee-on-transfer token cannot credit one deposit to two swaps", async () => {
    const token = await world.ethers.deployContract("ReentrantFeeToken");
    const address = await token.getAddress();
    await token.connect(taker).approve(escrow.target, 100n);
    // The token itself locks the second swap. The amount is too small to incur a fee.
    await token.arm(address, token.interface.encodeFunctionData("approve", [await escrow.getAddress(), 1n]));
    await token.mint(address, 1n);
    await token.mint(taker.address, 100n);
    const { legs, ...end } = await termsOf(market, UNTIL, [address]);
    const [inner, outer] = [
      { ...end, legs: [{ ...legs[0], payer: address, amount: 1n }, legs[1]] as Terms["legs"] },
      { ...end, legs: [{ ...legs[0], amount: 100n }, legs[1]] as Terms["legs"] },
    ];
    await token.arm(escrow.target, escrow.interface.encodeFunctionData("lock", [inner, 0]));
    await refused(escrow.connect(taker).lock(outer, 0), "SwapsAmountWrong", 99, 100);
  });

  it("SWAP-1: no order of calls pays one side and refunds the other", async () => {
    const heights = [EPOCH_LENGTH, EPOCH_LENGTH + 1n, UNTIL - 1n, UNTIL, UNTIL + 1n, HANDOVER];
    const presences = new Map<bigint, Awaited<ReturnType<typeof presence>>>();
    for (const height of heights) presences.set(height, await presence(market, height));
    const handovers = new Map<bigint | undefined, Awaited<ReturnType<typeof closedProof>>>();
    for (const height of [undefined, ...heights.slice(1)]) {
      handovers.set(height, await closedProof(market, HANDOVER, height));
    }
    const ready = await world.helpers.takeSnapshot();
    const action = fc.record({
      name: fc.constantFrom("lock", "release", "close", "giveBack", "wait"),
      leg: fc.constantFrom(0, 1),
    });
    const attempt = async (
      secretAt: bigint | undefined,
      { name, leg }: { name: string; leg: number },
    ): Promise<void> => {
      const each: Swaps = escrows[leg === 0 ? 0 : 1].connect(leg === 0 ? taker : maker);
      const [found, closed] = [
        presences.get(secretAt ?? 0n),
        handovers.get(secretAt === EPOCH_LENGTH ? undefined : secretAt),
      ];
      if (name === "lock") await each.lock(terms, leg);
      if (name === "release" && found !== undefined) await each.release(terms, leg, found);
      if (name === "close" && closed !== undefined) await each.close(terms, leg, closed);
      if (name === "giveBack") await each.giveBack(terms, leg);
      if (name === "wait") await world.helpers.time.increase(DAY);
    };
    const seen = new Set<string>();
    await fc.assert(
      fc.asyncProperty(
        fc.constantFrom(undefined, ...heights),
        fc.array(action, { minLength: 4, maxLength: 10 }),
        async (secretAt, actions) => {
          await ready.restore();
          for (const each of [{ name: "lock", leg: 0 }, { name: "lock", leg: 1 }, ...actions]) {
            await attempt(secretAt, each).catch((error: unknown) => {
              if (!String(error).includes("revert")) throw error;
            });
          }
          const reached = (await states(terms)).map(Number);
          seen.add(reached.join());
          expect(reached).not.to.include.members([Number(STATES.released), Number(STATES.refunded)]);
          for (const [leg, { target }] of escrows.entries()) {
            expect(await balance(target)).to.equal(reached[leg] === Number(STATES.locked) ? AMOUNT : 0n);
          }
        },
      ),
      { numRuns: campaignSize({ short: 12, full: 40 }), seed: 7 },
    );
    expect([...seen]).to.include.members(["2,2", "3,3"]);
  });
});
