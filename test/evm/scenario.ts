import type { BaseContract } from "ethers";
import { network } from "hardhat";

import type { ConfirmationVerifier, Leases, Outages } from "../../types/ethers-contracts/index.js";
import { keyPair, type KeyPair, sign, signatureWords } from "../contracts/support/bls.ts";
import { digestOf, type TestHeader, word } from "../contracts/support/header.ts";
import { namespaceProof, namespacesRoot, transactionProof } from "../contracts/support/inclusion.ts";
import * as support from "../contracts/support/world.ts";
import { recordBlocks, type RecordedCall, type Recording, recordCall } from "./recording.ts";

/** The contracts' full life cycle, from deployment to a frozen client and a settled slash, on Hardhat's network. */

const { DAY, TOKENS } = support;
const NAMESPACE = 10n;
const ETHER = 10n ** 18n;
const STAKES = [400_000n, 390_000n, 380_000n, 370_000n, 360_000n, 350_000n];

interface Stage {
  readonly connection: Awaited<ReturnType<typeof network.create>>;
  readonly world: support.World;
  readonly verifier: ConfirmationVerifier;
  readonly outages: Outages;
  readonly leases: Leases;
}

async function raise(): Promise<Stage> {
  const connection = await network.create({ override: { initialDate: new Date("2026-01-01T00:00:00Z") } });
  const world = await support.deployWorld(connection);
  const { stakeTable, lightClient, token } = world;
  const { ethers } = connection;
  const verifier = await ethers.deployContract("ConfirmationVerifier", [lightClient.target]);
  const outages = await ethers.deployContract("Outages", [lightClient.target]);
  const terms = [stakeTable.target, lightClient.target, 3_200_000n, 50n * TOKENS * 10n ** 9n] as const;
  const leases = await ethers.deployContract("Leases", [...terms]);
  await token.approve(leases.target, 2n ** 256n - 1n);
  await support.addValidators(world, STAKES);
  return { connection, world, verifier, outages, leases };
}

async function advance({ world }: Stage, committee: support.TestCommittee, header: TestHeader, absent: number[] = []) {
  await world.lightClient.advance(header, support.finalize(world, committee, header, absent));
}

/** Reverted transactions use gas too. They need an explicit gas limit in order to be sent. */
async function refused(send: (overrides: { gasLimit: bigint }) => Promise<unknown>): Promise<void> {
  await send({ gasLimit: 2_000_000n }).then(
    () => Promise.reject(new Error("a transaction went through that should have been refused")),
    () => undefined,
  );
}

/** Covers absent signers, a new key, stake changes, a lease, and the handover to the resulting committee. */
async function govern(stage: Stage): Promise<support.TestCommittee> {
  const { world, leases } = stage;
  const { stakeTable, lightClient, operator, helpers } = world;
  const first = await support.rotate(world);
  await support.install(world, first);
  await advance(stage, first, await support.headerNow(world, { height: 1n }));
  await advance(stage, first, await support.headerNow(world, { height: 2n }), [0]);
  const next = await support.headerNow(world, { height: 3n });
  const forged = support.finalize(world, first, { ...next, payload: word("another payload") });
  await refused((overrides) => lightClient.advance(next, forged, overrides));
  const few = support.finalize(world, first, next, [0, 1, 2]);
  await refused((overrides) => lightClient.advance(next, few, overrides));

  const key = keyPair("new key");
  world.keys.set(key.hash, key);
  await stakeTable.setKey(1, key.packed, support.possession(world, key, operator.address));
  await stakeTable.delegate(2, 50_000n * TOKENS, 0);
  await stakeTable.undelegate(2, 20_000n * TOKENS);
  await stakeTable.reward([2, 3], [3n * TOKENS, 5n * TOKENS]);
  const today = BigInt(await helpers.time.latest()) / DAY;
  await leases.lease(NAMESPACE, word("submitter"), 10_001n, today + 1n, today + 3n, 2n ** 255n);
  // The client stays live, so that the lease is paid for, until the new key is due.
  for (const height of [3n, 4n, 5n]) {
    await helpers.time.increase((2n * DAY) / 3n);
    await advance(stage, first, await support.headerNow(world, { height }));
  }

  const second = await support.rotate(world);
  await support.install(world, second);
  const handover = { height: support.EPOCH_LENGTH, nextCommittee: second.id };
  await advance(stage, first, await support.headerNow(world, handover));
  await leases.pay(second.createdAt, second.encoded);
  return second;
}

