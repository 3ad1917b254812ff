import { concat, dataSlice, Interface, keccak256 } from "ethers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { toJson } from "../../../src/base/codec/json.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { ringReader } from "../../../src/l1/lightClient/ring.ts";
import { createApi, type Api } from "../../../src/node/gateway/http/server.ts";
import * as Calldata from "../../../src/protocol/api/calldata.ts";
import type * as Committee from "../../../src/protocol/Committee.ts";
import * as Header from "../../../src/protocol/Header.ts";
import {
  CommitteeId,
  confirmationErrorsAbi,
  confirmationRevertOf,
  confirmedTransaction,
  createClient,
  Height,
  l1Committees,
  lightClientCheckpoints,
  NamespaceId,
  remoteArguments,
  type CheckpointSource,
  type Client,
  type CommitteeSource,
  type Confirmation,
  type LastingProof,
} from "../../../src/sdk/index.ts";
import type { AskCommittee } from "../../../src/sdk/trust/committees.ts";
import { deployRemote, note, viewL1 } from "../../contracts/support/remote.ts";
import { memoryNode, type MemoryNode } from "../../node/gateway/http/memoryNode.ts";
import { certificateOnL1, deployContracts, revertOf, type Contracts } from "../../protocol/lightclient/contracts.ts";
import { bls, Chain, config, EPOCH_LENGTH } from "../../support/chain.ts";

/** Tests that the real contracts accept the proofs that the SDK builds from a node's HTTP interface. */

const NAMESPACE = NamespaceId(4242n);
const OTHER = NamespaceId(5353n);

let contracts: Contracts;
let node: MemoryNode;
let api: Api;
let endpoint: string;
let client: Client;
let committees: CommitteeSource;
let checkpoints: CheckpointSource;

beforeAll(async () => {
  contracts = await deployContracts([
    [40, 30, 20, 10],
    [65_535, 3, 40_000, 40_000, 1],
  ]);
  const { provider } = contracts.ethers;
  const stakeTable = await contracts.world.stakeTable.getAddress();
  const lightClient = await contracts.lightClient.getAddress();
  node = memoryNode(new Chain(contracts.committees, contracts.domain));
  api = await createApi({ queries: node.queries, config, clock: systemClock, logger: silentLogger });
  committees = l1Committees({ provider, stakeTable, lightClient, blockTag: "latest" });
  checkpoints = lightClientCheckpoints({ provider, lightClient, deployedAtBlock: 0, logRangeBlocks: 60 });
  endpoint = await api.listen({ host: "127.0.0.1", port: 0 });
  client = await createClient({
    endpoints: [endpoint],
    network: {
      genesisHash: Header.hash(node.chain.at(0).header),
      l1ChainId: contracts.domain.chainId,
      stakeTable: contracts.domain.stakeTable,
      epochLength: BigInt(EPOCH_LENGTH),
    },
    committees,
    clock: { ...systemClock, wallMs: () => Date.now() + 86_400_000 },
    bls,
    limits: { pollMs: 20 },
  });
});
afterAll(() => api.close());

/** Returns a promise's rejection reason. Hardhat's chai plugins override vitest's `rejects`. */
async function rejection(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error("expected a rejection");
}

/** Posts the finalization of a height to L1, some seconds after the last block. */
async function post(height: number, laterSeconds = 12n): Promise<void> {
  const finalized = node.chain.finalizations.get(BigInt(height));
  if (finalized === undefined) throw new Error(`height ${String(height)} has no finalization`);
  await contracts.setNext((await contracts.now()) + laterSeconds);
  const { header } = finalized;
  expect(await revertOf(contracts.lightClient.advance(header, certificateOnL1(finalized)))).toBeUndefined();
}

