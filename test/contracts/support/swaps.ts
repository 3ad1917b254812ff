import type { HardhatEthersSigner } from "@nomicfoundation/hardhat-ethers/types";
import { concat, hexlify, keccak256, toUtf8Bytes, ZeroHash } from "ethers";

import { toHash } from "../../../src/base/crypto/hash.ts";
import { IndexTree } from "../../../src/protocol/lightclient/indexTree.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import type { Swaps } from "../../../types/ethers-contracts/index.js";
import { advance, blockOn, worldWithCommittee, GENESIS, historyProof } from "./branch.ts";
import { entryPath, namespaceProof, namespacesRoot, transactionProof, type TestNamespace } from "./inclusion.ts";
import {
  accountsOf,
  checkpointOf,
  EPOCH_LENGTH,
  finalize,
  headerNow,
  LATEST,
  type TestCommittee,
  TOKENS,
  type World,
} from "./world.ts";

export const SECRET = hexlify(toUtf8Bytes("the maker's secret of 32 letters"));
export const KEY = keccak256(SECRET);
const INDEX_NAMESPACE = 2n ** 64n - 1n;
/** The amount on each side. */
export const AMOUNT = 100n * TOKENS;
const NO_CERTIFICATE = { viewNumber: 0n, absent: "0x", signature: Array.from({ length: 8 }, () => ZeroHash) };

/** Two escrows with a light client that is live. The taker pays on side 0, the maker on side 1. */
export interface Market {
  readonly world: World;
  readonly committee: TestCommittee;
  readonly escrows: readonly [Swaps, Swaps];
  readonly taker: HardhatEthersSigner;
  readonly maker: HardhatEthersSigner;
  readonly stranger: HardhatEthersSigner;
}

export async function openMarket(...founders: Parameters<typeof worldWithCommittee>): Promise<Market> {
  const { world, first: committee } = await worldWithCommittee(...founders);
  await advance(world, committee, { header: await headerNow(world, { height: 1n, committee: committee.id }) });
  const deploy = (): Promise<Swaps> => world.ethers.deployContract("Swaps", [world.lightClient.target]);
  const escrows = [await deploy(), await deploy()] as const;
  const [, taker, maker, stranger] = await accountsOf(world.ethers);
  for (const payer of [taker, maker]) {
    await world.token.mint(payer.address, 10n * AMOUNT);
    for (const { target } of escrows) await world.token.connect(payer).approve(target, 2n ** 256n - 1n);
  }
  return { world, committee, escrows, taker, maker, stranger };
}

/** Builds a swap that expires at height `until`. `tokens` lists each side's token. */
export async function termsOf(market: Market, until: bigint, tokens: readonly string[] = []) {
  const { world, escrows, taker, maker } = market;
  const { chainId } = await world.ethers.provider.getNetwork();
  const legs = escrows.map(({ target }, side) => {
    const [payer, payee] = side === 0 ? [taker, maker] : [maker, taker];
    const token = tokens[side] ?? world.token.target;
    return { chainId, escrow: target, payer: payer.address, payee: payee.address, token, amount: AMOUNT };
  });
  const [first, second] = legs;
  if (first === undefined || second === undefined) throw new Error("a swap has two sides");
  return { legs: [first, second] as [typeof first, typeof second], key: KEY, until };
}

export type Terms = Awaited<ReturnType<typeof termsOf>>;

/** How a block is proven: by its own certificate, that of the next block, or the latest checkpoint. */
type Ground = "certificate" | "next" | "checkpoint";

async function finalBlock(
  { world, committee }: Market,
  height: bigint,
  payload: readonly TestNamespace[],
  ground: Ground = "certificate",
) {
  const nextCommittee = height % EPOCH_LENGTH === 0n ? committee.id : 0n;
  const fields = { height, committee: committee.id, nextCommittee, namespaces: namespacesRoot(payload) };
  const { header, branch } = await blockOn(world, GENESIS, fields);
  if (ground === "checkpoint") await advance(world, committee, { header });
  const next = ground === "next" && (await blockOn(world, branch, { height: height + 1n, committee: committee.id }));
  const head = next === false ? header : next.header;
  const history = next === false ? [] : historyProof(next.branch, height, height + 1n);
  const certificate = ground === "checkpoint" ? NO_CERTIFICATE : finalize(world, committee, head);
  return { proof: { header, checkpoint: checkpointOf(header), position: LATEST, history }, head, certificate };
}

interface PresenceOptions {
  readonly envelope?: string;
  readonly namespace?: bigint;
  readonly ground?: Ground;
}

/** Proves that the block at a height contains an envelope in a namespace. */
export async function presence(
  market: Market,
  height: bigint,
  { envelope = concat(["0x00", SECRET]), namespace = 0n, ground }: PresenceOptions = {},
) {
  const payload = [
    { namespace, envelopes: ["0x0011", envelope] },
    { namespace: 7n, envelopes: ["0x00"] },
  ].sort((a, b) => Number(a.namespace - b.namespace));
  const index = payload.findIndex((each) => each.namespace === namespace);
  return {
    finalBlock: await finalBlock(market, height, payload, ground),
    namespace: namespaceProof(payload, index),
    transaction: transactionProof(payload[index] ?? { namespace, envelopes: [] }, 1),
  };
}

/**
 * Builds the index proof for `asked` from the handover at a height. `secretAt` is where the secret was first published,
 * if anywhere.
 */
export async function closedProof(
  market: Market,
  height: bigint,
  secretAt: bigint | undefined,
  { asked = KEY, ground }: { readonly asked?: string; readonly ground?: Ground } = {},
) {
  const tree = new IndexTree(Height(height - EPOCH_LENGTH));
  for (let at = height - EPOCH_LENGTH + 1n; at <= height; at++) {
    const others = at % 10n === 0n ? [keccak256(toUtf8Bytes(String(at)))] : [];
    tree.add(Height(at), [...others, ...(at === secretAt ? [KEY] : [])].map(toHash));
  }
  const payload = [
    { namespace: 7n, envelopes: ["0x00"] },
    { namespace: INDEX_NAMESPACE, envelopes: [hexlify(tree.transaction.envelope)] },
  ];
  const { leaf, index, size, path } = tree.prove(toHash(asked));
  return {
    handover: await finalBlock(market, height, payload, ground),
    index: { leaf, index, size, proof: [...path], entries: 2n, entryProof: entryPath(payload, 1) },
  };
}
