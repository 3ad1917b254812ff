import { id, isCallException, Signature, toBeHex, zeroPadValue, type TransactionReceipt } from "ethers";

import { allowanceOf, approvalOf, permitFor, type Spending } from "../../l1/allowance.ts";
import { isRangeTooLarge } from "../../l1/l1Logs.ts";
import { inRanges, RangeSize } from "../../l1/ranges.ts";
import { span } from "../../runtime/span.ts";
import { explained, TransactionError } from "../account.ts";
import { BrowserWalletError } from "../browserWallet/error.ts";
import { describeError } from "../failure.ts";
import { parseRevert } from "../revert.ts";
import { printNotice } from "../terminal.ts";
import type { Account } from "./connection.ts";
import { NotMinedError, signed, submit, type Call, type Waiting } from "./submission.ts";
import type { Payment } from "./transaction.ts";

/** One hour of L1 blocks. */
const RECENT_BLOCKS = 300;
const TRANSFER = id("Transfer(address,address,uint256)");

/** The payment failed, and so did revoking the approval, so the stake table may still take tokens. */
export class ApprovalLeftError extends Error {
  override readonly name = "ApprovalLeftError";
}

function spendingOf({ client, book, address }: Account): Spending {
  const { chainId, token, stakeTable } = book;
  return { provider: client.provider, chainId, token, owner: address, spender: stakeTable };
}

/**
 * Throws unless the account has enough tokens and the call would succeed with an approval. The contract transfers the
 * tokens last, so if only the transfer fails, all other checks have passed.
 */
export async function requireTokens(account: Account, call: Call, { amount }: Payment): Promise<void> {
  const { client, erc20, token, address } = account;
  const balance = await erc20.balanceOf(address);
  if (balance < amount) {
    throw new TransactionError(`this requires ${token.exact(amount)}, but ${address} has ${token.show(balance)}`);
  }
  const trying = client.provider.call({ ...call, from: address });
  const refusal = await trying.then(() => undefined, refusalOf);
  if (refusal !== undefined && !refusal.startsWith("ERC20")) await explained(trying, token.exact);
}

/** Returns the name of the contract error. An unknown error must have come from the token. */
function refusalOf(error: unknown): string {
  if (!isCallException(error)) return "";
  return parseRevert(error.data)?.name ?? "ERC20";
}

/** Returns a warning if the account has paid the same amount in the last hour. */
export async function earlierPayment(
  { client, book, address, token }: Account,
  amount: bigint,
): Promise<string | undefined> {
  const { provider } = client;
  const newest = await client.latestBlock();
  const from = newest.number - BigInt(RECENT_BLOCKS);
  const topics = [TRANSFER, zeroPadValue(address, 32), zeroPadValue(book.stakeTable, 32)];
  const read = (fromBlock: bigint, toBlock: bigint) =>
    provider.getLogs({ address: book.token, topics, fromBlock, toBlock });
  const range = { from: from < 0n ? 0n : from, to: newest.number, size: new RangeSize(), read, isRangeTooLarge };
  for await (const { found } of inRanges({ ...range, isBackward: true })) {
    const same = found.findLast(({ data }) => data === toBeHex(amount, 32));
    if (same === undefined) continue;
    const block = await provider.getBlock(same.blockNumber);
    const ago = span((Number(newest.timestamp) - (block?.timestamp ?? 0)) * 1_000);
    return `you paid ${token.exact(amount)} ${ago} ago, in transaction ${same.transactionHash}. This would be an additional payment`;
  }
  return undefined;
}

/** Approves exactly this amount for the stake table, pays, and revokes the approval if the payment fails. */
export async function pay(
  account: Account,
  call: Call,
  { amount, withPermit }: Payment,
  waiting: Waiting,
): Promise<TransactionReceipt> {
  const spending = spendingOf(account);
  const permit = withPermit && (await permitFor(spending, amount));
  if (withPermit !== undefined && permit !== undefined) {
    const signing = account.signer.signTypedData(permit.domain, permit.types, permit.values);
    const signature = Signature.from(await signed(account, signing, waiting));
    return submit(account, await withPermit(permit.deadline, signature), waiting);
  }
  let allowed = await allowanceOf(spending);
  try {
    if (allowed !== amount) {
      allowed = amount;
      await submit(account, approvalOf(spending, amount), waiting);
    }
    const receipt = await submit(account, call, waiting);
    if (takesTokens(account, receipt)) return receipt;
    // For example, a reward skips a validator that was slashed a moment ago.
    throw new TransactionError(`transaction ${receipt.hash} took no tokens from you`);
  } catch (error) {
    // If the approval is still pending or L1 is unreachable, assume that it takes effect.
    const left = mayBeMined(error) ? allowed : await allowanceOf(spending).catch(() => allowed);
    if (left > 0n) await revoke(account, waiting, error);
    throw error;
  }
}

function mayBeMined(error: unknown): boolean {
  return (
    error instanceof NotMinedError || (error instanceof BrowserWalletError && error.fault === "unknown-transaction")
  );
}

function takesTokens({ book }: Account, { logs }: TransactionReceipt): boolean {
  return logs.some(
    ({ address, topics, data }) => address.toLowerCase() === book.token && topics[0] === TRANSFER && BigInt(data) > 0n,
  );
}

/** This transaction is mined after any earlier one that is still pending. */
async function revoke(account: Account, waiting: Waiting, cause: unknown): Promise<void> {
  const spending = spendingOf(account);
  printNotice(`${describeError(cause)}\nRevoking the approval…`);
  try {
    // This must happen even if the user has stopped the payment.
    await submit(account, approvalOf(spending, 0n), { ...waiting, stop: new AbortController().signal });
  } catch (error) {
    throw new ApprovalLeftError(
      `${describeError(cause)}. The stake table ${spending.spender} may still take your tokens, because revoking the approval also failed: ${describeError(error)}`,
    );
  }
}
