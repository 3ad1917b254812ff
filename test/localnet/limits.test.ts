import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import JSON5 from "json5";
import { describe, expect, it } from "vitest";
import { z } from "zod";

import { EPOCH_BLOCKS, localClusterConfig } from "../../localnet/localCluster.ts";
import { readYamlFile } from "../../src/base/config/yamlDocument.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { submit } from "../../src/node/core/submissions.ts";
import { BlockBudget } from "../../src/node/engine/blockBudget.ts";
import { limitsFor } from "../../src/node/engine/blockSpace.ts";
import { chooseTransactions } from "../../src/node/engine/building/buildBlock.ts";
import { Bandwidth } from "../../src/node/mempool/bandwidth.ts";
import { LeaseBook } from "../../src/node/mempool/leases.ts";
import * as Mempool from "../../src/node/mempool/mempool.ts";
import * as ClusterConfig from "../../src/protocol/ClusterConfig.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { createLeaseUser, leaseWithKey, submitterOf } from "../../src/sdk/transactions/lease.ts";
import { peerOf } from "../node/engine/support/fourMembers.ts";
import { manualClock } from "../support/manualClock.ts";

const inDeploy = (path: string): string => fileURLToPath(new URL(`../../deploy/${path}`, import.meta.url));
const template = z.looseObject({}).parse(readYamlFile(inDeploy("cluster.yaml")));
const config = ClusterConfig.parse({ ...template, genesisTimeMs: 1_800_000_000_000 });
const { limits } = config;
const TRANSACTION_BYTES = 2 * 1024 * 1024;
const NAMESPACES = 1_024;
const LEASED = NamespaceId(4242n);
const SEED = new Uint8Array(32).fill(7);

describe("the local network", () => {
  it("differs from the shipped cluster config only in its identity, its timing and its first version", () => {
    const local = localClusterConfig(config.genesisTimeMs, EPOCH_BLOCKS);
    const { name, l1ChainId, epochLength, deltaMs, maxAnchorLag } = config;
    expect({ ...local, name, l1ChainId, epochLength, deltaMs, maxAnchorLag, protocolVersion: 2 }).toEqual(config);
    expect(local.protocolVersion).toBeUndefined();
  });

  it("sells leases on mainnet's terms", () => {
    // The template for mainnet has no token yet, so it cannot be read as a whole.
    const text = readFileSync(inDeploy("parameters/mainnet.json5"), "utf8");
    const terms = z.object({ leases: z.record(z.string(), z.number()) });
    const local = readFileSync(inDeploy("parameters/local.json5"), "utf8");
    expect(terms.parse(JSON5.parse(local))).toEqual(terms.parse(JSON5.parse(text)));
  });
});

/** A member of a committee of 100, whose reserve in the free lane is far smaller than a large transaction. */
function member() {
  const clock = manualClock();
  const ports = {
    clock,
    limits,
    mempool: Mempool.createMempool(limitsFor(Mempool.DEFAULT_LIMITS, limits)),
    leases: new LeaseBook(Genesis.hash(config)),
    budget: new BlockBudget(clock, limits.payloadBytesMax),
    bandwidth: new Bandwidth(clock, config.freeBytesPerSecond),
  };
  const fromMs = BigInt(clock.wallMs());
  const terms = { bytesPerSecond: 1_000, fromMs, untilMs: fromMs + 86_400_000n };
  ports.leases.replace([{ id: 1n, namespace: LEASED, submitter: submitterOf(SEED), ...terms }]);
  return {
    sign: createLeaseUser([leaseWithKey(1n, LEASED, SEED)], Genesis.hash(config), clock),
    submit: (transaction: Transaction.Transaction, seat = 0) => submit(ports, transaction, peerOf(seat)),
    nextBlock: () => chooseTransactions({ config, mempool: ports.mempool }, ports.budget, new Set()),
  };
}

const isValid = (transactions: readonly Transaction.Transaction[]): boolean =>
  Payload.decode(Payload.encode(Payload.fromTransactions(transactions)), limits).ok;
const ofLength = (bytes: number): Transaction.Transaction =>
  Transaction.plain(NamespaceId(7n), new Uint8Array(bytes - Transaction.PLAIN_OVERHEAD_BYTES));
const inNamespaces = (count: number): Transaction.Transaction[] =>
  Array.from({ length: count }, (_, index) => Transaction.plain(NamespaceId(BigInt(index + 1)), Uint8Array.of(1)));

describe("the shipped limits", () => {
  it("let a transaction of 2 MiB through the free lane and into a valid block", () => {
    const node = member();
    expect(node.submit(ofLength(TRANSACTION_BYTES)).kind).toBe("accepted");
    const block = node.nextBlock();
    expect(block.map(({ envelope }) => envelope.length)).toEqual([TRANSACTION_BYTES]);
    expect(isValid(block)).toBe(true);
  });

  it("let a lease of 1 kB/s carry 2 MiB while the free lane is closed", async () => {
    const node = member();
    node.submit(ofLength(TRANSACTION_BYTES));
    expect(node.submit(ofLength(TRANSACTION_BYTES - 1)).kind).toBe("overloaded");
    const data = new Uint8Array(TRANSACTION_BYTES - Transaction.LEASED_OVERHEAD_BYTES);
    const use = expectPresent(await node.sign(LEASED, data), "the lease's signature");
    expect(node.submit(Transaction.leased(LEASED, data, use))).toMatchObject({ kind: "accepted", lease: 1n });
  });

  it("refuse one byte more, from a user and from a leader", () => {
    const longer = ofLength(TRANSACTION_BYTES + 1);
    expect(member().submit(longer)).toMatchObject({ kind: "too-large", maximum: TRANSACTION_BYTES });
    expect(isValid([longer])).toBe(false);
  });

  it("allow 1,024 namespaces in a block, and no more", () => {
    expect(isValid(inNamespaces(NAMESPACES))).toBe(true);
    expect(isValid(inNamespaces(NAMESPACES + 1))).toBe(false);
  });

  it("let a leader fill every namespace except the one for a handover's index", () => {
    const node = member();
    const outcomes = inNamespaces(NAMESPACES).map((transaction, index) => node.submit(transaction, index % 4).kind);
    expect(new Set(outcomes)).toEqual(new Set(["accepted"]));
    expect(node.nextBlock()).toHaveLength(NAMESPACES - 1);
  });
});
