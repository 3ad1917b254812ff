import {
  BaseWallet,
  isError,
  keccak256,
  type TransactionReceipt,
  type TransactionRequest,
  type TransactionResponse,
} from "ethers";

import { describeError } from "../../base/program/failure.ts";
import { busy, printNotice } from "../../base/program/terminal.ts";
import { systemClock } from "../../base/runtime/clock.ts";
import { aborted } from "../../base/runtime/timeLimit.ts";
import { explained, requireSuccess, TransactionError } from "../../l1/account.ts";
import { isL1Unavailable } from "../../l1/rpc/l1Errors.ts";
import { awaitReceipt } from "../../l1/rpc/receipt.ts";
import { NotConfirmedError } from "../output/confirm.ts";
import type { ReportOptions } from "../output/report.ts";
import type { Account } from "./connection.ts";
import { withMargin } from "./gas.ts";
import type { Call } from "./plan.ts";

/** When to warn that a transaction is slow. With a block every 12 seconds, most are mined much sooner. */
const LONG_MS = 60_000;

/** The outcome of a transaction is unknown. It may still be mined. */
export class NotMinedError extends Error {
  override readonly name = "NotMinedError";
  readonly transaction: string;

  /** Without a `cause`, the user stopped waiting. */
  constructor(transaction: string, cause?: unknown) {
    const state =
      cause === undefined
        ? "is still pending and cannot be recalled"
        : `may go through despite this error: ${describeError(cause)}`;
    super(`transaction ${transaction} ${state}. Check its outcome before you run this again, or you may pay twice`);
    this.transaction = transaction;
  }
}

/** The highest fee that the user has agreed to. */
export interface Fee {
  /** The gas of all transactions of the command together. */
  readonly gas: bigint;
  /** The part of `gas` for one approval, or for revoking it. */
  readonly approvalGas: bigint;
  readonly prices: Pick<TransactionRequest, "type" | "gasPrice" | "maxFeePerGas" | "maxPriorityFeePerGas">;
}

export interface Waiting extends ReportOptions {
  /** Aborts when the user wants to stop. */
  readonly stop?: AbortSignal;
  /** Caps the fee at signing time, whatever the endpoint suggests. Browser wallets set their own fee. */
  readonly fee?: Fee;
}

/** Simulates a call one last time, then signs it, sends it, and waits until it is mined. */
export async function submit(account: Account, call: Call, waiting: Waiting): Promise<TransactionReceipt> {
  const { client, signer, address, token } = account;
  await explained(client.provider.call({ ...call, from: address }), token.exact);
  const request = signer instanceof BaseWallet ? await explained(priced(signer, call, waiting), token.exact) : call;
  if (waiting.stop?.aborted === true) throw new NotConfirmedError("you cancelled");
  const sending =
    signer instanceof BaseWallet
      ? broadcast(account, await signer.signTransaction(request))
      : signed(account, signer.sendTransaction(request), waiting);
  const sent = await explained(sending, token.exact);
  printNotice(`sent transaction ${sent.hash}`);
  const cancel = systemClock.setTimer(LONG_MS, () => {
    printNotice(
      "The transaction has been pending for a minute, so its fee may be too low right now. It remains valid. You can keep waiting, or stop with Ctrl-C.",
    );
  });
  try {
    return await busy("Waiting for Ethereum", receiptOf(sent, waiting), waiting);
  } finally {
    cancel();
  }
}

async function broadcast({ client }: Account, transaction: string): Promise<TransactionResponse> {
  try {
    return await client.provider.broadcastTransaction(transaction);
  } catch (error) {
    // The response may have been lost. If the request was then repeated, this very transaction may have used the nonce.
    if (isL1Unavailable(error) || isError(error, "NONCE_EXPIRED"))
      throw new NotMinedError(keccak256(transaction), error);
    throw error;
  }
}

async function priced(signer: BaseWallet, call: Call, { fee }: Waiting): Promise<TransactionRequest> {
  const request = await signer.populateTransaction({ ...call, ...fee?.prices });
  const estimate = BigInt(request.gasLimit ?? 0);
  const gasLimit = fee?.gas ?? withMargin(estimate);
  if (estimate <= gasLimit) return { ...request, gasLimit };
  throw new TransactionError("the fee would be higher than quoted, so nothing was sent: run this again");
}

/** Waits for a signature. With a wallet, the user may stop before signing. */
export function signed<T>({ signer }: Account, signing: Promise<T>, waiting: Waiting): Promise<T> {
  if (signer instanceof BaseWallet) return signing;
  return unlessStopped(signing, waiting, () => new NotConfirmedError("also decline the request in your wallet"));
}

async function unlessStopped<T>(work: Promise<T>, { stop }: Waiting, error: () => Error): Promise<T> {
  if (stop === undefined) return work;
  return Promise.race([work, aborted(stop).then(() => Promise.reject(error()))]);
}

/** Waits until the transaction is mined, and keeps polling while L1 is unreachable. */
async function receiptOf(sent: TransactionResponse, { stop }: Waiting): Promise<TransactionReceipt> {
  const outcome = await awaitReceipt(sent, { clock: systemClock, signal: stop }).catch((error: unknown) => {
    throw new NotMinedError(sent.hash, error);
  });
  if (outcome === undefined) throw new NotMinedError(sent.hash);
  return requireSuccess(sent, outcome);
}
