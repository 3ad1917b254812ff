import { concat, encodeBase58, id, toQuantity, Wallet, zeroPadValue, type BaseWallet } from "ethers";
import { z } from "zod";

import { L1_ADDRESSES } from "../../../localnet/opStack/genesis.ts";
import type { NodeSet } from "../../../localnet/opStack/nodeSet.ts";
import { openReader, type Reader } from "../../../localnet/opStack/reader.ts";
import { freePorts } from "../../../localnet/ports.ts";
import { until } from "../../support/until.ts";
import { GAP_MS_MAX, type During, type Scenario } from "./scenario.ts";
import { headOf, killActive, putInCharge, restartNode, settled } from "./steps.ts";
import { blocks, type Stage } from "./world.ts";

const HOST = "127.0.0.1";
/** Where SystemConfig keeps the address that signs gossiped blocks. */
const SIGNER_SLOT = id("systemconfig.unsafeblocksigner");
/** A libp2p peer id is this prefix and a compressed secp256k1 key. */
const PEER_ID_PREFIX = "0x002508021221";
const FOLLOW_MS = 30_000;

const hashed = z.object({ hash: z.string() });

/** The guide's setup for third parties: two sequencers gossip, and a third one without p2p is in reserve. */
export const P2P_FOLLOWER: Scenario = {
  name: "p2p-follower",
  what: "a node without a sidecar follows over p2p through a failover; then an unconfirmed block is gossiped",
  chain: {
    sequencers: 3,
    followers: 0,
    configure: (set, sets) => {
      if (set === sets.at(-1)) set.links.sidecar = { standbyDelayMs: "1500" };
    },
  },
  gapMsMax: 2 * GAP_MS_MAX,
  run: async (stage, during) => {
    const { chain } = stage;
    const sequencers = chain.sets.slice(0, 2);
    const outsider = await chain.addOutsider("third-party");
    await connect(stage, sequencers, outsider);
    await outsider.services.geth.start();
    await outsider.services.node.start();
    for (const set of sequencers) await restartNode(set);
    await settled(stage);
    await putInCharge(stage, sequencers.find((set) => set === stage.active()) ?? chain.sets[0] ?? stage.follower);
    // With the batcher stopped, a block can reach the third party only over p2p.
    await chain.batcher?.kill();
    await follows(stage, outsider);
    const reader = openReader(outsider, () => undefined);
    try {
      await during(async () => {
        await blocks(stage, 3);
        await killActive(stage, (act) => act());
        await follows(stage, outsider);
      });
      await checkSeen(stage, reader);
    } finally {
      reader.close();
    }
    await chain.batcher?.start();
    await gossipUnconfirmed(stage, during, outsider);
  },
};

/** Makes all of the sets static peers of each other, and gives the sequencers the key that SystemConfig names. */
async function connect({ l1 }: Stage, sequencers: readonly NodeSet[], outsider: NodeSet): Promise<void> {
  const signer = Wallet.createRandom();
  await l1.rpc.call("anvil_setStorageAt", [L1_ADDRESSES.systemConfig, SIGNER_SLOT, zeroPadValue(signer.address, 32)]);
  const height = async (): Promise<number> => Number(await l1.rpc.call("eth_blockNumber", []));
  const before = await height();
  await until("the signer is in an L1 block", async () => (await height()) > before);
  const sets = [...sequencers, outsider];
  const ports = await freePorts(sets.length);
  const hosts = sets.map((set, index) => ({ set, port: String(ports[index]), key: Wallet.createRandom() }));
  for (const { set, port, key } of hosts) {
    const others = hosts.filter((other) => other.set !== set).map((other) => addressOf(other.port, other.key));
    set.links.p2pFlags = [
      // Without a bootnode of its own, op-node would look up the public ones, even with discovery off.
      ...["--p2p.no-discovery", "--p2p.bootnodes", set.enode, "--p2p.static", others.join(",")],
      ...["--p2p.listen.ip", HOST, "--p2p.listen.tcp", port, "--p2p.priv.raw", key.privateKey.slice(2)],
      ...["--p2p.peerstore.path", "memory", "--p2p.discovery.path", "memory"],
      ...(set.isSequencer ? ["--p2p.sequencer.key", signer.privateKey.slice(2)] : []),
    ];
  }
}

function addressOf(port: string, { signingKey }: BaseWallet): string {
  return `/ip4/${HOST}/tcp/${port}/p2p/${encodeBase58(concat([PEER_ID_PREFIX, signingKey.compressedPublicKey]))}`;
}

/** Waits until the set has a block that is not confirmed yet when this is called. */
async function follows({ reader }: Stage, set: NodeSet): Promise<void> {
  const goal = (reader.newest()?.number ?? 0) + 2;
  await until(`${set.name} has block ${goal}`, async () => (await headOf(set)) >= goal, FOLLOW_MS);
}

/** Every block that the third party has ever shown must be the confirmed one. */
async function checkSeen(stage: Stage, theirs: Reader): Promise<void> {
  const seen = [...theirs.blocks.values()];
  await blocks(stage, 1);
  const wrong = seen.filter(({ number, hash }) => stage.reader.blocks.get(number)?.hash !== hash);
  const numbers = [...wrong.map(({ number }) => number), ...theirs.replaced];
  if (numbers.length > 0) throw new Error(`the third party saw unconfirmed blocks: ${numbers.join(", ")}`);
  if (seen.length < 5) throw new Error(`the third party saw only ${seen.length} blocks`);
  stage.say(`the third party saw ${seen.length} blocks, all of them confirmed`);
}

/**
 * An operator calls `admin_overrideLeader` on a standby, which then gossips its blocks without asking its sidecar. That
 * misleads every node with p2p. The reader has none, so the final judgement shows whether it stayed safe.
 */
async function gossipUnconfirmed(stage: Stage, during: During, outsider: NodeSet): Promise<void> {
  const stray = stage.standby();
  const theirs = openReader(outsider, () => undefined);
  const isUnconfirmed = ({ number, hash }: { number: number; hash: string }): boolean =>
    (stage.reader.blocks.get(number)?.hash ?? hash) !== hash;
  try {
    await during(async () => {
      await stray.node.call("admin_overrideLeader", []);
      const find = () => [...theirs.blocks.values()].find(isUnconfirmed);
      const { number } = await until("the third party has an unconfirmed block", find, FOLLOW_MS);
      stage.say(`the third party has taken the unconfirmed block ${number}`);
      await restartNode(stray);
      for (const set of [...stage.chain.sets, outsider]) {
        await until(`${set.name} is back on the confirmed chain`, () => isOnChain(stage, set, number), 2 * FOLLOW_MS);
      }
    });
  } finally {
    theirs.close();
  }
  await settled(stage);
}

async function isOnChain({ reader }: Stage, { rpc }: NodeSet, number: number): Promise<boolean> {
  const { hash } = hashed.parse(await rpc.call("eth_getBlockByNumber", [toQuantity(number), false]));
  return hash === reader.blocks.get(number)?.hash;
}
