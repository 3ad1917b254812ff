import { afterEach, describe, expect, it } from "vitest";

import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { ed25519KeyOf } from "../../src/base/crypto/ed25519.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { currentThread } from "../../src/base/runtime/workQueue.ts";
import { Core } from "../../src/node/core/core.ts";
import { createTlsTransport, type TlsTransport } from "../../src/node/network/tlsTransport.ts";
import type { Member } from "../../src/protocol/Committee.ts";
import * as Genesis from "../../src/protocol/Genesis.ts";
import { Height, NamespaceId, ValidatorId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import { quickConfig } from "../simulation/world.ts";
import { includedIn } from "../support/included.ts";
import { memoryPayloads } from "../support/memoryPayloads.ts";
import { createMemoryStore } from "../support/memoryStore.ts";
import { readable, type ReadableNode } from "../support/readable.ts";
import { fixedL1 } from "./engine/support/fixedL1.ts";
import { memoryJournal } from "./engine/support/memoryJournal.ts";
import { oneKey, plainSigner } from "./engine/support/plainSigner.ts";

const bls = await createNativeBls();
const running: Core[] = [];
const connected: TlsTransport[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((core) => core.stop()));
  await Promise.all(connected.splice(0).map((transport) => transport.close()));
});

/** Nodes with the system clock, real connections and real signatures. */
async function startFour(transportSeeds: readonly number[] = [0x10, 0x11, 0x12, 0x13]): Promise<ReadableNode[]> {
  const config = quickConfig({
    genesisTimeMs: 1_700_000_000_000,
    epochLength: 5,
    deltaMs: 2_000,
    timeoutMaxMs: 8_000,
    skipTimeoutMs: 8_000,
    maxClockDriftMs: 5_000,
  });
  const domain = {
    chainId: 31_337n,
    stakeTable: "0x5fbdb2315678afecb367f032d93f642f64180aa3" as const,
    salt: Genesis.hash(config),
  };
  const secrets = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
  const transports = new Map<number, TlsTransport>();
  for (const byte of transportSeeds) {
    if (transports.has(byte)) continue;
    const seed = new Uint8Array(32).fill(byte);
    transports.set(byte, await createTlsTransport({ seed, genesis: domain.salt, listen: "/ip4/127.0.0.1/tcp/0" }));
  }
  connected.push(...transports.values());
  const members = secrets.map((secret, seat): Member => ({
    validator: ValidatorId(BigInt(seat) + 1n),
    key: bls.publicKey(secret),
    weight: 65_535n,
    transportKey: ed25519KeyOf(new Uint8Array(32).fill(transportSeeds[seat] ?? 0)),
    address: transports.get(transportSeeds[seat] ?? 0)?.address ?? "",
  }));
  const cores = await Promise.all(
    [...transports].map(async ([byte, transport]) => {
      return Core.open(
        {
          clock: systemClock,
          random: systemRandom,
          logger: silentLogger,
          transport,
          gateways: [],
          store: createMemoryStore(),
          payloads: await memoryPayloads(),
          journal: memoryJournal(),
          l1: fixedL1(members),
          bls,
          thread: currentThread,
          // A transport key identifies one peer, so only one of the seats that share it votes.
          keys: oneKey(plainSigner(bls, secrets[transportSeeds.lastIndexOf(byte)] ?? new Uint8Array(), domain)),
        },
        { config, domain },
      );
    }),
  );
  running.push(...cores);
  await Promise.all(cores.map((core) => core.start()));
  return cores.map((core) => readable(core));
}

function finalizedAt(node: ReadableNode, height: bigint): Promise<void> {
  return new Promise((resolve) => {
    const stop = node.subscribe((stored) => {
      if (stored < height) return;
      stop();
      resolve();
    });
  });
}

describe("nodes", () => {
  it("four nodes finalize transactions in two namespaces and agree on every block", { timeout: 60_000 }, async () => {
    const nodes = await startFour();
    const [first, second, third] = nodes;
    if (first === undefined || second === undefined || third === undefined) throw new Error("four nodes");
    const one = Transaction.plain(NamespaceId(10n), new TextEncoder().encode("ten"));
    const two = Transaction.plain(NamespaceId(20n), new TextEncoder().encode("twenty"));
    const ready = Promise.all(nodes.map((node) => finalizedAt(node, 12n)));
    // Until then, a node may forward submissions instead of accepting them itself.
    await Promise.all(nodes.map((node) => finalizedAt(node, 1n)));
    expect(await first.submit(one)).toEqual({ kind: "accepted" });
    expect(await second.submit(two)).toEqual({ kind: "accepted" });
    expect(await first.submit(one)).toMatchObject({ kind: "duplicate" });
    await ready;
    for (const { namespace, envelope } of [one, two]) {
      await expect
        .poll(() => includedIn(third))
        .toContain(Transaction.keyOf(namespace, Transaction.hash({ envelope })));
    }
    for (let height = 0n; height <= 12n; height++) {
      const hashes = await Promise.all(nodes.map(async (node) => (await node.blockAt(Height(height)))?.hash));
      expect(new Set(hashes).size, `height ${String(height)}`).toBe(1);
    }
    expect((await first.status()).epoch).toBeGreaterThan(1n);
  });

  it("PEERS-2: no node stops if an operator's two seats share a transport key", { timeout: 60_000 }, async () => {
    const nodes = await startFour([0x13, 0x11, 0x12, 0x13]);
    expect(nodes.length).toBe(3);
    const transaction = Transaction.plain(NamespaceId(10n), new TextEncoder().encode("ten"));
    const ready = Promise.all(nodes.map((node) => finalizedAt(node, 6n)));
    expect(await nodes[0]?.submit(transaction)).toEqual({ kind: "accepted" });
    await ready;
    for (const node of nodes) {
      await expect
        .poll(() => includedIn(node))
        .toContain(Transaction.keyOf(transaction.namespace, Transaction.hash(transaction)));
    }
  });
});