describe("committees from L1", () => {
  /** An endpoint that has these committees. */
  const asking =
    (claimed: readonly Committee.Committee[]): AskCommittee =>
    (id, isGenuine) => {
      const found = claimed.find((committee) => committee.id === id);
      return found !== undefined && isGenuine(found) ? Promise.resolve(found) : Promise.reject(new Error("false"));
    };
  const shape = ({ key, weight, validator }: Committee.Member) => ({ key, weight, validator });

  it("SDK-2: match the commitment on L1, and use the light client's trust period", async () => {
    const honest = asking(contracts.committees.map(({ committee }) => committee));
    for (const { committee } of contracts.committees) {
      const read = await committees.committee(committee.id, honest);
      expect(read?.trustedUntil).toBe(committee.createdAt + contracts.parameters.trustPeriod);
      expect(read?.committee).toMatchObject({ id: committee.id, createdAt: committee.createdAt });
      expect(read?.committee.members.map(shape)).toEqual(committee.members.map(shape));
    }
    expect(await committees.committee(CommitteeId(9n), honest)).toBeUndefined();
  });

  it("SDK-2: are rejected if a key, weight, member, order or time differs", async () => {
    const { committee } = expectPresent(contracts.committees[0], "a committee");
    const { members, createdAt } = committee;
    const [first, ...others] = members;
    if (first === undefined) throw new Error("expected a non-empty committee");
    const lies: readonly Partial<Committee.Committee>[] = [
      { members: [{ ...first, key: contracts.committees[1]?.committee.members[0]?.key ?? first.key }, ...others] },
      { members: [{ ...first, weight: first.weight - 1n }, ...others] },
      { members: others },
      { members: [...others, first] },
      { createdAt: createdAt + 1n },
      { id: CommitteeId(2n) },
    ];
    for (const lie of lies) {
      const refused = await rejection(committees.committee(committee.id, asking([{ ...committee, ...lie }])));
      expect(refused).toMatchObject({ message: "false" });
    }
  });

  it("SDK-10: the light client provides the active committee", async () => {
    expect(await committees.activeCommittee()).toEqual({ epoch: 1n, committee: 1n, epochShift: 1n });
  });
});

describe("proofs on L1", () => {
  it("SDK-7: a transaction, a whole namespace and an absence pass ConfirmationVerifier, at every checkpoint", async () => {
    const first = await client.enqueue(NAMESPACE, Uint8Array.of(1, 2, 3));
    await client.enqueue(NAMESPACE, Uint8Array.of(4));
    await client.enqueue(OTHER, Uint8Array.of(9));
    await node.finalize();
    const confirmation = await client.waitForFinality(NAMESPACE, first.hash);
    expect(await rejection(client.proveTransaction(confirmation, checkpoints))).toMatchObject({
      name: "NotCheckpointedError",
    });

    await post(1);
    const atOnce = await client.proveTransaction(confirmation, checkpoints);
    expect(atOnce.block.history).toEqual([]);
    await contracts.verifier.verifyTransaction(atOnce.block, atOnce.namespace, atOnce.transaction);

    for (let i = 0; i < 13; i++) await node.finalize();
    await post(10, 700n);
    await post(13, 5n);
    for (const id of [NAMESPACE, OTHER, NamespaceId(1n), NamespaceId(5000n), NamespaceId(9999n)]) {
      const { value: content } = await client.follow(id, { from: Height(1n) }).next();
      if (content === undefined) throw new Error("expected block 1 to be final");
      const whole = await client.proveNamespace(content, checkpoints);
      if (whole.kind === "absent") await contracts.verifier.verifyAbsence(whole.block, whole.absence);
      else await contracts.verifier.verifyAllTransactions(whole.block, whole.namespace, [...whole.transactions]);
    }
  });

  it("uses the oldest ring entry at or above the block, and the latest checkpoint if the ring has none", async () => {
    const stored = await checkpoints.checkpoints(Height(1n));
    expect(stored.filter(({ position }) => position === 64n).map(({ height }) => height)).toEqual([13n]);
    expect(
      stored
        .filter(({ position }) => position !== 64n)
        .map(({ height }) => height)
        .sort(),
    ).toEqual([10n, 1n].sort());
    const heightFor = async (height: number): Promise<bigint> => {
      const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(7, height));
      await node.finalize();
      return (await client.proveTransaction(await client.waitForFinality(NAMESPACE, hash), checkpoints)).block
        .checkpoint.height;
    };
    expect(await rejection(heightFor(1))).toMatchObject({ name: "NotCheckpointedError", newest: 13n });
    await post(Number(node.chain.tip.header.height), 1n);
    const { value: content } = await client.follow(NAMESPACE, { from: Height(12n) }).next();
    if (content === undefined) throw new Error("expected block 12 to be final");
    const { block } = await client.proveNamespace(content, checkpoints);
    expect(block.checkpoint.height).toBe(node.chain.tip.header.height);
    expect(block.position).toBe(64n);
  });

  it("a new checkpoint invalidates a proof against the latest one, but not a proof against the ring", async () => {
    const { value: content } = await client.follow(NAMESPACE, { from: Height(12n) }).next();
    const { value: early } = await client.follow(NAMESPACE, { from: Height(5n) }).next();
    if (content === undefined || early === undefined) throw new Error("expected both blocks to be final");
    const latest = await client.proveNamespace(content, checkpoints);
    const ring = await client.proveNamespace(early, checkpoints);
    await node.finalize();
    await post(Number(node.chain.tip.header.height), 1n);
    await contracts.verifier.verifyBlock(ring.block);
    const refused = await rejection(contracts.verifier.verifyBlock(latest.block));
    expect(String(refused)).toMatch(/Confirmation\w*Checkpoint/);
    const again = await client.proveNamespace(content, checkpoints);
    await contracts.verifier.verifyBlock(again.block);
  });

  it("proves a block against the latest checkpoint in the state if the L1 node has dropped all events", async () => {
    const request = ({ method, params }: { readonly method: string; readonly params?: unknown }): Promise<unknown> =>
      method === "eth_getLogs" ? Promise.resolve([]) : contracts.ethers.provider.send(method, params as unknown[]);
    const lightClient = await contracts.lightClient.getAddress();
    const source = lightClientCheckpoints({ provider: { request }, lightClient, deployedAtBlock: 0 });
    const { height } = node.chain.tip.header;
    await node.finalize();
    const prove = async (from: bigint) => {
      const { value: content } = await client.follow(NAMESPACE, { from: Height(from) }).next();
      return (await client.proveNamespace(expectPresent(content ?? undefined, "a final block"), source)).block;
    };
    for (const from of [5n, height]) {
      const block = await prove(from);
      expect(block).toMatchObject({ position: 64n, checkpoint: { height } });
      await contracts.verifier.verifyBlock(block);
    }
    expect(await rejection(prove(height + 1n))).toMatchObject({ name: "NotCheckpointedError", newest: height });
  });
});

