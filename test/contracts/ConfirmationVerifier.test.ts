import { expect } from "chai";
import { concat, ZeroHash } from "ethers";
import fc from "fast-check";
import { before, describe, it } from "mocha";

import type { ConfirmationVerifier } from "../../types/ethers-contracts/index.js";
import { campaignSize } from "../support/campaignSize.ts";
import { advance, blockOn, worldWithCommittee, GENESIS, historyProof, type TestBlock } from "./support/branch.ts";
import { createChain } from "./support/chain.ts";
import { hashHeader, word } from "./support/header.ts";
import {
  entryOf,
  entryPath,
  namespaceProof,
  namespacesRoot,
  type TestNamespace,
  transactionProof,
} from "./support/inclusion.ts";
import { checkpointOf, LATEST, type TestCommittee, type World } from "./support/world.ts";

describe("ConfirmationVerifier", () => {
  let verifier: ConfirmationVerifier;
  let world: World;
  let committee: TestCommittee;
  /** The block that contains the namespaces. */
  let block: TestBlock;
  /** The latest checkpoint, which contains no namespaces. */
  let tip: TestBlock;

  const payload: TestNamespace[] = [
    { namespace: 10n, envelopes: ["0x00aa"] },
    { namespace: 20n, envelopes: ["0x00bb", "0x000102", "0x00cc"] },
    { namespace: 30n, envelopes: ["0x00dd", "0x00ee"] },
    { namespace: 40n, envelopes: ["0x00"] },
  ];
  const at = (index: number): TestNamespace => payload[index] ?? { namespace: 0n, envelopes: [] };

  before(async () => {
    ({ world, first: committee } = await worldWithCommittee(await createChain()));
    verifier = await world.ethers.deployContract("ConfirmationVerifier", [world.lightClient.target]);
    block = await blockOn(world, GENESIS, { height: 9n, namespaces: namespacesRoot(payload) });
    tip = await blockOn(world, block.branch, { height: 21n, namespaces: namespacesRoot([]) });
    await advance(world, committee, tip);
  });

  const blockProof = (fields: object = {}) => ({
    header: block.header,
    checkpoint: checkpointOf(tip.header),
    position: LATEST,
    history: historyProof(tip.branch, 9n, 21n),
    ...fields,
  });
  const refused = async (attempt: Promise<unknown>, error: string, ...values: unknown[]): Promise<void> => {
    const assertion = expect(attempt).to.be.revertedWithCustomError(verifier, error);
    await (values.length === 0 ? assertion : assertion.withArgs(...values));
  };

  describe("verifyBlock", () => {
    it("LC-15: a checkpoint, and every block in its history, is confirmed", async () => {
      expect(await verifier.verifyBlock(blockProof())).to.equal(hashHeader(block.header));
      const own = blockProof({ header: tip.header, history: [] });
      expect(await verifier.verifyBlock(own)).to.equal(hashHeader(tip.header));
    });

    it("LC-15: accepts exactly the positions at which the light client stores the checkpoint", async () => {
      const { lightClient } = world;
      const places = await Promise.all(Array.from({ length: 65 }, (_, position) => lightClient.checkpointAt(position)));
      const kept = places.findIndex((hash) => hash !== ZeroHash);
      expect(kept).to.be.lessThan(64);
      await verifier.verifyBlock(blockProof({ position: BigInt(kept) }));
      const elsewhere = blockProof({ position: BigInt((kept + 1) % 64) });
      await refused(verifier.verifyBlock(elsewhere), "ConfirmationUnknownCheckpoint");
      await refused(verifier.verifyBlock(blockProof({ position: 65n })), "ConfirmationUnknownCheckpoint");
      const invented = { ...checkpointOf(tip.header), history: word("invented") };
      await refused(verifier.verifyBlock(blockProof({ checkpoint: invented })), "ConfirmationUnknownCheckpoint");
    });

    it("LC-15: a changed header, another height or a block above the checkpoint is refused", async () => {
      const { header } = block;
      const changed = blockProof({ header: { ...header, proposer: 1n } });
      await refused(verifier.verifyBlock(changed), "ConfirmationNotInHistory");
      const moved = blockProof({ header: { ...header, height: 8n } });
      await refused(verifier.verifyBlock(moved), "ConfirmationNotInHistory");
      const above = blockProof({ header: { ...header, height: 21n } });
      await refused(verifier.verifyBlock(above), "MerkleIndexOutOfBounds", 21, 21);
    });
  });

  describe("verifyNamespace", () => {
    it("LC-11: the last of 1,024 namespaces is proven, and none beyond it", async () => {
      const full = Array.from({ length: 1_024 }, (_, index) => ({ namespace: BigInt(index + 1), envelopes: ["0x00"] }));
      const own = await worldWithCommittee(await createChain());
      const contract = await own.world.ethers.deployContract("ConfirmationVerifier", [own.world.lightClient.target]);
      const crowded = await blockOn(own.world, GENESIS, { height: 9n, namespaces: namespacesRoot(full) });
      await advance(own.world, own.first, crowded);
      const proof = blockProof({ header: crowded.header, checkpoint: checkpointOf(crowded.header), history: [] });
      const last = namespaceProof(full, 1_023);
      await contract.verifyNamespace(proof, last);
      await expect(contract.verifyNamespace(proof, { ...last, index: 1_024n })).to.be.revertedWithCustomError(
        contract,
        "MerkleIndexOutOfBounds",
      );
    });

    it("LC-11: every entry of the block is proven", async () => {
      for (const index of payload.keys()) await verifier.verifyNamespace(blockProof(), namespaceProof(payload, index));
    });

    it("LC-11: a changed entry, index or size is refused", async () => {
      const right = namespaceProof(payload, 1);
      for (const wrong of [
        { ...right, entry: { ...right.entry, namespace: 21n } },
        { ...right, entry: { ...right.entry, txCount: 4n } },
        { ...right, entry: { ...right.entry, txRoot: word("x") } },
        { ...right, index: 2n },
        { ...right, index: 0n },
        { ...right, size: 3n },
      ]) {
        await refused(verifier.verifyNamespace(blockProof(), wrong), "ConfirmationNotInBlock");
      }
      await refused(verifier.verifyNamespace(blockProof(), { ...right, size: 9n }), "MerkleProofLengthWrong");
    });
  });

  describe("verifyAbsence", () => {
    const none = { namespace: 0n, txCount: 0n, txRoot: word("none") };
    const absence = (namespace: bigint, next: number, fields: object = {}) => ({
      namespace,
      size: BigInt(payload.length),
      next: BigInt(next),
      before: next === 0 ? none : entryOf(at(next - 1)),
      beforeProof: next === 0 ? [] : entryPath(payload, next - 1),
      after_: next === payload.length ? none : entryOf(at(next)),
      afterProof: next === payload.length ? [] : entryPath(payload, next),
      ...fields,
    });

    it("LC-12: proves absence before the first entry, between two entries and after the last", async () => {
      for (const [namespace, next] of [
        [9n, 0],
        [11n, 1],
        [29n, 2],
        [31n, 3],
        [41n, 4],
      ] as const) {
        await verifier.verifyAbsence(blockProof(), absence(namespace, next));
      }
    });

    it("LC-12: proves absence from a block without namespaces", async () => {
      const empty = { ...absence(10n, 0), size: 0n };
      await verifier.verifyAbsence(blockProof({ header: tip.header, history: [] }), empty);
      await refused(verifier.verifyAbsence(blockProof(), empty), "ConfirmationNotInBlock");
    });

    it("LC-12: cannot prove the absence of a namespace that is present", async () => {
      for (const [index, { namespace }] of payload.entries()) {
        await refused(verifier.verifyAbsence(blockProof(), absence(namespace, index)), "ConfirmationNotAbsent");
        await refused(verifier.verifyAbsence(blockProof(), absence(namespace, index + 1)), "ConfirmationNotAbsent");
      }
      await refused(verifier.verifyAbsence(blockProof(), absence(25n, 1)), "ConfirmationNotAbsent", 25, 20);
      await refused(verifier.verifyAbsence(blockProof(), absence(15n, 2)), "ConfirmationNotAbsent", 15, 20);
    });

    it("LC-12: neighbours are proven, and next is at most the size", async () => {
      const forged = absence(20n, 2, { before: { ...entryOf(at(1)), namespace: 19n } });
      await refused(verifier.verifyAbsence(blockProof(), forged), "ConfirmationNotInBlock");
      const forgedAfter = absence(30n, 2, { after_: { ...entryOf(at(2)), namespace: 31n } });
      await refused(verifier.verifyAbsence(blockProof(), forgedAfter), "ConfirmationNotInBlock");
      const beyond = { ...absence(50n, 4), next: 5n };
      await refused(verifier.verifyAbsence(blockProof(), beyond), "ConfirmationAbsenceOutOfBounds", 5, 4);
    });
  });

  describe("verifyTransaction", () => {
    it("LC-13: every transaction is proven at its index", async () => {
      for (const [place, item] of payload.entries()) {
        const proof = namespaceProof(payload, place);
        for (const index of item.envelopes.keys()) {
          await verifier.verifyTransaction(blockProof(), proof, transactionProof(item, index));
        }
      }
    });

    it("LC-13: other bytes, another index or another namespace's transaction is refused", async () => {
      const right = transactionProof(at(2), 0);
      const attempt = (proof: typeof right) =>
        verifier.verifyTransaction(blockProof(), namespaceProof(payload, 2), proof);
      await refused(attempt({ ...right, envelope: "0x00df" }), "ConfirmationNotInNamespace");
      await refused(attempt({ ...right, index: 1n }), "ConfirmationNotInNamespace");
      await refused(attempt({ ...right, index: 2n }), "MerkleIndexOutOfBounds", 2, 2);
      await refused(attempt(transactionProof(at(0), 0)), "MerkleProofLengthWrong");
    });
  });

  describe("verifyAllTransactions", () => {
    it("LC-14: accepts only the complete list of transactions, in order", async () => {
      const { envelopes } = at(1);
      const attempt = (given: readonly string[]) =>
        verifier.verifyAllTransactions(blockProof(), namespaceProof(payload, 1), [...given]);
      await attempt(envelopes);
      await refused(attempt(envelopes.slice(1)), "ConfirmationTransactionCountWrong", 2, 3);
      await refused(attempt([...envelopes, "0x00"]), "ConfirmationTransactionCountWrong", 4, 3);
      await refused(attempt([...envelopes].reverse()), "ConfirmationNotInNamespace");
    });

    it("LC-14: agrees with an independent tree on random namespaces", async () => {
      const envelopes = fc.array(fc.uint8Array({ minLength: 1, maxLength: 60 }), { minLength: 1, maxLength: 40 });
      let height = 22n;
      await fc.assert(
        fc.asyncProperty(envelopes, fc.nat(), async (random, pick) => {
          const item = { namespace: 77n, envelopes: random.map((bytes) => concat([bytes])) };
          const { header } = await blockOn(world, tip.branch, { height, namespaces: namespacesRoot([item]) });
          height++;
          await advance(world, committee, { header });
          const proof = { header, checkpoint: checkpointOf(header), position: LATEST, history: [] };
          const entry = namespaceProof([item], 0);
          await verifier.verifyAllTransactions(proof, entry, [...item.envelopes]);
          await verifier.verifyTransaction(proof, entry, transactionProof(item, pick % item.envelopes.length));
        }),
        { numRuns: campaignSize({ short: 4, full: 15 }) },
      );
    });
  });
});
