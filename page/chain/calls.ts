import { getAddress, isCallException, Signature, TypedDataEncoder, type TransactionResponse } from "ethers";

import { checksumOf, type Checksum } from "../../src/base/crypto/checksum.ts";
import { sleep, systemClock } from "../../src/base/runtime/clock.ts";
import { retry, type RetryOptions } from "../../src/base/runtime/retry.ts";
import {
  ForeignContractsError,
  requireGenuineContracts,
  type GenuineCode,
} from "../../src/l1/deployment/genuineContracts.ts";
import { allowanceOf, approvalOf, permitFor, type Spending } from "../../src/l1/staking/allowance.ts";
import { sharesFor, SLIPPAGE } from "../../src/l1/staking/stakeRules.ts";
import { stakeTableAbi } from "./contracts.ts";
import type { Session } from "./session.ts";

/** Injected from the compiled contracts at build time. */
declare const GENUINE_CODE: GenuineCode;

/** A transaction that passed simulation and is ready for the wallet to sign. */
export interface Call {
  readonly from: string;
  readonly to: string;
  readonly data: string;
}

const POLL_MS = 1_000;
const EARLY_MS_MAX = 15_000;
const MINED_MS_MAX = 10 * 60_000;

/** User-facing messages for the contract's errors. */
const REFUSALS: Readonly<Record<string, string>> = {
  StakeTableValidatorExited: "This validator is shutting down and no longer accepts stake.",
  StakeTableValidatorSlashed: "This validator was slashed. You can act again once the penalty is final.",
  StakeTableValidatorUnknown: "There is no such validator.",
  StakeTableNotSettled: "This validator’s penalty must be settled first.",
  StakeTableAlreadySettled: "This penalty has already been settled.",
  StakeTableTooEarly: "It’s too early to do this.",
  StakeTableSharesTooFew: "The amount is too small.",
  StakeTableSharesExceeded: "That’s more than you have staked with this validator.",
  StakeTableTicketUnknown: "This ticket has already been paid out.",
  StakeTableNotTicketOwner: "This ticket belongs to somebody else.",
};

/** The call would revert. The message is shown to the visitor. */
export class RefusedError extends Error {
  override readonly name = "RefusedError";
  /** The contract's error. */
  readonly code: string;

  constructor(code: string) {
    super(REFUSALS[code] ?? `This transaction would fail: ${code}`);
    this.code = code;
  }
}

const WHILE_EARLY: RetryOptions = {
  clock: systemClock,
  backoff: { firstMs: POLL_MS, maxMs: POLL_MS },
  attemptsMax: 1 + EARLY_MS_MAX / POLL_MS,
  isTransient: (error) => error instanceof RefusedError && error.code === "StakeTableTooEarly",
};

/** The approval that is needed before the stake table can transfer an amount. */
export type Approval =
  | { readonly kind: "given" }
  /** Typed data to sign, as JSON. Signing costs no gas. */
  | { readonly kind: "permit"; readonly message: string; readonly deadline: number }
  /** `before` is the allowance that the call replaces. */
  | { readonly kind: "call"; readonly call: Call; readonly before: bigint };

