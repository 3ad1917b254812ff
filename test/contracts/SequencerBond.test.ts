import { expect } from "chai";
import { concat, encodeRlp, getBytes, keccak256, toBeArray, toBeHex, type Signer, Wallet, ZeroHash } from "ethers";
import type { HardhatEthers, HardhatEthersSigner } from "@nomicfoundation/hardhat-ethers/types";
import type { NetworkHelpers } from "@nomicfoundation/hardhat-network-helpers/types";
import { beforeEach, describe, it } from "mocha";

import type { DevelopmentToken, OpStackDouble, SequencerBond } from "../../types/ethers-contracts/index.js";
import { createChain } from "./support/chain.ts";
import { word } from "./support/header.ts";
import { revertsIn } from "./support/world.ts";

const DAY = 86_400n;
const AMOUNT = 1_000_000n;
const CHAIN_ID = 4242n;
const OTHER_CHAIN_ID = 4243n;
const TYPES = {
  L2Block: [
    { name: "number", type: "uint64" },
    { name: "hash", type: "bytes32" },
  ],
};
const GROUP_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;

interface L2Block {
  readonly header: string;
  readonly hash: string;
  readonly messagePasserRoot: string;
  readonly output: string;
}

/** A block of the L2 chain, with the output root that dispute games are about. */
function l2Block(number: bigint, text = "canonical", parent = word(`parent ${text}`)): L2Block {
  const stateRoot = word(`state ${text}`);
  const messagePasserRoot = word(`withdrawals ${text}`);
  const address = `0x${"11".repeat(20)}`;
  const before = [parent, word("ommers"), address, stateRoot, word("transactions"), word("receipts")];
  const after = [toBeArray(60_000_000n), "0x", toBeArray(1_700_000_000n), "0x", ZeroHash, "0x0000000000000000"];
  const number_ = number === 0n ? "0x" : toBeArray(number);
  const header = encodeRlp([...before, `0x${"00".repeat(256)}`, "0x", number_, ...after, toBeArray(1_000n)]);
  const hash = keccak256(header);
  return { header, hash, messagePasserRoot, output: keccak256(concat([ZeroHash, stateRoot, messagePasserRoot, hash])) };
}

