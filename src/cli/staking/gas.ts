import { hexlify, randomBytes } from "ethers";
import { z } from "zod";

import { quantity } from "../../base/codec/schemas.ts";
import { explained } from "../../l1/account.ts";
import { isL1Unavailable } from "../../l1/rpc/l1Errors.ts";
import { allowanceOf, approvalOf, type Spending } from "../../l1/staking/allowance.ts";
import type { Account } from "./connection.ts";
import type { Call } from "./plan.ts";

/** The gas that a transaction needs can change before it is mined. */
const MARGIN_PERCENT = 125n;
/**
 * The bound for a call that the node cannot simulate, in approvals. An approval writes one new slot, so its price follows
 * the forks. `register`, the costliest payment, takes about seven.
 */
const APPROVALS_PER_CALL = 10n;

const ran = z.object({ status: z.literal("0x1"), gasUsed: quantity, maxUsedGas: quantity.optional() });
const simulationSchema = z.tuple([z.object({ calls: z.tuple([ran, ran]) })]);

/** The gas of all transactions of a command. */
export interface GasQuote {
  readonly expected: bigint;
  readonly most: bigint;
  /** The part of `most` for one approval, or for revoking it. */
  readonly approvalMost: bigint;
}

export function withMargin(estimate: bigint): bigint {
  return (estimate * MARGIN_PERCENT) / 100n;
}

export async function quoteCall({ client, address, token }: Account, call: Call): Promise<GasQuote> {
  const expected = await explained(client.provider.estimateGas({ ...call, from: address }), token.exact);
  return { expected, most: withMargin(expected), approvalMost: 0n };
}

/**
 * Quotes a call that takes tokens, together with its approval. The maximum has room for two approvals, which covers either
 * revoking the first one, or a permit and its nonce.
 */
export async function quotePayment(
  account: Account,
  spending: Spending,
  call: Call,
  amount: bigint,
): Promise<GasQuote> {
  // Nobody has approved a random spender, so this is the highest price of an approval.
  const approval = await quoteCall(account, approvalOf({ ...spending, spender: hexlify(randomBytes(20)) }, amount));
  const gas =
    (await allowanceOf(spending)) >= amount
      ? (await quoteCall(account, call)).expected
      : ((await simulateAfter(account, approvalOf(spending, amount), call)) ?? APPROVALS_PER_CALL * approval.expected);
  return { expected: gas + approval.expected, most: withMargin(gas) + 2n * approval.most, approvalMost: approval.most };
}

/** Returns the gas that `call` needs after `first`, or undefined if the node does not serve `eth_simulateV1`. */
async function simulateAfter({ client, address }: Account, first: Call, call: Call): Promise<bigint | undefined> {
  const calls = [first, call].map(({ to, data }) => ({ from: address, to, data }));
  try {
    const { result } = await client.endpoints.ask("eth_simulateV1", [{ blockStateCalls: [{ calls }] }, "latest"]);
    const second = simulationSchema.safeParse(result).data?.[0].calls[1];
    // A transaction needs its gas before refunds, which are at most a fifth of it (EIP-3529).
    return second && (second.maxUsedGas ?? (second.gasUsed * 5n) / 4n);
  } catch (error) {
    if (isL1Unavailable(error)) return undefined;
    throw error;
  }
}
