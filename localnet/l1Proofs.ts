import type { Wallet } from "ethers";

import { systemClock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { retry, type RetryOptions } from "../src/base/runtime/retry.ts";
import { mined } from "../src/l1/account.ts";
import { confirmationVerifierAt } from "../src/l1/contracts.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import type { Client } from "../src/sdk/client.ts";
import type { CheckpointSource } from "../src/sdk/l1/checkpointSource.ts";
import type { TransactionProofOnL1 } from "../src/sdk/l1/l1Proof.ts";
import { StartError } from "./options.ts";
import { fixedPause } from "./retries.ts";
import type { Rollup, UserTransaction } from "./rollup.ts";

/** Proves users' transactions to the contracts on L1. */
export interface L1Prover {
  /** Checks a transaction with a static call to `ConfirmationVerifier`. Throws the reason if it is not confirmed. */
  check(rollup: Rollup, transaction: UserTransaction): Promise<void>;
  /** Runs the same check in an L1 transaction, as a rollup's contract would, and returns the gas used. */
  prove(rollup: Rollup, transaction: UserTransaction): Promise<number>;
}

const RETRIES: RetryOptions = {
  clock: systemClock,
  backoff: fixedPause(500),
  attemptsMax: 20,
  isTransient: () => true,
};

export function createProver(
  client: Client,
  checkpoints: CheckpointSource,
  funded: Promise<Wallet>,
  book: AddressBook,
): L1Prover {
  const verifier = (account: Wallet) =>
    confirmationVerifierAt(book.confirmationVerifier, account).getFunction("verifyTransaction");
  // A failure is reported by the first proof.
  funded.catch(() => undefined);

  /** Retries with a fresh proof, because the relayer may advance the checkpoint before a proof is used. */
  async function withProof<T>(
    rollup: Rollup,
    transaction: UserTransaction,
    use: (proof: TransactionProofOnL1) => Promise<T>,
  ): Promise<T> {
    try {
      return await retry(RETRIES, async () => {
        const { hash } = transaction;
        const confirmation = hash && (await client.confirmation(rollup.namespace, hash));
        if (confirmation === undefined) throw new StartError(`${rollup.name}: ${String(hash)} is not final`);
        return use(await client.proveTransaction(confirmation, checkpoints));
      });
    } catch (error) {
      throw new StartError(
        `${rollup.name}: ${String(transaction.hash)} could not be proven on L1: ${messageOf(error)}`,
      );
    }
  }

  return {
    check: (rollup, transaction) =>
      withProof(rollup, transaction, async (proof) => {
        await verifier(await funded).staticCall(proof.block, proof.namespace, proof.transaction);
      }),
    prove: (rollup, transaction) =>
      withProof(rollup, transaction, async (proof) => {
        const account = await funded;
        const call = await verifier(account).populateTransaction(proof.block, proof.namespace, proof.transaction);
        const receipt = await mined(account.sendTransaction(call));
        return Number(receipt.gasUsed);
      }),
  };
}
