import type { Wallet } from "ethers";

import { mined } from "../l1/account.ts";
import { confirmationVerifierAt } from "../l1/contracts.ts";
import type { AddressBook } from "../l1/deployment/addressBook.ts";
import { sleep, systemClock } from "../runtime/clock.ts";
import { messageOf } from "../runtime/errors.ts";
import type { Client } from "../sdk/client.ts";
import { SdkError } from "../sdk/errors.ts";
import type { CheckpointSource } from "../sdk/l1/checkpointSource.ts";
import type { TransactionProofOnL1 } from "../sdk/l1/l1Proof.ts";
import { StartError } from "./options.ts";
import type { Rollup, UserTransaction } from "./rollup.ts";

/** Proves users' transactions to the contracts on L1. */
export interface L1Prover {
  /** Checks a transaction with a static call to `ConfirmationVerifier`. Throws the reason if it is not confirmed. */
  check(rollup: Rollup, transaction: UserTransaction): Promise<void>;
  /** Runs the same check in an L1 transaction, as a rollup's contract would, and returns the gas used. */
  prove(rollup: Rollup, transaction: UserTransaction): Promise<number>;
}

const ATTEMPTS = 20;
const RETRY_MS = 500;

export function createProver(
  client: Client,
  checkpoints: CheckpointSource,
  account: Wallet,
  book: AddressBook,
): L1Prover {
  const verify = confirmationVerifierAt(book.confirmationVerifier, account).getFunction("verifyTransaction");

  /** Retries with a fresh proof, because the relayer may advance the checkpoint before a proof is used. */
  async function withProof<T>(
    rollup: Rollup,
    transaction: UserTransaction,
    use: (proof: TransactionProofOnL1) => Promise<T>,
  ): Promise<T> {
    let last: unknown;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        const { hash } = transaction;
        const confirmation = hash && (await client.confirmation(rollup.namespace, hash));
        if (confirmation === undefined) throw new StartError(`${rollup.name}: ${String(hash)} is not final`);
        return await use(await client.proveTransaction(confirmation, checkpoints));
      } catch (error) {
        last = error;
        if (error instanceof SdkError || error instanceof StartError) await sleep(systemClock, RETRY_MS);
        else await sleep(systemClock, RETRY_MS / 2);
      }
    }
    const reason = messageOf(last);
    throw new StartError(`${rollup.name}: ${String(transaction.hash)} could not be proven on L1: ${reason}`);
  }

  return {
    check: (rollup, transaction) =>
      withProof(rollup, transaction, async (proof) => {
        await verify.staticCall(proof.block, proof.namespace, proof.transaction);
      }),
    prove: (rollup, transaction) =>
      withProof(rollup, transaction, async (proof) => {
        const call = await verify.populateTransaction(proof.block, proof.namespace, proof.transaction);
        const receipt = await mined(account.sendTransaction(call));
        return Number(receipt.gasUsed);
      }),
  };
}
