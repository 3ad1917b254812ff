import { keccak256, toBeHex } from "ethers";

import { concatBytes, fromHex, toHex } from "../../src/base/codec/hex.ts";
import { hashFromBytes } from "../../src/base/crypto/hash.ts";
import * as merkle from "../../src/base/crypto/merkle.ts";
import * as HistoryTree from "../../src/protocol/lightclient/historyTree.ts";
import * as NamespaceTable from "../../src/protocol/NamespaceTable.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { hashHeader, makeHeader, type TestHeader, word } from "../../test/contracts/support/header.ts";
import * as worlds from "../../test/contracts/support/world.ts";
import { memoryHashLog } from "../../test/support/memoryHashLog.ts";
import { type Connection, gasOf, type Measurements } from "./cases.ts";

const BLOCKS = 1_000_000;
const NAMESPACES = 100;
const TRANSACTIONS = 100;
/** An EIP-1559 transfer with signature takes about this many bytes. */
const TRANSACTION_BYTES = 118;
const BLOCK = 1;
const NAMESPACE = 4_242;
const NAMESPACE_INDEX = 50;
const TRANSACTION_INDEX = 50;

/** Measures proofs of block 1 against a checkpoint a million blocks later, with the full tree of block hashes. */
export async function measureProofs(connection: Connection): Promise<Measurements> {
  const world = await worlds.deployWorld(connection);
  await worlds.addValidators(world, [200_000n, 200_000n, 200_000n, 200_000n]);
  const committee = await worlds.rotate(world);
  await worlds.install(world, committee);
  const verifier = await connection.ethers.deployContract("ConfirmationVerifier", [world.lightClient.target]);
  const caller = await connection.ethers.deployContract("ConfirmationHarness", [world.lightClient.target]);

  const { entries, namespaceProof, transactionProof } = confirmed();
  const header = makeHeader({
    height: BigInt(BLOCK),
    timestamp: 1_700_000_000_123n,
    namespaces: NamespaceTable.root(entries),
  });
  const { root, proof } = await history(header);
  const tip = await worlds.headerNow(world, { height: BigInt(BLOCK + BLOCKS), viewNumber: 77n, history: root });
  await world.lightClient.advance(tip, worlds.finalize(world, committee, tip));
  const checkpoint = worlds.checkpointOf(tip);
  // Proofs use the checkpoint in the ring, because the latest one may be replaced before they are mined.
  const [kept] = await world.lightClient.queryFilter(world.lightClient.filters.CheckpointKept());
  if (kept === undefined) throw new Error("no checkpoint was kept");
  const blockProof = { header, checkpoint, position: kept.args.position, history: proof };

  const namespaceCall = await verifier.verifyNamespace.populateTransaction(blockProof, namespaceProof);
  const transactionCall = await verifier.verifyTransaction.populateTransaction(
    blockProof,
    namespaceProof,
    transactionProof,
  );
  const shape = `blocks=${String(BLOCKS)}`;
  return {
    [`ConfirmationVerifier.namespace/${shape}`]: await gasOf(world.operator.sendTransaction(namespaceCall)),
    [`ConfirmationVerifier.transaction/${shape}`]: await gasOf(world.operator.sendTransaction(transactionCall)),
    [`Confirmation.namespace/${shape}/execution`]: Number(await caller.namespaceGas(blockProof, namespaceProof)),
    [`Confirmation.transaction/${shape}/execution`]: Number(
      await caller.transactionGas(blockProof, namespaceProof, transactionProof),
    ),
  };
}

/** Builds a block's contents and the proofs for one of its transactions, which carries `data` if given. */
export function confirmed(data?: Uint8Array) {
  const { entries, envelopes } = contents(data);
  const [entry, envelope] = [entries[NAMESPACE_INDEX], envelopes[TRANSACTION_INDEX]];
  if (entry === undefined || envelope === undefined) throw new Error("no such entry or transaction");
  const place = { index: BigInt(NAMESPACE_INDEX), size: BigInt(NAMESPACES) };
  return {
    entries,
    namespaceProof: { entry, ...place, proof: pathOf(entries.map(NamespaceTable.leaf), NAMESPACE_INDEX) },
    transactionProof: { envelope, index: BigInt(TRANSACTION_INDEX), proof: pathOf(envelopes, TRANSACTION_INDEX) },
  };
}

function contents(data?: Uint8Array): { entries: NamespaceTable.Entry[]; envelopes: Uint8Array[] } {
  const envelopes = Array.from({ length: TRANSACTIONS }, (_, index) => {
    if (index === TRANSACTION_INDEX && data !== undefined) return concatBytes(Uint8Array.of(0), data);
    const hash = fromHex(keccak256(toBeHex(index, 32)));
    return Uint8Array.from({ length: TRANSACTION_BYTES }, (__, at) =>
      at === 0 ? 0 : ((hash[at % 32] ?? 0) + at) & 0xff,
    );
  });
  const entries = Array.from({ length: NAMESPACES }, (_, index) => ({
    namespace: NamespaceId(BigInt(NAMESPACE + 7 * (index - NAMESPACE_INDEX))),
    txCount: BigInt(TRANSACTIONS),
    txRoot:
      index === NAMESPACE_INDEX
        ? NamespaceTable.txRoot(envelopes)
        : hashFromBytes(fromHex(word(`root ${String(index)}`))),
  }));
  return { entries, envelopes };
}

function pathOf(leaves: readonly Uint8Array[], index: number): string[] {
  return merkle.proof(merkle.tree(leaves.map(merkle.leafHash)), index).map(toHex);
}

/** The tree over block hashes 0 to 10^6. Only hash 1 belongs to a real header. */
async function history(header: TestHeader): Promise<{ root: string; proof: string[] }> {
  const log = memoryHashLog();
  const size = BLOCK + BLOCKS;
  for (let from = 0; from < size; from += HistoryTree.APPEND_LEAVES_MAX) {
    const count = Math.min(HistoryTree.APPEND_LEAVES_MAX, size - from);
    const hashes = Array.from({ length: count }, (_, index) => {
      const height = from + index;
      if (height === BLOCK) return fromHex(hashHeader(header));
      const hash = new Uint8Array(32);
      new DataView(hash.buffer).setUint32(28, height);
      return hash;
    });
    await HistoryTree.append(log, from, hashes);
  }
  return {
    root: toHex(await HistoryTree.root(log, size)),
    proof: (await HistoryTree.prove(log, BLOCK, size)).map(toHex),
  };
}
