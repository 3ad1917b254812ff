import type { TransactionResponse } from "ethers";
import type { network } from "hardhat";

import { keyPair, type KeyPair, sign, signatureWords } from "../../test/contracts/support/bls.ts";
import { digestOf, word } from "../../test/contracts/support/header.ts";
import {
  namespaceProof,
  namespacesRoot,
  transactionProof,
  type TestNamespace,
} from "../../test/contracts/support/inclusion.ts";
import { latestProof, recordOf, VERSION_MARK } from "../../test/contracts/support/network.ts";
import {
  addValidators,
  deployWorld,
  EPOCH_LENGTH,
  finalize,
  headerNow,
  install,
  installation,
  possession,
  register,
  rotate,
  type TestCommittee,
  TOKENS,
  type World,
} from "../../test/contracts/support/world.ts";

export type Connection = Awaited<ReturnType<typeof network.create>>;

/** Gas per transaction, keyed by `<contract>.<function>/<shape>`. */
export type Measurements = Record<string, number>;

const SIZE = 100;
const CHANGED = 10;
/** A ring entry is written only every ten minutes, so most checkpoints do not pay for one. */
const RING_SECONDS = 600;

/** Returns the gas used by a successful transaction. */
export async function gasOf(sent: Promise<TransactionResponse>): Promise<number> {
  const receipt = await (await sent).wait();
  if (receipt?.status !== 1) throw new Error("the transaction failed");
  return Number(receipt.gasUsed);
}

/** Staking, committees, checkpoints and slashing, with a hundred validators. */
export async function measureStaking(connection: Connection): Promise<Measurements> {
  const world = await deployWorld(connection);
  const { stakeTable, lightClient } = world;
  const measured: Measurements = {};
  const shape = `validators=${String(SIZE)}`;

  const stakes = Array.from({ length: SIZE }, (_, index) => 200_000n + BigInt(index));
  await addValidators(world, stakes);

  const key = keyPair("registered");
  const network = `0x${"5a".repeat(120)}`;
  const registration = [key.packed, possession(world, key, world.operator.address), 500, network] as const;
  measured["StakeTable.register"] = await gasOf(stakeTable.getFunction("register")(...registration));

  const first = await rotate(world);
  measured[`L1LightClient.install/${shape}/first`] = await gasOf(
    lightClient.install(...installation(world, first).args),
  );
  first.members.forEach((member, number) =>
    world.places.set(member.hash, { file: installation(world, first).commitment, number }),
  );
  await advanceTo(world, first, 1n);
  for (const absent of [0, 10, 33]) {
    const header = await headerNow(world, { height: 2n + BigInt(absent) });
    const members = Array.from({ length: absent }, (_, index) => 3 * index);
    const advanced = lightClient.advance(header, finalize(world, first, header, members));
    measured[`L1LightClient.advance/${shape}/absent=${String(absent)}`] = await gasOf(advanced);
  }
  await connection.networkHelpers.time.increase(RING_SECONDS);
  const kept = await headerNow(world, { height: 40n });
  const advanced = lightClient.advance(kept, finalize(world, first, kept));
  measured[`L1LightClient.advance/${shape}/absent=0/ring`] = await gasOf(advanced);

  await connection.networkHelpers.time.increaseTo(await stakeTable.nextRotationAt());
  measured[`StakeTable.rotate/${shape}/changed=0`] = await gasOf(stakeTable.rotate());
  const second = await rotate(world);
  const unchanged = lightClient.install(...installation(world, second).args);
  measured[`L1LightClient.install/${shape}/changed=0`] = await gasOf(unchanged);
  for (const { id } of second.members.slice(0, CHANGED)) await changeKey(world, id);
  await connection.networkHelpers.time.increase(await stakeTable.KEY_DELAY());
  const third = await rotate(world);
  const changed = lightClient.install(...installation(world, third).args);
  measured[`L1LightClient.install/${shape}/changed=${String(CHANGED)}`] = await gasOf(changed);

  return {
    ...measured,
    ...(await measureStake(world)),
    ...(await measureSlashes(world, third)),
  };
}

async function advanceTo(world: World, committee: TestCommittee, height: bigint): Promise<void> {
  const header = await headerNow(world, { height });
  await world.lightClient.advance(header, finalize(world, committee, header));
}

async function changeKey(world: World, id: number): Promise<void> {
  const key = keyPair(`new key of ${String(id)}`);
  world.keys.set(key.hash, key);
  await world.stakeTable.setKey(id, key.packed, possession(world, key, world.operator.address));
}