describe("SequencerBond", () => {
  let ethers: HardhatEthers;
  let helpers: NetworkHelpers;
  let token: DevelopmentToken;
  let chain: OpStackDouble;
  let bond: SequencerBond;
  let owner: HardhatEthersSigner;
  let beneficiary: HardhatEthersSigner;
  let reporter: HardhatEthersSigner;
  const sequencer = new Wallet(word("sequencer"));

  const config = () => ({
    token: token.target,
    amount: AMOUNT,
    sequencer: sequencer.address,
    owner: owner.address,
    beneficiary: beneficiary.address,
    portal: chain.target,
    chainId: CHAIN_ID,
  });

  beforeEach(async () => {
    const connection = await createChain();
    ({ ethers, networkHelpers: helpers } = connection);
    const signers = await ethers.getSigners();
    [owner, beneficiary, reporter] = signers as [HardhatEthersSigner, HardhatEthersSigner, HardhatEthersSigner];
    token = await ethers.deployContract("DevelopmentToken");
    chain = await ethers.deployContract("OpStackDouble");
    bond = (await ethers.deployContract("SequencerBond", [config()])).connect(reporter);
    await token.mint(bond, AMOUNT);
  });

  async function sign(number: bigint, hash: string, signer: Signer = sequencer, domain: object = {}): Promise<string> {
    const { chainId } = await ethers.provider.getNetwork();
    const own = { name: "Crema", version: "1", chainId, verifyingContract: await bond.getAddress() };
    return signer.signTypedData({ ...own, ...domain }, TYPES, { number, hash });
  }

  /** Starts a game about some chains' outputs. */
  async function startGame(outputs: Readonly<Record<string, string>>, isRespected = true): Promise<string> {
    const response = await chain.start(Object.keys(outputs), Object.values(outputs), isRespected);
    const { blockNumber } = (await response.wait()) ?? { blockNumber: 0 };
    const [event] = await chain.queryFilter(chain.filters.GameStarted(), blockNumber, blockNumber);
    if (event === undefined) throw new Error("no game was started");
    return event.args.game;
  }

  async function resolve(game: string, isTrue = true): Promise<void> {
    await (await ethers.getContractAt("GameDouble", game)).resolve(isTrue);
    await helpers.time.increase(4n * DAY);
  }

  /** A game that withdrawals may rely on. */
  async function wonGame({ output }: L2Block): Promise<string> {
    const game = await startGame({ [CHAIN_ID.toString()]: output });
    await resolve(game);
    return game;
  }

  async function expectBroken(response: Promise<unknown>, number: bigint): Promise<void> {
    await expect(response).to.emit(bond, "BondBroken").withArgs(number, reporter.address, AMOUNT);
    expect(await token.balanceOf(reporter)).to.equal(AMOUNT / 10n);
    expect(await token.balanceOf(beneficiary)).to.equal(AMOUNT - AMOUNT / 10n);
    expect(await token.balanceOf(bond)).to.equal(0n);
    expect(await bond.isWhole()).to.equal(false);
    expect(await bond.isBroken()).to.equal(true);
  }

  describe("two blocks with the same number", () => {
    const [a, b] = [word("a"), word("b")];

    it("INPUT-3: INPUT-4: break the bond, a tenth of which goes to the reporter", async () => {
      expect(await bond.isWhole()).to.equal(true);
      await expectBroken(bond.slashPair(7n, a, await sign(7n, a), b, await sign(7n, b)), 7n);
    });

    it("break it only once, whatever is sent to it later", async () => {
      const pair = [7n, a, await sign(7n, a), b, await sign(7n, b)] as const;
      await bond.slashPair(...pair);
      await token.mint(bond, AMOUNT);
      await expect(bond.slashPair(...pair)).to.be.revertedWithCustomError(bond, "SequencerBondAlreadyBroken");
      const other = [8n, a, await sign(8n, a), b, await sign(8n, b)] as const;
      await expect(bond.slashPair(...other)).to.be.revertedWithCustomError(bond, "SequencerBondAlreadyBroken");
      expect(await bond.isWhole()).to.equal(false);
    });

    it("cannot be made from one block, or from two numbers", async () => {
      const signature = await sign(7n, a);
      await expect(bond.slashPair(7n, a, signature, a, signature)).to.be.revertedWithCustomError(
        bond,
        "SequencerBondSameBlock",
      );
      await expect(bond.slashPair(7n, a, signature, b, await sign(8n, b))).to.be.revertedWithCustomError(
        bond,
        "SequencerBondNotSequencer",
      );
    });

    it("INPUT-1: must both be signed by the sequencer, for this bond on this L1", async () => {
      const signature = await sign(7n, a);
      const elsewhere = [
        await sign(7n, b, owner),
        await sign(7n, b, sequencer, { chainId: 1n }),
        await sign(7n, b, sequencer, { verifyingContract: chain.target }),
        await sign(7n, b, sequencer, { name: "Other" }),
      ];
      for (const other of elsewhere) {
        const [first, second] = [
          bond.slashPair(7n, a, signature, b, other),
          bond.slashPair(7n, b, other, a, signature),
        ];
        await expect(first).to.be.revertedWithCustomError(bond, "SequencerBondNotSequencer");
        await expect(second).to.be.revertedWithCustomError(bond, "SequencerBondNotSequencer");
      }
    });

    it("must have canonical signatures", async () => {
      const [first, second] = [await sign(7n, a), getBytes(await sign(7n, b))];
      const s = GROUP_ORDER - BigInt(`0x${Buffer.from(second.subarray(32, 64)).toString("hex")}`);
      const high = concat([second.subarray(0, 32), toBeHex(s, 32), toBeHex(second[64] === 27 ? 28 : 27, 1)]);
      await expect(bond.slashPair(7n, a, first, b, high)).to.be.revertedWithCustomError(bond, "ECDSAInvalidSignatureS");
      const short = concat([second.subarray(0, 64)]);
      await expect(bond.slashPair(7n, a, first, b, short)).to.be.revertedWithCustomError(
        bond,
        "ECDSAInvalidSignatureLength",
      );
      const zero = concat([second.subarray(0, 64), "0x00"]);
      await expect(bond.slashPair(7n, a, first, b, zero)).to.be.revertedWithCustomError(bond, "ECDSAInvalidSignature");
    });

    it("pay the first reporter, even if the report was copied", async () => {
      const pair = [7n, a, await sign(7n, a), b, await sign(7n, b)] as const;
      // The owner itself gets no more than a tenth back.
      await bond.connect(owner).slashPair(...pair);
      expect(await token.balanceOf(owner)).to.equal(AMOUNT / 10n);
      await expect(bond.slashPair(...pair)).to.be.revertedWithCustomError(bond, "SequencerBondAlreadyBroken");
    });
  });

  describe("a signed block that is not canonical", () => {
    const block = l2Block(300n);
    const lie = word("lie");

    it("INPUT-4: breaks the bond once a game has proven the canonical block", async () => {
      const game = await wonGame(block);
      const signature = await sign(300n, lie);
      await expectBroken(bond.slashOutput(lie, signature, game, block.header, block.messagePasserRoot), 300n);
    });

    it("can be proven with a multi-chain game, but not with another chain's output", async () => {
      const signature = await sign(300n, lie);
      const others = await startGame({ [OTHER_CHAIN_ID.toString()]: block.output });
      const both = { [OTHER_CHAIN_ID.toString()]: block.output, [CHAIN_ID.toString()]: l2Block(300n, "own").output };
      const shared = await startGame(both);
      await resolve(others);
      await resolve(shared);
      const { header, messagePasserRoot } = block;
      await expect(bond.slashOutput(lie, signature, others, header, messagePasserRoot)).to.be.revert(ethers);
      await expect(bond.slashOutput(lie, signature, shared, header, messagePasserRoot)).to.be.revertedWithCustomError(
        bond,
        "SequencerBondWrongOutput",
      );
      const own = l2Block(300n, "own");
      await expectBroken(bond.slashOutput(lie, signature, shared, own.header, own.messagePasserRoot), 300n);
    });

    it("cannot be the canonical block, or a block with a different number", async () => {
      const game = await wonGame(block);
      const { header, messagePasserRoot } = block;
      const honest = await sign(300n, block.hash);
      await expect(bond.slashOutput(block.hash, honest, game, header, messagePasserRoot))
        .to.be.revertedWithCustomError(bond, "SequencerBondSameBlock")
        .withArgs(300n, block.hash);
      for (const number of [299n, 301n]) {
        const signature = await sign(number, lie);
        await expect(bond.slashOutput(lie, signature, game, header, messagePasserRoot)).to.be.revertedWithCustomError(
          bond,
          "SequencerBondNotSequencer",
        );
      }
    });

    it("requires the header and output root that the game claims", async () => {
      const game = await wonGame(block);
      const other = l2Block(301n);
      const signature = await sign(301n, lie);
      for (const [header, root] of [
        [other.header, other.messagePasserRoot],
        [block.header, other.header.slice(0, 66)],
      ] as const) {
        await expect(bond.slashOutput(lie, signature, game, header, root)).to.be.revertedWithCustomError(
          bond,
          "SequencerBondWrongOutput",
        );
      }
    });

    it("needs a game that withdrawals may rely on", async () => {
      const signature = await sign(300n, lie);
      const report = (game: string) => bond.slashOutput(lie, signature, game, block.header, block.messagePasserRoot);
      const refused = async (game: string) =>
        expect(report(game)).to.be.revertedWithCustomError(bond, "SequencerBondGameInvalid").withArgs(game);
      const outputs = { [CHAIN_ID.toString()]: block.output };

      const open = await startGame(outputs);
      await refused(open);
      await (await ethers.getContractAt("GameDouble", open)).resolve(true);
      await helpers.time.increase(3n * DAY);
      await refused(open);
      const lost = await startGame(outputs);
      await resolve(lost, false);
      await refused(lost);
      const unrespected = await startGame(outputs, false);
      await resolve(unrespected);
      await refused(unrespected);
      const invented = await ethers.deployContract("GameDouble", [[CHAIN_ID], [block.output], true]);
      await resolve(await invented.getAddress());
      await refused(await invented.getAddress());
      const vetoed = await wonGame(block);
      await chain.blacklist(vetoed);
      await refused(vetoed);
      await chain.setPaused(true);
      await refused(open);
      await chain.setPaused(false);
      await chain.retireGames();
      await refused(open);
      expect(await bond.isWhole()).to.equal(true);
    });
  });

  describe("withdrawal", () => {
    it("takes 30 days, in which the bond can still be broken", async () => {
      await expect(bond.requestWithdrawal()).to.be.revertedWithCustomError(bond, "SequencerBondNotOwner");
      await expect(bond.withdraw()).to.be.revertedWithCustomError(bond, "SequencerBondTooEarly");
      await bond.connect(owner).requestWithdrawal();
      expect(await bond.isWhole()).to.equal(false);
      const at = await bond.withdrawableAt();
      expect(at).to.equal(BigInt(await helpers.time.latest()) + 30n * DAY);
      await expect(bond.connect(owner).requestWithdrawal()).to.be.revertedWithCustomError(
        bond,
        "SequencerBondTooEarly",
      );

      await helpers.time.setNextBlockTimestamp(at - 1n);
      await expect(bond.withdraw()).to.be.revertedWithCustomError(bond, "SequencerBondTooEarly");
      const snapshot = await helpers.takeSnapshot();
      await helpers.time.setNextBlockTimestamp(at);
      await bond.withdraw();
      expect(await token.balanceOf(owner)).to.equal(AMOUNT);

      await snapshot.restore();
      await helpers.time.increaseTo(at + DAY);
      const [a, b] = [word("a"), word("b")];
      await expectBroken(bond.slashPair(7n, a, await sign(7n, a), b, await sign(7n, b)), 7n);
      await bond.withdraw();
      expect(await token.balanceOf(owner)).to.equal(0n);
    });
  });

  it("is whole only while it is fully funded", async () => {
    const poor = await ethers.deployContract("SequencerBond", [config()]);
    await token.mint(poor, AMOUNT - 1n);
    expect(await poor.isWhole()).to.equal(false);
    await token.mint(poor, 1n);
    expect(await poor.isWhole()).to.equal(true);
  });

  it("INPUT-4: refuses a beneficiary that the sequencer obviously controls, and empty settings", async () => {
    const { address } = owner;
    for (const [field, change] of [
      ["beneficiary", { beneficiary: address }],
      ["beneficiary", { beneficiary: sequencer.address }],
      ["beneficiary", { beneficiary: `0x${"00".repeat(20)}` }],
      ["sequencer", { sequencer: `0x${"00".repeat(20)}` }],
      ["owner", { owner: `0x${"00".repeat(20)}` }],
      ["amount", { amount: 0n }],
    ] as const) {
      await expect(ethers.deployContract("SequencerBond", [{ ...config(), ...change }]))
        .to.be.revertedWithCustomError(bond, "SequencerBondConfigInvalid")
        .withArgs(field);
    }
  });

  describe("with a game for a later block", () => {
    const five = l2Block(5n);
    const six = l2Block(6n, "canonical", five.hash);
    const seven = l2Block(7n, "canonical", six.hash);
    const lie = word("a block that was dropped");
    const refused = revertsIn(() => bond);
    const slash = async (game: string, blocks: readonly L2Block[], hash = lie) =>
      bond.slashAncestor(
        hash,
        await sign(5n, hash),
        game,
        blocks.map(({ header }) => header),
        seven.messagePasserRoot,
      );

    it("INPUT-4: a chain of parent headers slashes the bond", async () => {
      await expectBroken(slash(await wonGame(seven), [seven, six, five]), 5n);
    });

    it("INPUT-4: a long chain can be proven in several calls, while the game stays valid", async () => {
      const [vetoed, game] = [await wonGame(seven), await wonGame(seven)];
      await bond.proveAncestors(vetoed, [seven.header, six.header], seven.messagePasserRoot);
      await chain.blacklist(vetoed);
      await refused(slash(vetoed, [six, five]), "SequencerBondGameInvalid");
      await refused(slash(game, [six, five]), "SequencerBondWrongOutput");
      await bond.proveAncestors(game, [seven.header, six.header], seven.messagePasserRoot);
      await expectBroken(slash(game, [six, five]), 5n);
    });

    it("INPUT-4: neither a broken chain nor the canonical block slashes it", async () => {
      const game = await wonGame(seven);
      await refused(slash(game, []), "SequencerBondNotParent");
      await refused(slash(game, [seven, six, l2Block(5n, "forged")], five.hash), "SequencerBondNotParent");
      await refused(slash(game, [seven, six, five], five.hash), "SequencerBondSameBlock");
      await refused(slash(game, [seven, six]), "SequencerBondNotSequencer");
    });

    it("INPUT-4: a paused portal does not let the bond escape", async () => {
      const game = await wonGame(seven);
      await bond.connect(owner).requestWithdrawal();
      await helpers.time.increase(29n * DAY);
      await refused(bond.postponeWithdrawal(), "SequencerBondNothingToPostpone");
      await chain.setPaused(true);
      await helpers.time.increase(DAY);
      await refused(bond.withdraw(), "SequencerBondPaused");
      await bond.postponeWithdrawal();
      await chain.setPaused(false);
      await refused(bond.withdraw(), "SequencerBondTooEarly");
      await expectBroken(slash(game, [seven, six, five]), 5n);
    });
  });
});
