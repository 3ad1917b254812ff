import { AbiCoder, keccak256 } from "ethers";

import type { L1BlockDouble, RemoteLightClient } from "../../../types/ethers-contracts/index.js";
import { viewOf, type L1View } from "./l1View.ts";
import { create, type Release } from "./released.ts";
import { checkpointOf, install, STAKE_SETTINGS, type TestCommittee, U, type World } from "./world.ts";

/** A client on another chain. In tests, that chain shares L1's clock. */
export interface Remote {
  readonly client: RemoteLightClient;
  readonly l1Block: L1BlockDouble;
  /** The same network, with this client in place of L1's: for helpers that advance or freeze a client. */
  readonly world: World;
}

export async function deployRemote(
  world: World,
  settings: Partial<typeof STAKE_SETTINGS> = {},
  release: Release = "current",
): Promise<Remote> {
  const { ethers, stakeTable, lightClient, domain } = world;
  const l1Block = await ethers.deployContract("L1BlockDouble");
  const l1 = {
    l1Block: l1Block.target,
    chainId: domain.chainId,
    unbonding: U,
    stakeTable: stakeTable.target,
    lightClient: lightClient.target,
  };
  const address = await create(ethers, release, "RemoteLightClient", [l1, { ...STAKE_SETTINGS, ...settings }]);
  const client = await ethers.getContractAt("RemoteLightClient", address);
  const alike = await ethers.getContractAt("L1LightClient", client.target);
  return { client, l1Block, world: { ...world, lightClient: alike, places: new Map() } };
}

const COMMITTEES_AT = BigInt(keccak256(AbiCoder.defaultAbiCoder().encode(["uint256"], [0])));

/** Returns the stake table's storage slot for a committee. */
export function committeeSlot(id: bigint): bigint {
  return COMMITTEES_AT + id - 1n;
}

/** Returns a view of the newest L1 block. `changes` override storage slots of the L1 client. */
export async function viewL1(
  world: World,
  changes: ReadonlyMap<bigint, bigint> = new Map(),
  writtenIn?: bigint,
): Promise<L1View> {
  const { ethers, stakeTable, lightClient } = world;
  const count = await stakeTable.committeeCount();
  const committees = Array.from({ length: Number(count) }, (_, index) => committeeSlot(BigInt(index) + 1n));
  const read = async (address: string, slots: readonly bigint[]) => {
    const values = slots.map(async (slot) => [slot, BigInt(await ethers.provider.getStorage(address, slot))] as const);
    return new Map(await Promise.all(values));
  };
  const [table, client] = [await stakeTable.getAddress(), await lightClient.getAddress()];
  const storage = new Map([
    [table, await read(table, [0n, ...committees])],
    [client, new Map([...(await read(client, [0n, 1n, 2n])), ...changes])],
  ]);
  const block = await ethers.provider.getBlock("latest");
  return viewOf(storage, BigInt(block?.number ?? 0), BigInt(block?.timestamp ?? 0), writtenIn);
}

/** Lets the other chain see an L1 block, and notes it. */
export async function note({ client, l1Block }: Remote, view: L1View): Promise<L1View> {
  await l1Block.set(view.hash);
  await client.note();
  return view;
}

/** Arguments of `learn`. */
export async function lesson({ client }: Remote, view: L1View, id: bigint) {
  const stakeTable = await client.STAKE_TABLE();
  return [view.header, view.account(stakeTable), id, view.slot(stakeTable, committeeSlot(id))] as const;
}

export interface TestCheckpoint {
  readonly blockHash: string;
  readonly history: string;
  readonly height: bigint;
}

/** Arguments of `adopt`. */
export async function adoption({ client }: Remote, view: L1View, latest: TestCheckpoint) {
  const l1Client = await client.L1_LIGHT_CLIENT();
  const slots = [0n, 1n, 2n].map((slot) => view.slot(l1Client, slot)) as [string[], string[], string[]];
  return [view.header, view.account(l1Client), slots, latest] as const;
}

/** Proves a committee and installs its keys. */
export async function learnAndInstall(remote: Remote, view: L1View, committee: TestCommittee): Promise<void> {
  await remote.client.learn(...(await lesson(remote, view, committee.id)));
  await install(remote.world, committee);
}

/** Adopts L1's current state. `tip` is L1's latest checkpoint. */
export async function adopt(remote: Remote, world: World, tip: Parameters<typeof checkpointOf>[0]): Promise<void> {
  const view = await note(remote, await viewL1(world));
  await remote.client.adopt(...(await adoption(remote, view, checkpointOf(tip))));
}