describe("light clients on other chains", () => {
  it("accept the arguments that the SDK builds from L1 and a node", async () => {
    const { world, lightClient, domain } = contracts;
    const settings = { genesisHash: Header.hash(node.chain.at(0).header), epochLength: BigInt(EPOCH_LENGTH) };
    const remote = await deployRemote(world, settings);
    const view = await note(remote, await viewL1(world));
    const l1 = {
      request: ({ method, params }: { readonly method: string; readonly params?: unknown }) =>
        Promise.resolve(view.answer(method, params as unknown[])),
    };
    const addresses = { stakeTable: domain.stakeTable, lightClient: await lightClient.getAddress() };
    const make = remoteArguments({ client, committees, l1, ...addresses });
    const [l1Hash, state] = [toHash(view.hash), await lightClient.state()];
    const installed = CommitteeId(state.committee);
    await remote.client.learn(...(await make.learn(installed, l1Hash)));
    await remote.client.install(...(await make.install(installed)));
    await remote.client.adopt(...(await make.adopt(l1Hash)));
    expect((await remote.client.state()).height).toBe(state.height);
    await node.finalize();
    await remote.client.advance(...(await make.advance()));
    expect((await remote.client.state()).height).toBe(node.chain.tip.header.height);
    expect(await rejection(make.install(CommitteeId(9n)))).toMatchObject({ name: "RemoteArgumentsError" });
  });
});

