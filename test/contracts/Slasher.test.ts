import { expect } from "chai";
import fc from "fast-check";

import { campaignSize } from "../support/campaignSize.ts";
import { keyPair, NO_SIGNATURE, signatureWords } from "./support/bls.ts";
import { createChain, gasBar } from "./support/chain.ts";
import { evidence, FORK, signStatement, statement, type TestStatement } from "./support/evidence.ts";
import { word } from "./support/header.ts";
import {
  accountsOf,
  addValidators,
  DAY,
  deployWorld,
  finalize,
  headerNow,
  install,
  possession,
  rotate,
  TOKENS,
  U,
  type World,
} from "./support/world.ts";

const connection = await createChain();
const { ethers, networkHelpers: helpers } = connection;
const [operator, reporter] = await accountsOf(ethers);
const keys = Array.from({ length: 5 }, (_, index) => keyPair(`validator ${String(index)}`));
const [first = keyPair(""), second = keyPair(""), third = keyPair("")] = keys;

async function deploy() {
  const world = await deployWorld(connection);
  await addValidators(world, [1_000_000n, 1_000_000n, 1_000_000n, 1_000_000n, 1_000_000n]);
  const committee = await rotate(world);
  await install(world, committee);
  return { world, committee, slasher: world.slasher.connect(reporter), table: world.stakeTable };
}

async function slashedIds({ stakeTable }: World): Promise<number[]> {
  const ids = Array.from({ length: Number(await stakeTable.validatorCount()) }, (_, index) => index + 1);
  const times = await Promise.all(ids.map((id) => stakeTable.slashedAt(id)));
  return ids.filter((_, index) => times[index] !== 0n);
}

const OTHER = { block: word("block B") };
const OFFENCES: Readonly<Record<string, readonly [TestStatement, TestStatement]>> = {
  S1: [statement("Notarize"), statement("Notarize", OTHER)],
  S2: FORK,
  S3: [statement("Nullify"), statement("Finalize")],
  S4: [statement("Notarize"), statement("Finalize", OTHER)],
  S5: [statement("Resume", { number: 2n }), statement("Resume", { ...OTHER, number: 3n })],
};

