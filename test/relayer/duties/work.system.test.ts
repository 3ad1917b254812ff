import { getBytes } from "ethers";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";

import { createPorts } from "../../../relayer/assemble.ts";
import { readRelayerConfig } from "../../../relayer/config.ts";
import { createRemoteDuties } from "../../../relayer/duties/all.ts";
import { LeaseContracts } from "../../../relayer/duties/leaseContracts.ts";
import { LOOK_SECONDS_MAX, WATCHED_SECONDS } from "../../../relayer/duties/stall.ts";
import { askForProofs } from "../../../relayer/l1/askForProofs.ts";
import { createL1Reader } from "../../../relayer/l1/reader.ts";
import { createRemoteReader } from "../../../relayer/l1/remoteReader.ts";
import type { Nodes } from "../../../relayer/nodes/nodes.ts";
import { Rounds } from "../../../relayer/round.ts";
import { createSources } from "../../../relayer/sources.ts";
import { toHex } from "../../../src/base/codec/hex.ts";
import { signatureFromL1 } from "../../../src/base/crypto/bls.ts";
import { toHash } from "../../../src/base/crypto/hash.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { ringReader } from "../../../src/l1/lightClient/ring.ts";
import type { Header } from "../../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../../src/protocol/lightclient/finalizedHeader.ts";
import { NamespaceId } from "../../../src/protocol/scalars.ts";
import { historyProof, nextCommittee } from "../../contracts/support/branch.ts";
import type { TestHeader } from "../../contracts/support/header.ts";
import { namespaceProof, namespacesRoot, type TestNamespace } from "../../contracts/support/inclusion.ts";
import { CAPACITY, Network, PRICE, recordOf, VERSION_MARK, type Totals } from "../../contracts/support/network.ts";
import { create } from "../../contracts/support/released.ts";
import { deployRemote, type Remote } from "../../contracts/support/remote.ts";
import { DAY, finalize, rotate } from "../../contracts/support/world.ts";
import { serveEvm, type ServedEvm } from "../../l1/servedEvm.ts";

const HOUR = 3_600n;
const WORKED: Totals = [10, 10];
const ONE_SILENT = [WORKED, WORKED, WORKED, WORKED, [10, 0] as const];