async function measureStake(world: World): Promise<Measurements> {
  const { stakeTable } = world;
  const amount = 300_000n * TOKENS;
  const rich = await register(world, "rich");
  const measured: Measurements = {};
  measured["StakeTable.delegate/first"] = await gasOf(stakeTable.delegate(rich, amount, 0));
  measured["StakeTable.delegate"] = await gasOf(stakeTable.delegate(rich, amount, 0));
  measured["StakeTable.undelegate/first"] = await gasOf(stakeTable.undelegate(rich, TOKENS));
  measured["StakeTable.undelegate"] = await gasOf(stakeTable.undelegate(rich, TOKENS));
  measured["StakeTable.takeSeat/displacing"] = await gasOf(stakeTable.takeSeat(rich));
  const [seated = 0n] = await stakeTable.seats();
  await stakeTable.leaveSeat(seated);
  measured["StakeTable.takeSeat/free"] = await gasOf(stakeTable.takeSeat(seated));
  return measured;
}

/** The very first slash also initializes the storage slots that later ones share. */
async function measureSlashes(world: World, { members }: TestCommittee): Promise<Measurements> {
  const [one, other] = members;
  if (one === undefined || other === undefined) throw new Error("the committee has no members");
  return {
    "Slasher.slash/pair/first": await gasOf(world.slasher.slash(evidenceAgainst(world, one))),
    "Slasher.slash/pair": await gasOf(world.slasher.slash(evidenceAgainst(world, other))),
  };
}

/** Two votes for different blocks in one view. */
function evidenceAgainst(world: World, key: KeyPair) {
  const [first, second] = ["one block", "another block"].map((text) => {
    const vote = { epoch: 1n, viewNumber: 7n, block: word(text) };
    const statement = { kind: 0, epoch: vote.epoch, number: vote.viewNumber, blockHash: vote.block };
    return { statement, signature: sign([key], digestOf(world.domain, "Notarize", vote)) };
  });
  if (first === undefined || second === undefined) throw new Error("expected two votes");
  return {
    first: first.statement,
    second: second.statement,
    both: key.packed,
    onlyFirst: "0x",
    onlySecond: "0x",
    signature: signatureWords(first.signature.add(second.signature)),
  };
}

/** Measures a month's lease, and the payout to a hundred members. */
export async function measureLeases(connection: Connection): Promise<Measurements> {
  const world = await deployWorld(connection);
  const { ethers, networkHelpers: helpers } = connection;
  const price = 50n * 10n ** 18n * 10n ** 9n;
  const leases = await ethers.deployContract("Leases", [
    ...[world.stakeTable.target, world.lightClient.target, 3_200_000, price],
  ]);
  await addValidators(
    world,
    Array.from({ length: SIZE }, (_, index) => 200_000n + BigInt(index)),
  );
  const committee = await rotate(world);
  await install(world, committee);
  await world.token.approve(leases.target, 2n ** 256n - 1n);
  const today = BigInt(await helpers.time.latest()) / 86_400n;
  const order = [1n, word("submitter"), 10_000n, today + 1n, today + 30n, 2n ** 255n] as const;
  const measured: Measurements = { "Leases.lease/days=30": await gasOf(leases.lease(...order)) };
  // The client must stay live, or the day would be refunded instead of paid.
  for (const half of [1n, 2n, 3n, 4n]) {
    await helpers.time.increaseTo(today * 86_400n + half * 43_200n + 60n);
    await advanceTo(world, committee, half);
  }
  const paid = leases.pay(committee.createdAt, committee.encoded);
  measured[`Leases.pay/validators=${String(SIZE)}`] = await gasOf(paid);
  return { ...measured, ...(await measureAttendance(world, committee)) };
}

/** Every member has produced all its blocks, as on a healthy network. */
async function measureAttendance(world: World, committee: TestCommittee): Promise<Measurements> {
  const attendance = await world.ethers.getContractAt("Attendance", await world.slasher.ATTENDANCE());
  const post = async (height: bigint, entry: TestNamespace, nextCommittee = 0n) => {
    const header = await headerNow(world, { height, nextCommittee, namespaces: namespacesRoot([entry]) });
    await world.lightClient.advance(header, finalize(world, committee, header));
    return [latestProof(header), namespaceProof([entry], 0)] as const;
  };
  await attendance.begin(...(await post(5n, VERSION_MARK)));
  const next = await rotate(world);
  await install(world, next);
  const record = recordOf(committee.members.map(() => [2_000, 2_000]));
  const proofs = await post(EPOCH_LENGTH, record, next.id);
  const proven = attendance.prove(...proofs, transactionProof(record, 1), committee.createdAt, committee.encoded);
  return { [`Attendance.prove/validators=${String(SIZE)}`]: await gasOf(proven) };
}