/** Sends every kind of proof as a transaction, because the final freeze leaves nothing to prove against. */
async function confirm(stage: Stage, committee: support.TestCommittee): Promise<void> {
  const { verifier, world } = stage;
  const payload = [
    { namespace: 1n, envelopes: ["0x00ff"] },
    { namespace: NAMESPACE, envelopes: ["0x0099", "0x00aa", "0x00bb"] },
  ] as const;
  const fields = { height: 101n, committee: committee.id, namespaces: namespacesRoot(payload) };
  const header = await support.headerNow(world, fields);
  await advance(stage, committee, header, [5]);
  const block = { header, checkpoint: support.checkpointOf(header), position: support.LATEST, history: [] };
  const namespace = namespaceProof(payload, 1);
  const transaction = transactionProof(payload[1], 1);

  const to = await verifier.getAddress();
  const prove = (name: string, given: readonly unknown[], overrides = {}): Promise<unknown> => {
    const data = verifier.interface.encodeFunctionData(name as "verifyBlock", given as never);
    return world.operator.sendTransaction({ to, data, ...overrides });
  };
  await prove("verifyBlock", [block]);
  await prove("verifyNamespace", [block, namespace]);
  await prove("verifyTransaction", [block, namespace, transaction]);
  await prove("verifyAllTransactions", [block, namespace, payload[1].envelopes]);
  const changed = { ...namespace, entry: { ...namespace.entry, txCount: 4n } };
  await refused((overrides) => prove("verifyNamespace", [block, changed], overrides));
  const elsewhere = { ...transaction, index: 2n };
  await refused((overrides) => prove("verifyTransaction", [block, namespace, elsewhere], overrides));
}

/** Two votes for different blocks in one view. */
function evidenceAgainst(world: support.World, key: KeyPair, signer = key) {
  const [first, second] = ["one block", "another block"].map((text) => {
    const vote = { epoch: 2n, viewNumber: 7n, block: word(text) };
    const statement = { kind: 0, epoch: vote.epoch, number: vote.viewNumber, blockHash: vote.block };
    return { statement, signature: sign([signer], digestOf(world.domain, "Notarize", vote)) };
  });
  if (first === undefined || second === undefined) throw new Error("there are two votes");
  const signature = signatureWords(first.signature.add(second.signature));
  const lists = { both: key.packed, onlyFirst: "0x", onlySecond: "0x" };
  return { first: first.statement, second: second.statement, ...lists, signature };
}

/** Slashes a validator, freezes the client on a fork, records an outage, settles, and pays a ticket out. */
async function punish(stage: Stage, committee: support.TestCommittee): Promise<void> {
  const { world, outages } = stage;
  const { slasher, stakeTable, lightClient, helpers } = world;
  const [, second, third] = committee.members;
  if (second === undefined || third === undefined) throw new Error("the committee has too few members");
  await refused((overrides) => slasher.slash(evidenceAgainst(world, second, third), overrides));
  await slasher.slash(evidenceAgainst(world, second));
  await refused((overrides) => slasher.slash(evidenceAgainst(world, second), overrides));

  const last = await support.headerNow(world, { height: 102n, committee: committee.id });
  await advance(stage, committee, last);
  const fork = [last, { ...last, payload: word("fork") }].map((header) => {
    return { header, certificate: support.finalize(world, committee, header) };
  });
  const [one, other] = fork;
  if (one === undefined || other === undefined) throw new Error("a fork has two blocks");
  await lightClient.freeze(one, other, word("none"), []);
  await helpers.time.increase(support.U + 1n);
  await outages.record(support.checkpointOf(last), last);
  await stakeTable.settle(second.id);
  await stakeTable.withdraw(1n);
}

export async function recordScenario(): Promise<Recording> {
  const stage = await raise();
  const { world, outages, leases, connection } = stage;
  const committee = await govern(stage);
  await confirm(stage, committee);
  await punish(stage, committee);

  const ask = async (to: BaseContract, name: string, ...given: unknown[]): Promise<RecordedCall> =>
    recordCall(connection.provider, name, await to.getAddress(), to.interface.encodeFunctionData(name, given));
  const calls = [
    await ask(world.lightClient, "state"),
    await ask(world.lightClient, "lastHash"),
    await ask(world.stakeTable, "validator", 2),
    await ask(world.stakeTable, "seats"),
    await ask(outages, "l1NumberAfter", word("another block")),
    await ask(leases, "paidUpTo"),
    await ask(leases, "quote", 1n, 0n, 0n),
  ];
  const signers = await connection.ethers.getSigners();
  const recording = {
    blocks: await recordBlocks(connection.provider),
    calls,
    balances: new Map(signers.map(({ address }) => [address, 10_000n * ETHER])),
  };
  await connection.close();
  return recording;
}