/** The relayer's duties against the real contracts. The test plays the nodes, and sends what the duties draft. */
function relayerOf(network: Network, l1: ServedEvm) {
  const blocks = new Map<bigint, FinalizedHeader & { readonly content: TestNamespace | undefined }>();
  const outside = { areNodesDown: false, prunedUpTo: 0n };
  const changes = () => [...blocks.values()].filter(({ header }) => header.nextCommittee > header.committee);
  const nodes: Nodes = {
    newest: () => Promise.resolve(outside.areNodesDown ? [] : [...blocks.values()].slice(-1)),
    changes: (committee) => Promise.resolve(changes().filter(({ header }) => header.committee === committee)),
    nextChanges: ({ committee, height }, epoch) =>
      Promise.resolve(
        changes().filter(
          ({ header }) => header.committee > committee && header.height > height && header.epoch >= epoch,
        ),
      ),
    finalizedAt: (height) => Promise.resolve([...blocks.values()].filter(({ header }) => header.height === height)),
    inHistory: (height, head) => {
      const header = blocks.get(height)?.header;
      return Promise.resolve(
        header && { header, path: historyProof(network.tip.branch, height, head.height).map(toHash) },
      );
    },
    namespaceIn: (header, namespace) => {
      const content = blocks.get(header.height)?.content;
      if (content?.namespace !== namespace || header.height <= outside.prunedUpTo) return Promise.resolve(undefined);
      const { entry, index, size } = namespaceProof([content], 0);
      const row = { ...entry, namespace: NamespaceId(entry.namespace), txRoot: toHash(entry.txRoot) };
      const envelopes = content.envelopes.map((each) => getBytes(each));
      return Promise.resolve({ header, envelopes, proof: { kind: "present", entry: row, index, size, path: [] } });
    },
    cluster: () => Promise.resolve(undefined),
    resumes: () => Promise.resolve([]),
    evidence: () => Promise.resolve([]),
  };
  const { operator } = network.world;
  const env = {
    CREMA_ADDRESS_BOOK: l1.at("addresses.json"),
    CREMA_L1_URLS: l1.url,
    CREMA_NODE_URLS: l1.url,
    CREMA_RELAYER_KEY_FILE: l1.at("operator.key"),
    CREMA_DATA_DIR: l1.at("relayer"),
    CREMA_RECORD_OUTAGES: "false",
  };
  const config = readRelayerConfig({ flags: {}, env });
  const signer = { address: operator.address, sign: () => Promise.reject(new Error("the test sends")) };
  const ports = { ...createPorts(config, signer, systemClock, silentLogger), nodes, posted: [] };
  onTestFinished(() => ports.close());
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (message: string, fields?: object) => void warnings.push([message, fields]) };
  const sources = createSources(ports, config, undefined, logger);
  const duties = ports.createDuties(sources).map(({ name, draft }) => ({ name, draft }));

  return {
    outside,
    warnings,
    /** Runs rounds for a client on another chain until it needs nothing more, and returns the kinds of the calls. */
    serve: async ({ client, l1Block }: Remote): Promise<readonly string[]> => {
      const book = { ...l1.book, lightClient: toHex(getBytes(await client.getAddress())) };
      const remote = createRemoteReader({ ...book, l1Block: book.token }, l1.client, ports.stake);
      const onL1 = createL1Reader(l1.book, l1.client.provider, ports.stake);
      const there = { ...sources, reader: remote, contracts: book };
      const follow = createRemoteDuties(there, {
        remote,
        ask: askForProofs(l1.client),
        lightClient: l1.book.lightClient,
        liftFrozenAt: 0n,
        standing: async () => ({ ...(await onL1.standing()), ...(await onL1.head()) }),
        numberOf: async (block) => (await l1.client.blockByHash(block))?.number,
      }).filter(({ name }) => name === "follow L1" || name === "post");
      const sent: string[] = [];
      for (let [round, before] = [0, -1]; round < 10 && sent.length > before; round++) {
        before = sent.length;
        await l1Block.set((await l1.client.latestBlock()).hash);
        await new Rounds(there, follow).run(async ({ label, to, data }) => {
          await operator.sendTransaction({ to, data });
          sent.push(label.replace(/-.*/, ""));
        });
      }
      return sent;
    },
    /** Runs one round of these duties, or of all, and returns the labels of the calls. */
    run: async (...names: string[]): Promise<readonly string[]> => {
      const sent: string[] = [];
      const chosen = duties.filter(({ name }) => names.length === 0 || names.includes(name));
      await new Rounds(sources, chosen).run(async ({ label, to, data }) => {
        await operator.sendTransaction({ to, data });
        sent.push(label);
      });
      return sent;
    },
    /** Makes a block final, without posting it. */
    finalize: async (fields: Partial<TestHeader> = {}, content?: TestNamespace): Promise<void> => {
      network.tip = await network.build({ ...fields, ...(content && { namespaces: namespacesRoot([content]) }) });
      const signed = finalize(network.world, network.committee, network.tip.header);
      const header = { ...network.tip.header, proposer: 0 } as unknown as Header;
      const [absent, signature] = [getBytes(signed.absent), signatureFromL1(signed.signature)];
      const vote = { kind: "finalize", epoch: header.epoch, view: header.viewNumber, block: header.parent } as const;
      blocks.set(header.height, { header, certificate: { vote, absent, signature }, content });
    },
  };
}

let reset: () => Promise<Network>;
let network: Network;
let l1: ServedEvm;
let relayer: ReturnType<typeof relayerOf>;

beforeAll(async () => {
  reset = await Network.shared(Array<bigint>(5).fill(2_500_000n));
  l1 = await serveEvm(await reset());
});
beforeEach(async () => {
  network = await reset();
  relayer = relayerOf(network, l1);
});
afterAll(() => l1.close());

