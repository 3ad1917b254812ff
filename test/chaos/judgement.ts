import { isError, toQuantity } from "ethers";
import * as z from "zod";

import { CALLED_CONTRACTS } from "../../relayer/assemble.ts";
import { encodeAdvance } from "../../relayer/duties/encode.ts";
import { errorName } from "../../relayer/l1/contractErrors.ts";
import { contractInterface } from "../../src/l1/contracts.ts";
import * as Header from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import type { World } from "../relayer/support/world.ts";
import type { Replica } from "./replica.ts";

/** The outcome of a run, as seen on L1. */
export interface Verdict {
  /** The checkpoints that must be on L1: every committee change, and the newest final block. */
  readonly checkpointsExpected: number;
  /** How many of the expected checkpoints are on L1. */
  readonly checkpointsPosted: number;
  /** The total number of checkpoints on L1. */
  readonly checkpoints: number;
  /** Mined posts whose calldata had already been mined. */
  readonly duplicateTransactions: number;
  readonly reverted: number;
  /** Mined transfers to the key itself, which cancel a nonce. */
  readonly cancelled: number;
  /** Nonces that the key has used, and how many of them the node's blocks still show. */
  readonly transactions: number;
  readonly transactionsRead: number;
  readonly lost: number;
  /** Nonces that replicas attributed to another wallet. */
  readonly noncesGivenUp: number;
  /** How often a replica exited on its own, for example because Redis was unavailable at startup. */
  readonly exits: number;
  /** How many of these exits had any other cause. */
  readonly crashes: number;
  /** The first checkpoint that is lost, and what L1 says to it now. If L1 refuses it, no relayer could have posted it. */
  readonly firstLost?: string;
}

const REASON_MAX = 500;
const INTERFACES = CALLED_CONTRACTS.map(contractInterface);

const transactionSchema = z.looseObject({
  from: z.string(),
  to: z.string().nullable(),
  input: z.string(),
  hash: z.string(),
  nonce: z.string(),
});
const blockSchema = z.looseObject({ transactions: z.array(transactionSchema) });
const receiptSchema = z.looseObject({ status: z.string(), gasUsed: z.string() });
const poolSchema = z.record(z.string(), z.record(z.string(), z.unknown()));

/** Counts the relayer's transactions in the node's mempool. */
export async function poolSize({ anvil, relayerAddress }: World): Promise<number> {
  const content = z.record(z.string(), poolSchema).parse(await anvil.rpc("txpool_content"));
  const accounts = Object.values(content).flatMap((section) => Object.entries(section));
  const ours = accounts.filter(([account]) => account.toLowerCase() === relayerAddress.toLowerCase());
  return ours.reduce((sum, [, entries]) => sum + Object.keys(entries).length, 0);
}

export async function judge(world: World, replicas: readonly Replica[], say: (text: string) => void): Promise<Verdict> {
  const posted = await world.posted();
  const expected = expectedHeights(world);
  const present = expected.filter((height) => posted.includes(height));
  const mined = await minedBy(world);
  const calls = mined.filter(({ input }) => input !== "0x");
  for (const call of mined.filter(({ succeeded }) => !succeeded)) say(`reverted: ${await explain(world, call)}`);
  const exits = replicas.flatMap((one) => one.exits());
  for (const { how, isCrash } of exits) say(`${isCrash ? "crashed" : "exited"}: ${how.slice(0, REASON_MAX)}`);
  const firstLost = world.chain.at(expected.find((height) => !posted.includes(height)) ?? 0n);
  // Ignore `rotate()`: its calldata is always the same, and a redundant call would revert.
  const posts = calls.filter(({ to }) => to?.toLowerCase() === world.deployment.book.lightClient);
  const unique = new Set(posts.map(({ input }) => input));
  return {
    checkpointsExpected: expected.length,
    checkpointsPosted: present.length,
    // Exclude genesis.
    checkpoints: posted.length - 1,
    duplicateTransactions: posts.length - unique.size,
    reverted: mined.filter(({ succeeded }) => !succeeded).length,
    cancelled: mined.length - calls.length,
    transactions: await world.nonce(),
    transactionsRead: mined.length,
    lost: expected.length - present.length,
    noncesGivenUp: replicas.reduce(
      (sum, one) => sum + one.count("nonce was used by another wallet: the key must not be shared"),
      0,
    ),
    exits: exits.length,
    crashes: exits.filter(({ isCrash }) => isCrash).length,
    ...(firstLost !== undefined && { firstLost: await explainLoss(world, firstLost) }),
  };
}

/** Finalizations that L1 must have. */
function expectedHeights({ chain }: World): readonly bigint[] {
  const changes = chain
    .finalized()
    .filter(({ header }) => Header.isHandover(header) && header.nextCommittee !== header.committee)
    .map(({ header }): bigint => header.height);
  return [...new Set([...changes, chain.height])];
}

interface MinedCall {
  readonly to: string | null;
  readonly input: string;
  readonly succeeded: boolean;
  readonly block: number;
  readonly nonce: string;
  readonly gasUsed: string;
}

/** Describes a call, its block, and the result of simulating it on the previous block. */
async function explain(world: World, call: MinedCall): Promise<string> {
  const { to, input, block, nonce, gasUsed } = call;
  const name = INTERFACES.map((contract) => contract.getFunction(input.slice(0, 10))?.name).find(Boolean);
  const again = await errorOf(world, to, input, toQuantity(block - 1));
  return `${name ?? "?"} in block ${String(block)}, nonce ${nonce}, gas ${gasUsed}; simulated on the previous block: ${again}`;
}

async function explainLoss(world: World, finalized: FinalizedHeader): Promise<string> {
  const { height, committee, nextCommittee } = finalized.header;
  const error = await errorOf(world, world.deployment.book.lightClient, encodeAdvance(finalized), "latest");
  return `height ${String(height)}, committee ${String(committee)}, next ${String(nextCommittee)}; L1's error: ${error}`;
}

/** Simulates a call, and returns the name of the contract's error. */
function errorOf({ anvil, relayerAddress: from }: World, to: string | null, data: string, at: string): Promise<string> {
  return anvil.rpc("eth_call", [{ from, to, data }, at]).then(
    () => "none",
    (error: unknown) => (isError(error, "CALL_EXCEPTION") ? errorName(INTERFACES, error.data ?? "0x") : String(error)),
  );
}

/** Returns all of the relayer's transactions on the current chain. */
async function minedBy({ anvil, relayerAddress, deployment }: World): Promise<readonly MinedCall[]> {
  const head = await anvil.provider.getBlockNumber();
  const mined: MinedCall[] = [];
  for (let number = deployment.book.deployedAtBlock; number <= head; number++) {
    const block = blockSchema.parse(await anvil.rpc("eth_getBlockByNumber", [toQuantity(number), true]));
    for (const { from, to, input, hash, nonce } of block.transactions) {
      if (from.toLowerCase() !== relayerAddress.toLowerCase()) continue;
      const { status, gasUsed } = receiptSchema.parse(await anvil.rpc("eth_getTransactionReceipt", [hash]));
      mined.push({ to, input, succeeded: status === "0x1", block: number, nonce, gasUsed });
    }
  }
  return mined;
}