/** The worker methods that prepare transactions. */
export function calls({ network, contracts, ethereum }: Session) {
  const { stakeTable } = contracts;
  const { provider } = ethereum;

  /** Simulates the call, so that the visitor never signs a transaction that is bound to fail. */
  async function simulate(
    from: string,
    name: string,
    args: readonly unknown[],
    blockTag: "latest" | "pending" = "latest",
  ): Promise<{ call: Call; result: bigint }> {
    return simulateCall({ from, to: network.stakeTable, data: stakeTableAbi.encodeFunctionData(name, args) }, blockTag);
  }

  async function simulateCall(call: Call, blockTag = "latest"): Promise<{ call: Call; result: bigint }> {
    try {
      const returned = await provider.call({ ...call, blockTag });
      return { call, result: returned === "0x" ? 0n : BigInt(returned) };
    } catch (error) {
      if (!isCallException(error)) throw error;
      const refusal = error.data === null ? undefined : stakeTableAbi.parseError(error.data)?.name;
      throw new RefusedError(refusal ?? error.shortMessage);
    }
  }

  /** Retries briefly if the call is too early, because Ethereum's clock can lag this machine's by a few seconds. */
  async function simulateWhenDue(from: string, name: string, args: readonly unknown[]): Promise<Call> {
    return (await retry(WHILE_EARLY, () => simulate(from, name, args, "pending"))).call;
  }

  /** Finds the mined transaction with the same nonce. Wallets can replace a pending transaction, for example to raise its fee. */
  async function replacementOf(
    { from, nonce }: TransactionResponse,
    firstBlock: number,
  ): Promise<TransactionResponse | null> {
    if ((await provider.getTransactionCount(from)) <= nonce) return null;
    for (let number = await provider.getBlockNumber(); number >= firstBlock; number--) {
      const block = await provider.getBlock(number, true);
      const found = block?.prefetchedTransactions.find((each) => each.from === from && each.nonce === nonce);
      if (found !== undefined) return found;
    }
    return null;
  }

  function spendingOf(owner: string): Spending {
    return { provider, chainId: network.chainId, token: network.token, owner, spender: network.stakeTable };
  }

  /** Sets the stake table's allowance to this amount. */
  async function approve(owner: string, amount: bigint): Promise<Call> {
    return (await simulateCall({ from: owner, ...approvalOf(spendingOf(owner), amount) })).call;
  }

  /** Whether the delegation would succeed without a new approval. Throws if it would fail even with one. */
  async function isApproved(owner: string, id: number, amount: bigint): Promise<boolean> {
    try {
      await simulate(owner, "delegate", [id, amount, 1n]);
      return true;
    } catch (error) {
      // The contract transfers the tokens last, so a token error means that all other checks passed.
      if (error instanceof RefusedError && !error.code.startsWith("StakeTable")) return false;
      throw error;
    }
  }

  return {
    approval: async (owner: string, id: number, amount: bigint): Promise<Approval> => {
      await requireGenuineContracts(provider, network, GENUINE_CODE).catch((error: unknown) => {
        if (!(error instanceof ForeignContractsError)) throw error;
        throw new Error(`These contracts aren’t Crema’s, and could take your tokens: ${error.problems.join("; ")}.`);
      });
      if (await isApproved(owner, id, amount)) return { kind: "given" };
      const permit = await permitFor(spendingOf(owner), amount);
      if (permit === undefined) {
        return { kind: "call", call: await approve(owner, amount), before: await allowanceOf(spendingOf(owner)) };
      }
      const { domain, types, values, deadline } = permit;
      return { kind: "permit", message: JSON.stringify(TypedDataEncoder.getPayload(domain, types, values)), deadline };
    },

    approve,

    /** `permit` holds the deadline and signature if the approval is a permit. */
    delegate: async (
      owner: string,
      id: number,
      amount: bigint,
      permit: { readonly deadline: number; readonly signed: string } | undefined,
    ): Promise<Call> => {
      const { v, r, s } = permit === undefined ? {} : Signature.from(permit.signed);
      const withLeast = (shares: bigint) =>
        permit === undefined
          ? simulate(owner, "delegate", [id, amount, shares])
          : simulate(owner, "delegateWithPermit", [id, amount, shares, permit.deadline, v, r, s]);
      const { result } = await withLeast(1n);
      return (await withLeast(result - result / SLIPPAGE)).call;
    },

    /** Unstakes an amount, capped at the value of the owner's shares. */
    unstake: async (owner: string, id: number, amount: bigint | "all"): Promise<Call> => {
      const [owned, { assets, shares }] = await Promise.all([stakeTable.sharesOf(owner, id), stakeTable.validator(id)]);
      const wanted = amount === "all" ? owned : sharesFor(amount, assets, shares);
      return (await simulate(owner, "undelegate", [id, wanted < owned ? wanted : owned])).call;
    },

    withdraw: (owner: string, ticket: bigint): Promise<Call> => simulateWhenDue(owner, "withdraw", [ticket]),

    transfer: async (owner: string, ticket: bigint, to: string): Promise<Call> => {
      if (checksumOf(to) !== "valid") throw new Error("This address doesn’t have a valid checksum.");
      // These addresses are easy to copy by mistake.
      if (Object.values(network).some((each) => String(each).toLowerCase() === to.toLowerCase())) {
        throw new Error("This address is one of the network’s contracts. A ticket sent there would be lost.");
      }
      return (await simulate(owner, "transferTicket", [ticket, to])).call;
    },

    settle: (from: string, id: number): Promise<Call> => simulateWhenDue(from, "settle", [id]),

    /** Returns the checksummed address, or undefined if the text is malformed or its checksum is wrong. */
    checkAddress: (text: string): string | undefined => {
      try {
        return getAddress(text.trim());
      } catch {
        return undefined;
      }
    },

    checksum: (text: string): Checksum => checksumOf(text),

    /** Waits until the transaction or a fee-bumped replacement is mined. Returns whether it succeeded. */
    mined: async (hash: string): Promise<boolean> => {
      const first = await provider.getBlockNumber();
      let sent: TransactionResponse | null = null;
      for (let waitedMs = 0; waitedMs < MINED_MS_MAX; waitedMs += POLL_MS) {
        const receipt = await provider.getTransactionReceipt(hash);
        if (receipt !== null) return receipt.status === 1;
        sent ??= await provider.getTransaction(hash);
        const other = sent && (await replacementOf(sent, first));
        if (sent !== null && other !== null) {
          if (other.to !== sent.to || other.data !== sent.data) {
            throw new Error("Your wallet replaced this transaction with a different one, so it won’t go through.");
          }
          return (await provider.getTransactionReceipt(other.hash))?.status === 1;
        }
        await sleep(systemClock, POLL_MS);
      }
      throw new Error("The transaction is still pending. Check your wallet for its status.");
    },
  };
}