const pass = (seconds: bigint) => network.world.helpers.time.increase(seconds);

async function post(fields: Partial<TestHeader> = {}, content?: TestNamespace): Promise<void> {
  await pass(HOUR);
  await relayer.finalize(fields, content);
  expect(await relayer.run("post")).toHaveLength(1);
}

async function begin(): Promise<void> {
  await post({ height: 101n }, VERSION_MARK);
  expect(await relayer.run("totals")).toEqual(["totals-begin-101"]);
}

async function endCommittee(totals: readonly Totals[]): Promise<void> {
  await pass(DAY / 2n);
  await post();
  const next = await nextCommittee(network.world);
  await post({ height: network.nextHandover, nextCommittee: next.id }, recordOf(totals));
  network.committee = next;
}

describe("attendance", () => {
  it("HOUSE-14: nothing is proven under version 1, even if a user imitates a record", async () => {
    await post({ height: 101n });
    await endCommittee(ONE_SILENT);
    expect([await relayer.run("totals", "unseat"), relayer.warnings]).toEqual([[], []]);
  });

  it("HOUSE-14, HOUSE-15: totals are proven oldest first, and a seat is freed after a week of silence", async () => {
    await begin();
    await endCommittee(ONE_SILENT);
    await endCommittee(ONE_SILENT);
    expect([await relayer.run("totals"), await relayer.run("totals"), await relayer.run("totals")]).toEqual([
      ["totals-1"],
      ["totals-2"],
      [],
    ]);
    const sent: string[] = [];
    while (!sent.some((label) => label.startsWith("unseat")) && sent.length < 10) {
      await endCommittee(ONE_SILENT);
      sent.push(...(await relayer.run("totals", "unseat")));
    }
    expect(sent.slice(-2)).toEqual([expect.stringMatching(/^totals-(9|10)$/), expect.stringMatching(/^unseat-5-/)]);
    expect((await network.world.stakeTable.validator(5)).seat).toBe(0n);
    expect([await relayer.run("unseat"), relayer.warnings]).toEqual([[], []]);
  });

  it("HOUSE-14: totals that no node has are waited for, and skipped after a day", async () => {
    await begin();
    await endCommittee(ONE_SILENT);
    relayer.outside.prunedUpTo = network.tip.header.height;
    expect(await relayer.run("totals")).toEqual([]);
    await endCommittee(ONE_SILENT);
    await pass(HOUR);
    expect(await relayer.run("totals")).toEqual(["totals-2"]);
  });

  it("HOUSE-7: pay waits for the day's totals without a failure", async () => {
    await begin();
    await network.lease(1n, 1n);
    await endCommittee(ONE_SILENT);
    await relayer.run("totals", "pay");
    await pass(DAY / 2n);
    await post();
    expect(await relayer.run("pay")).toEqual([]);
    await endCommittee(ONE_SILENT);
    expect(await relayer.run("totals", "pay")).toEqual(["totals-2", expect.stringMatching(/^pay-/)]);
    const assets = async (id: number) => (await network.world.stakeTable.validator(id)).assets;
    expect(await assets(1)).toBeGreaterThan(await assets(5));
    expect(relayer.warnings).toEqual([]);
  });
});

