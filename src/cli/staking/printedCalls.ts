import { systemClock } from "../../base/runtime/clock.ts";
import { explained } from "../../l1/account.ts";
import { approvalOf } from "../../l1/staking/allowance.ts";
import { table, type Report } from "../output/report.ts";
import type { Account } from "./connection.ts";
import { requireTokens, spendingOf } from "./payment.ts";
import type { Call, Plan } from "./plan.ts";

/**
 * Returns the calls that a contract account must make for a plan, after a simulation. Such an account cannot sign a permit. The
 * approval is always included, because the allowance may change while the account's owners are signing.
 */
export async function callsFor(account: Account, { call, payment }: Plan): Promise<readonly Call[]> {
  if (payment === undefined) {
    await explained(account.client.provider.call({ ...call, from: account.address }), account.token.exact);
    return [call];
  }
  await requireTokens(account, call, payment);
  return [approvalOf(spendingOf(account, payment.spender), payment.amount), call];
}

/** The values are a batch file of Safe's Transaction Builder. */
export function describeCalls({ book, address }: Account, { title, afterCalls }: Plan, calls: readonly Call[]): Report {
  const transactions = calls.map(({ to, data }) => ({ to, value: "0", data }));
  const listed = transactions.map((each, index) => `Call ${String(index + 1)}\n${table(Object.entries(each))}`);
  const what = calls.length === 1 ? "this call" : "these calls in order, preferably as one batch";
  const request = `Nothing was sent. On chain ${String(book.chainId)}, have ${address} make ${what}:`;
  return {
    text: [request, ...listed, ...(afterCalls === undefined ? [] : [afterCalls])].join("\n\n"),
    value: {
      version: "1.0",
      chainId: String(book.chainId),
      createdAt: systemClock.wallMs(),
      meta: { name: title, description: afterCalls ?? "", createdFromSafeAddress: address },
      transactions,
    },
  };
}
