import { toHash } from "../../src/base/crypto/hash.ts";
import * as NamespaceTable from "../../src/protocol/NamespaceTable.ts";
import { word } from "../../test/contracts/support/header.ts";
import { deployOtherChain } from "../../test/contracts/support/otherChain.ts";
import { adoption, deployRemote, lesson, note, viewL1 } from "../../test/contracts/support/remote.ts";
import * as worlds from "../../test/contracts/support/world.ts";
import { statement } from "../../test/protocol/rollup/toyRollup.ts";
import { type Connection, gasOf, type Measurements } from "./cases.ts";
import { confirmed } from "./proofs.ts";

const SIZE = 100;

/** A light client on another chain, with proofs as deep as on mainnet. */
export async function measureRemote(connection: Connection): Promise<Measurements> {
  const world = await worlds.deployWorld(connection);
  const stakes = Array.from({ length: SIZE }, (_, index) => 200_000n + BigInt(index));
  await worlds.addValidators(world, stakes);
  const first = await worlds.rotate(world);
  await worlds.install(world, first);
  const tip = await worlds.headerNow(world, { height: 1n });
  await world.lightClient.advance(tip, worlds.finalize(world, first, tip));
  const second = await worlds.rotate(world);

  const remote = await deployRemote(world);
  const { client, world: there } = remote;
  const view = await note(remote, await viewL1(world));
  const shape = `validators=${String(SIZE)}`;
  const measured: Measurements = {
    "RemoteLightClient.learn": await gasOf(client.learn(...(await lesson(remote, view, first.id)))),
  };
  await worlds.install(there, first);
  measured["RemoteLightClient.adopt"] = await gasOf(
    client.adopt(...(await adoption(remote, view, worlds.checkpointOf(tip)))),
  );
  await client.learn(...(await lesson(remote, view, second.id)));
  const installed = client.install(...worlds.installation(there, second).args);
  measured[`RemoteLightClient.install/${shape}/changed=0`] = await gasOf(installed);
  const next = await worlds.headerNow(world, { height: 2n });
  const advanced = client.advance(next, worlds.finalize(world, first, next));
  measured[`RemoteLightClient.advance/${shape}/absent=0`] = await gasOf(advanced);

  // A contract verifies a newly confirmed block from another chain.
  const stated = statement({ number: 7n, hash: toHash(word("block 7")) });
  const { entries, namespaceProof, transactionProof } = confirmed(stated);
  const header = await worlds.headerNow(world, { height: 3n, namespaces: NamespaceTable.root(entries) });
  const proof = { header, checkpoint: worlds.checkpointOf(header), position: 0n, history: [] };
  const finalBlock = { proof, head: header, certificate: worlds.finalize(world, first, header) };
  const otherChain = await deployOtherChain(world, await client.getAddress());
  const learned = otherChain.learn({ finalBlock, namespace: namespaceProof, transaction: transactionProof });
  measured[`OtherChain.learn/${shape}`] = await gasOf(learned);
  return measured;
}