describe("HOUSE-16: when a handover is overdue", () => {
  /** Watches for a little longer than is needed. */
  async function watch(each: () => Promise<unknown> = () => Promise.resolve()): Promise<readonly string[]> {
    const sent: string[] = [];
    for (let watched = 0n; watched < WATCHED_SECONDS + 3n * LOOK_SECONDS_MAX; watched += LOOK_SECONDS_MAX - 10n) {
      await pass(LOOK_SECONDS_MAX - 10n);
      await each();
      sent.push(...(await relayer.run("freeze stalled")));
    }
    return sent;
  }

  beforeEach(async () => {
    await post();
    await rotate(network.world);
    await relayer.run("freeze stalled");
    await pass(2n * DAY);
  });

  it("the client is frozen once the relayer has watched the stall, and its checkpoints can still be found", async () => {
    expect(await relayer.run("freeze stalled")).toEqual([]);
    expect(await watch()).toEqual(["freeze-stalled-2"]);
    expect((await ringReader(l1.client.provider, l1.book.lightClient, 0)()).kept).toHaveLength(2);
    expect(await relayer.run("rotate")).toEqual(["rotate-3"]);
  });

  it("not while the nodes are unreachable, make blocks, or have the handover", async () => {
    relayer.outside.areNodesDown = true;
    expect(await watch()).toEqual([]);
    relayer.outside.areNodesDown = false;
    expect(await watch(relayer.finalize)).toEqual([]);
    await relayer.finalize({ height: 100n, nextCommittee: 2n });
    expect(await watch()).toEqual([]);
  });
});

it("HOUSE-17: the last block is posted, nothing above it, and then only money moves", async () => {
  const { lightClient } = network.world;
  await network.lease(1n, 1n);
  for (let step = 0; step < 3; step++) {
    await pass(DAY / 2n);
    await post();
  }
  await lightClient.retire(...network.retirement(100n));
  await relayer.finalize({ height: 100n, nextCommittee: 1n });
  await relayer.finalize();
  expect(await relayer.run("post")).toEqual(["handover-1"]);
  expect(await lightClient.isRetired()).toBe(true);
  expect([await relayer.run(), relayer.warnings]).toEqual([[expect.stringMatching(/^pay-/)], []]);
});

it("HOUSE-7: no gas is spent on the days after a retirement, which are refunded without it", async () => {
  const { id, cost } = await network.lease(1n, 5n);
  await network.retire();
  await pass(3n * DAY);
  expect([await relayer.run("pay"), await network.leases.refundable(id)]).toEqual([[], cost]);
});

it("HOUSE-13: a wrong address in the rules holds up neither the totals nor the pay of the other contracts", async () => {
  const wrong = { number: 1, address: `0x${"22".repeat(20)}` } as const;
  const all = vi.spyOn(LeaseContracts.prototype, "all");
  all.mockResolvedValue([{ number: 0, address: l1.book.leases }, wrong]);
  onTestFinished(() => {
    all.mockRestore();
  });
  await begin();
  await network.lease(1n, 1n);
  await endCommittee(ONE_SILENT);
  await relayer.run("totals", "pay");
  await endCommittee(ONE_SILENT);
  expect(await relayer.run("totals", "pay")).toEqual(["totals-2", expect.stringMatching(/^pay-/)]);
});

it("HOUSE-10, HOUSE-17: another chain gets no block above the last one, and then the retirement", async () => {
  const remote = await deployRemote(network.world);
  await post();
  expect(await relayer.serve(remote)).toContain("adopt");
  await network.world.lightClient.retire(...network.retirement(100n));
  await relayer.finalize({ height: 100n, nextCommittee: 1n });
  await relayer.finalize();
  expect(await relayer.serve(remote)).toEqual(["handover"]);
  await relayer.run("post");
  expect(await relayer.serve(remote)).toEqual(["note", "adopt"]);
  const { height } = await remote.client.state();
  expect([height, await remote.client.isRetired(), relayer.warnings]).toEqual([100n, true, []]);
});

it("with the contracts of release 0.1.0, the new duties do nothing, and nothing fails", async () => {
  network = await Network.start(undefined, "released");
  const { ethers, stakeTable, lightClient } = network.world;
  const leases = await create(ethers, "released", "Leases", [stakeTable.target, lightClient.target, CAPACITY, PRICE]);
  const served = await serveEvm(network, { leases });
  onTestFinished(served.close);
  relayer = relayerOf(network, served);
  await post({ height: 101n }, VERSION_MARK);
  await pass(3n * DAY);
  expect([await relayer.run(), relayer.warnings]).toEqual([["rotate-2"], []]);
});
