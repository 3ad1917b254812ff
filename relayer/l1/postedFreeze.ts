import { PROOF_LENGTH_MAX } from "../../src/base/crypto/merkle.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { contractInterface, lightClientAt } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import { CommitteeId } from "../../src/protocol/scalars.ts";
import { lastTransaction } from "./lastTransaction.ts";

/** An unverified call of `freeze`. */
export interface FreezeCall {
  readonly data: string;
  /** The committees that signed its two blocks. */
  readonly committees: readonly CommitteeId[];
}

/** Reads the evidence of a fork from the transaction that froze a light client. */
export interface PostedFreeze {
  /** Undefined if the client is not frozen, or if the transaction's input contains no call of `freeze`. */
  call(): Promise<FreezeCall | undefined>;
}

export function createPostedFreeze(client: L1Client, book: AddressBook): PostedFreeze {
  const lightClient = lightClientAt(book.lightClient, client.provider);
  const last = lastTransaction(client, book, "LightClientFroze", ({ input }) => findFreeze(input));
  return { call: async () => ((await lightClient.isFrozen()) ? last() : undefined) };
}

/** Finds a call of `freeze` in a transaction's input, even if a contract wallet forwarded it. */
export function findFreeze(input: string): FreezeCall | undefined {
  const abi = contractInterface("L1LightClient");
  const freeze = expectPresent(abi.getFunction("freeze"), "the freeze function");
  const at = input.indexOf(freeze.selector.slice(2));
  if (at < 0) return undefined;
  try {
    const args = abi.decodeFunctionData(freeze, `0x${input.slice(at)}`);
    const committees = [args[0], args[1]].map(({ header }: { readonly header: { readonly committee: bigint } }) =>
      CommitteeId(header.committee),
    );
    // The relayer would have to pay for any padding, including a long proof that the contract does not read.
    const proof: unknown = args[3];
    const used: unknown[] = Array.isArray(proof) ? proof.slice(0, PROOF_LENGTH_MAX) : [];
    return { data: abi.encodeFunctionData(freeze, [args[0], args[1], args[2], used]), committees };
  } catch {
    return undefined;
  }
}