describe("a lasting proof", () => {
  const DATA = Uint8Array.of(8, 8);
  let confirmation: Confirmation;
  let route: string;
  let proof: LastingProof;
  const postNext = async (laterSeconds: bigint): Promise<void> => {
    await post(Number((await node.finalize()).header.height), laterSeconds);
  };
  const deployInbox = () => contracts.ethers.deployContract("Inbox", [contracts.lightClient.target, NAMESPACE]);

  beforeAll(async () => {
    await postNext(700n);
    const { hash } = await client.enqueue(NAMESPACE, DATA);
    await client.enqueue(NAMESPACE, Uint8Array.of(9));
    await client.enqueue(OTHER, Uint8Array.of(9));
    await postNext(1n);
    confirmation = await client.waitForFinality(NAMESPACE, hash);
    route = `${endpoint}/v1/namespaces/${String(NAMESPACE)}/transactions/${hash}/calldata`;
  });

  it("is not available while only the latest checkpoint covers the block", async () => {
    const control = new AbortController();
    const onWait = (soonestMs: number | undefined): void => control.abort(soonestMs);
    const waiting = client.waitForProof(confirmation, checkpoints, { signal: control.signal, onWait });
    expect(await rejection(waiting)).toBe(599_000);
  });

  it("is not needed to name the error of a stale proof, in a transaction to a user's contract", async () => {
    const { block } = await client.proveTransaction(confirmation, checkpoints);
    await postNext(700n);
    const caller = await contracts.ethers.deployContract("VerifierCaller");
    const inbox = await deployInbox();
    for (const [contract, send] of [
      [caller, () => caller.accept(contracts.verifier.target, block)],
      [inbox, () => inbox.accept(confirmedTransaction(confirmation, block))],
    ] as const) {
      const name = "ConfirmationUnknownCheckpoint";
      expect(confirmationRevertOf(await rejection(send()))).toMatchObject({
        name,
        args: { position: 64n },
        isStale: true,
      });
      expect(contract.interface.getError(name)?.name).toBe(name);
    }
  });

  it("has errors whose ABI is the same in the SDK and in Solidity, and covers the verifier and the library", async () => {
    const errorsOf = ({ fragments }: Pick<Interface, "fragments">): string[] =>
      fragments.filter(({ type }) => type === "error").map((each) => each.format("full"));
    const ours = errorsOf(new Interface(confirmationErrorsAbi));
    const caller = await contracts.ethers.getContractFactory("VerifierCaller");
    const inbox = await contracts.ethers.getContractFactory("Inbox");
    expect(errorsOf(caller.interface).sort()).toEqual(ours);
    const used = [...errorsOf(contracts.verifier.interface), ...errorsOf(inbox.interface)];
    expect(used.filter((each) => !ours.includes(each))).toEqual([]);
  });

  it("is encoded as ethers encodes it, by the route too, and the contracts take those bytes", async () => {
    proof = await client.waitForProof(confirmation, checkpoints);
    const { block, namespace, transaction, confirmed } = proof;
    const encoded = Calldata.byCheckpoint(confirmation, block, { verifier: undefined, validUntil: undefined });
    const query = `checkpoint=${String(block.checkpoint.height)}&position=${String(block.position)}`;
    expect(await (await fetch(`${route}?${query}`)).json()).toEqual(JSON.parse(toJson(encoded)));

    const { verifier, ethers } = contracts;
    expect(encoded.calldata).toBe(
      verifier.interface.encodeFunctionData("verifyTransaction", [block, namespace, transaction]),
    );
    expect(await ethers.provider.call({ to: verifier.target, data: encoded.calldata ?? "" })).toBe("0x");

    const inbox = await deployInbox();
    const data = concat([inbox.interface.getFunction("accept").selector, encoded.proof]);
    expect(data).toBe(inbox.interface.encodeFunctionData("accept", [confirmed]));
    await contracts.world.operator.sendTransaction({ to: inbox.target, data });
    expect(await inbox.isConfirmed(keccak256(DATA))).toBe(true);

    const fresh = dataSlice(inbox.interface.encodeFunctionData("accept", [confirmedTransaction(confirmation)]), 4);
    expect(await (await fetch(`${route}?kind=certificate`)).json()).toMatchObject({
      kind: "certificate",
      proof: fresh,
    });
  });

  it("uses the ring that a gateway reads", async () => {
    const { kept } = await ringReader(contracts.ethers.provider, await contracts.lightClient.getAddress(), 0)();
    const stored = (await checkpoints.checkpoints(Height(0n))).filter(({ position }) => position !== 64n);
    expect(kept).toEqual(stored.map(({ height, position }) => ({ height, position })));
    expect(kept[0]?.position).toBe(proof.block.position);
  });

  it("is refused by the route, with the reason, if the node cannot read L1 or the query is wrong", async () => {
    const problems = [
      ["", "l1-unavailable"],
      ["checkpoint=1&position=0", "malformed-request"],
      ["checkpoint=999&position=0", "unknown-block"],
      ["checkpoint=999&position=65", "malformed-request"],
      ["position=3", "malformed-request"],
    ] as const;
    for (const [query, code] of problems) {
      expect(await (await fetch(`${route}?${query}`)).json(), query).toMatchObject({ code });
    }
  });

  it("outlasts other checkpoints, and is replaced no sooner than it says", async () => {
    const until = BigInt((proof.validUntilMs ?? 0) / 1_000);
    const { ringInterval } = contracts.parameters;
    expect(Number((until - (await contracts.now())) / ringInterval)).toBeGreaterThanOrEqual(62);
    await postNext(until - ringInterval - (await contracts.now()));
    await contracts.verifier.verifyBlock(proof.block);
    await postNext(ringInterval);
    expect(confirmationRevertOf(await rejection(contracts.verifier.verifyBlock(proof.block)))?.isStale).toBe(true);
  });
});