describe("Slasher", () => {
  for (const [name, [one, other]] of Object.entries(OFFENCES)) {
    it(`EVID-1: ${name} slashes, in either order`, async () => {
      const { world, slasher, table } = await helpers.loadFixture(deploy);
      const sent = slasher.slash(evidence(world, [one, other], [first]));
      await expect(sent)
        .to.emit(table, "ValidatorSlashed")
        .withArgs(1, first.hash, reporter.address, TOKENS / 5n);
      await expect(slasher.slash(evidence(world, [other, one], [second]))).to.emit(table, "ValidatorSlashed");
    });
  }

  it("EVID-1, EVID-4: no other pair is an offence", async () => {
    const { slasher, world } = await helpers.loadFixture(deploy);
    const kind = fc.constantFrom("Notarize", "Nullify", "Finalize", "Resume" as const);
    const small = fc.bigInt({ min: 1n, max: 2n });
    const any = fc.record({ kind, epoch: small, number: small, block: fc.constantFrom(word("A"), word("B")) });
    const isOffence = (a: TestStatement, b: TestStatement): boolean => {
      const kinds = [a.kind, b.kind].sort().join();
      const differ = a.block !== b.block;
      if (a.epoch !== b.epoch) return false;
      if (kinds === "Resume,Resume") return differ;
      if (a.number !== b.number) return false;
      if (kinds === "Finalize,Nullify") return true;
      return differ && ["Notarize,Notarize", "Finalize,Finalize", "Finalize,Notarize"].includes(kinds);
    };
    const nobody = { both: "0x", onlyFirst: "0x", onlySecond: "0x", signature: NO_SIGNATURE };
    await fc.assert(
      fc.asyncProperty(any, any, async (a, b) => {
        const { first: one, second: two } = evidence(world, [a, b], []);
        // Without signers, a real offence gets as far as the signature check.
        await expect(slasher.slash.staticCall({ first: one, second: two, ...nobody })).to.be.revertedWithCustomError(
          slasher,
          isOffence(a, b) ? "SlasherSignatureInvalid" : "SlasherNoOffence",
        );
      }),
      { numRuns: campaignSize({ short: 60, full: 300 }), seed: 1 },
    );
  });

  it("one call slashes everyone who signed both certificates, and nobody who signed only one", async () => {
    const { world, slasher } = await helpers.loadFixture(deploy);
    await slasher.slash(evidence(world, FORK, [first, second], [third], keys.slice(3)));
    expect(await slashedIds(world)).to.deep.equal([1, 2]);
  });

  it("large evidence can be split, and validators that are already slashed are skipped", async () => {
    const { world, slasher } = await helpers.loadFixture(deploy);
    const { signature } = evidence(world, FORK, [first, second, third]);
    const one = evidence(world, FORK, [first], [second, third], [second, third]);
    expect(one.signature).to.deep.equal(signature);
    await slasher.slash(one);
    await expect(slasher.slash(one)).to.be.revertedWithCustomError(slasher, "SlasherNobodySlashed");
    expect(await slasher.slash.staticCall(evidence(world, FORK, [first, second, third]))).to.equal(2);
    await slasher.slash(evidence(world, FORK, [second, third]));
    expect(await slashedIds(world)).to.deep.equal([1, 2, 3]);
  });

  it("rejects a signature that is not the aggregate of all listed signers", async () => {
    const { world, slasher } = await helpers.loadFixture(deploy);
    const invalid = [slasher, "SlasherSignatureInvalid"] as const;
    const good = evidence(world, FORK, [first]);
    const others = [
      signatureWords(signStatement(world, FORK[0], [first])),
      evidence(world, FORK, [second]).signature,
      evidence({ domain: { ...world.domain, salt: word("another genesis") } }, FORK, [first]).signature,
      NO_SIGNATURE,
    ];
    for (const signature of others) {
      await expect(slasher.slash({ ...good, signature })).to.be.revertedWithCustomError(...invalid);
    }
    expect(await slasher.slash.staticCall(good)).to.equal(1);
  });

  it("rejects lists that contain a truncated key", async () => {
    const { world, slasher } = await helpers.loadFixture(deploy);
    const good = evidence(world, FORK, [first]);
    await expect(slasher.slash({ ...good, both: `${good.both}00` }))
      .to.be.revertedWithCustomError(slasher, "SlasherKeyLengthInvalid")
      .withArgs(97);
  });

  it("EVID-2: skips a key that is no longer liable", async () => {
    const { world, slasher, table } = await helpers.loadFixture(deploy);
    const next = keyPair("next");
    await table.setKey(1, next.packed, possession(world, next, operator.address));
    await helpers.time.increase(U + (await table.KEY_DELAY()));
    const old = evidence(world, FORK, [first]);
    await expect(slasher.slash(old)).to.be.revertedWithCustomError(slasher, "SlasherNobodySlashed");
    await slasher.slash(evidence(world, FORK, [first, second]));
    expect(await slashedIds(world)).to.deep.equal([2]);
  });

  it("EVID-3: evidence expires U after its epoch's committee was replaced", async () => {
    const { world, committee, slasher } = await helpers.loadFixture(deploy);
    const next = await rotate(world);
    await install(world, next);
    const handover = await headerNow(world, { height: 100n, nextCommittee: next.id });
    await world.lightClient.advance(handover, finalize(world, committee, handover));
    const end = BigInt(await helpers.time.latest()) + U;
    const old = evidence(world, FORK, [first]);
    await helpers.time.setNextBlockTimestamp(end);
    await expect(slasher.slash(old)).to.be.revertedWithCustomError(slasher, "SlasherEvidenceTooOld").withArgs(1, 2);
    await helpers.time.setNextBlockTimestamp(end - 1n);
    await slasher.slash(old);
    await helpers.time.increase(DAY);
    const recent = FORK.map((each) => ({ ...each, epoch: 2n })) as unknown as typeof FORK;
    await slasher.slash(evidence(world, recent, [second]));
    expect(await slashedIds(world)).to.deep.equal([1, 2]);
  });

  it("a pair of votes costs at most 450,000 gas under Osaka", async () => {
    const { world } = await helpers.loadFixture(deploy);
    const sent = await world.slasher.slash(evidence(world, FORK, [first]));
    const { gasUsed = 0n } = (await sent.wait()) ?? {};
    expect(gasUsed).to.be.lessThan(gasBar({ osaka: 450_000n, amsterdam: 870_000n }));
  });
});
