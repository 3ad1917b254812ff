/**
 * Follows docs/integration.md step by step: submits a transaction and verifies its confirmation on L1.
 *
 *   node scripts/confirm.ts <network.json of `npm start`>
 */
import { JsonRpcProvider, Wallet } from "ethers";

import { Height, type L1Entries, lightClientCheckpoints, type Position, WithoutSequencer } from "crema";
import { confirmationVerifierAt } from "crema/contracts";
import { clientFromNetworkFile, readNetworkFile } from "crema/node";

const [path = "network.json"] = process.argv.slice(2);
const network = readNetworkFile(path);
const { lightClient, deployedAtBlock } = network;

// 1. Submit a transaction and wait for its confirmation.
const provider = new JsonRpcProvider(network.l1Url);
const client = await clientFromNetworkFile(path);

// The namespace is the transaction's chain id. To submit raw bytes, use client.submit(4242, bytes).
const user = new Wallet(Wallet.createRandom().privateKey);
// Waits for finality and verifies it against the committee on L1. A node can withhold a response, but not forge one.
const { namespace, hash, confirmation } = await client.submitEthereum(user, {
  chainId: 4242n,
  nonce: 0,
  to: Wallet.createRandom().address,
  value: 1n,
  gasLimit: 21_000n,
  maxFeePerGas: 2_000_000_000n,
  maxPriorityFeePerGas: 1_000_000_000n,
});
console.log(
  `final          ${hash} of namespace ${String(namespace)}, at height ${String(confirmation.header.height)}`,
);

// 2. Derive your chain. Each block comes with all of your transactions, or a proof that there are none.
const { height, parent, l1Number } = confirmation.header;
let state: Position = { height: Height(height - 1n), blockHash: parent, l1Number };
for await (const block of client.follow(namespace, { from: height })) {
  // Your contract's deposits and forced transactions, up to the last finalized L1 block that you have read.
  const l1: L1Entries = { upTo: block.header.l1Number, entries: [] };
  const step = WithoutSequencer.apply(state, block, l1);
  console.log(`derived        ${String(step.input.length)} transaction(s) in block ${String(block.header.height)}`);
  state = step.state; // persist this, so that you can resume after a restart
  if (state.height >= height) break;
}

// 3. Verify on L1, once a relayer has posted a checkpoint at or above the block.
const checkpoints = lightClientCheckpoints({ provider, lightClient, deployedAtBlock });
const verifier = confirmationVerifierAt(network.confirmationVerifier, provider);
const proof = await client.waitForProof(confirmation, checkpoints);
await verifier.verifyTransaction(proof.block, proof.namespace, proof.transaction);
console.log(`verified on L1 by ${network.confirmationVerifier}`);
provider.destroy();
