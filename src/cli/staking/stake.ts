import { getAddress } from "ethers";

import { OptionError } from "../../base/program/options.ts";
import { when } from "../../base/runtime/when.ts";
import { TransactionError } from "../../l1/account.ts";
import type { Ticket } from "../../l1/staking/stakeData.ts";
import { dueOf, isOpen, sharesFor, SLIPPAGE, type Due } from "../../l1/staking/stakeRules.ts";
import { iso, type Token } from "../output/format.ts";
import type { Account, AccountOptions, Readable } from "./connection.ts";
import type { Plan } from "./plan.ts";
import { commissionOf, validatorWithTerms, nameOf, noticesOf, now, payoutOf, riskOf, unbondingOf } from "./terms.ts";

interface PoolOptions extends AccountOptions {
  readonly validator: number;
  readonly amount: string;
}

interface UndelegateOptions extends AccountOptions {
  readonly validator: number;
  readonly amount?: string;
  readonly all?: boolean;
}

interface TicketOptions extends AccountOptions {
  readonly ticket: number;
}

export async function delegate(account: Account, options: PoolOptions): Promise<Plan> {
  const { table, token, stakes } = account;
  const id = options.validator;
  const amount = token.parse(options.amount);
  const [{ validator, terms }, all] = await Promise.all([validatorWithTerms(account, id), stakes.validators()]);
  const [notices, lastHeight] = await Promise.all([stakes.notices(id), stakes.lastHeight()]);
  const namesakes = all.find((each) => each.id === id)?.namesakes ?? [];
  const backMs = now(terms) + terms.unbondingMs;
  const shares = sharesFor(amount, validator.stake, validator.shares);
  const least = shares - shares / SLIPPAGE - 1n;
  return {
    title: `Stake ${token.exact(amount)} with ${nameOf(validator)}`,
    terms: [
      [
        "rewards",
        `${validator.hasSeat ? "" : "none as long as the validator has no seat. Then "}paid by rollups that lease bandwidth, and not guaranteed. The operator keeps ${commissionOf(validator)}`,
      ],
      ["you get it back", `${unbondingOf(terms)} after you undelegate: on ${when(backMs)} at the earliest`],
      ["you can lose", riskOf(terms, amount, backMs, token)],
      ["the operator", `has staked ${token.show(validator.own)} here. Choose one that you trust`],
      ...noticesOf(validator, notices),
      ...(lastHeight === null
        ? []
        : [["ENDING", `this deployment ends with block ${lastHeight}, and pays no rewards after that`] as const]),
      ...(namesakes.length === 0
        ? []
        : [
            [
              "ATTENTION",
              `its name looks like that of validator ${namesakes.join(" and ")}: which one do you mean?`,
            ] as const,
          ]),
    ],
    call: await table.delegate.populateTransaction(id, amount, least),
    payment: {
      amount,
      withPermit: (deadline, { v, r, s }) =>
        table.delegateWithPermit.populateTransaction(id, amount, least, deadline, v, r, s),
    },
    afterCalls:
      "The call fails if rewards raise the price of a share by 0.1% in the meantime. In that case, run this again.",
    event: "Delegated",
    done: () => ({
      text: `You staked ${token.exact(amount)} with ${nameOf(validator)}.`,
      value: { validator: id, owner: account.address, amount: token.plain(amount) },
    }),
  };
}

export async function planUndelegate(account: Account, options: UndelegateOptions): Promise<Plan> {
  const { table, token, address } = account;
  const id = options.validator;
  if ((options.amount === undefined) === (options.all !== true)) throw new OptionError("pass either --amount or --all");
  const [{ validator, terms }, owned] = await Promise.all([
    validatorWithTerms(account, id),
    table.sharesOf(address, id),
  ]);
  const worth = await table.toAssets(id, owned);
  const given = options.amount === undefined ? worth : token.parse(options.amount);
  // Treat the rounded amount that `stake show` prints as the entire stake.
  const isAll = token.show(given) === token.show(worth);
  const amount = isAll ? worth : given;
  if (worth === 0n || amount > worth) {
    throw new TransactionError(`${address} has ${token.show(worth)} staked with validator ${String(id)}`);
  }
  const wanted = isAll ? owned : sharesFor(amount, validator.stake, validator.shares);
  const backMs = (validator.exitedAtMs ?? now(terms)) + terms.unbondingMs;
  const isAtOnce = validator.isSettled || backMs <= now(terms);
  return {
    title: `Take ${token.show(amount)} out of ${nameOf(validator)}${isAll ? ", which is everything" : ""}`,
    terms: isAtOnce
      ? [["you get it back", "as soon as you withdraw the ticket"]]
      : [
          ["you get it back", `on ${when(backMs)}, when you can withdraw the ticket`],
          [
            "until then",
            `it earns nothing, and can still be slashed, which can delay the withdrawal by another ${unbondingOf(terms)}. You cannot cancel this`,
          ],
          ["you can lose", riskOf(terms, amount, backMs, token)],
        ],
    ...(isAll && { phrase: "take out everything" }),
    call: await table.undelegate.populateTransaction(id, wanted < owned ? wanted : owned),
    afterCalls: "Afterwards, `stake show` lists the ticket.",
    event: "Undelegated",
    done: async (event) => {
      const number = BigInt(event("ticket"));
      const { unlockAt } = await table.ticket(number);
      const [paid, fromMs] = [BigInt(event("amount")), Number(unlockAt) * 1_000];
      return {
        text: `You have ticket ${String(number)} for ${token.show(paid)}, payable from ${when(fromMs)}: \`stake withdraw --ticket ${String(number)}\``,
        value: { ticket: Number(number), validator: id, amount: token.plain(paid), payableFrom: iso(fromMs) },
      };
    },
  };
}

async function ticketOf({ stakes }: Readable, number: number): Promise<Ticket> {
  const found = await stakes.ticket(BigInt(number));
  if (found !== undefined) return found;
  throw new TransactionError(`there is no ticket ${String(number)}, or it has already been paid`);
}

function slashTerms({ amount }: Ticket, due: Due, token: Token): Plan["terms"] {
  return due.amount === amount ? [] : [["slashed", `it was originally worth ${token.show(amount)}`]];
}

export async function withdraw(account: Account, options: TicketOptions): Promise<Plan> {
  const { table, token } = account;
  const found = await ticketOf(account, options.ticket);
  const { validator, terms } = await validatorWithTerms(account, found.id);
  const due = dueOf(found, validator, terms, now(terms));
  return {
    title: `Pay ticket ${String(options.ticket)}: ${token.show(due.amount)} to ${found.owner}`,
    terms: slashTerms(found, due, token),
    call: await table.withdraw.populateTransaction(options.ticket),
    event: "Withdrawn",
    done: (event) => {
      const [paid, burned] = [BigInt(event("paid")), BigInt(event("burned"))];
      const loss = burned === 0n ? "" : ` ${token.show(burned)} was slashed.`;
      return {
        text: `${found.owner} received ${token.show(paid)}.${loss}`,
        value: { ticket: options.ticket, owner: found.owner, paid: token.plain(paid), burned: token.plain(burned) },
      };
    },
  };
}

export async function transferTicket(
  account: Account,
  options: TicketOptions & { readonly recipient: string },
): Promise<Plan> {
  const { table, token, book, address } = account;
  const [number, recipient] = [String(options.ticket), getAddress(options.recipient)];
  const found = await ticketOf(account, options.ticket);
  const own: readonly string[] = [address.toLowerCase(), ...Object.values(book).map(String)];
  if (own.includes(options.recipient)) {
    throw new OptionError(
      `${recipient} cannot receive the ticket: it is your own account or one of the network's contracts`,
    );
  }
  const { validator, terms } = await validatorWithTerms(account, found.id);
  const due = dueOf(found, validator, terms, now(terms));
  return {
    title: `Give ticket ${number} to ${recipient}`,
    terms: [
      ["you give away", `${payoutOf(due, token)}, payable from ${when(due.fromMs)}`],
      ...slashTerms(found, due, token),
      [
        "if it is wrong",
        "the ticket cannot be recovered. Compare the whole address with the one that its owner gave you",
      ],
    ],
    phrase: `give away ticket ${number}`,
    call: await table.transferTicket.populateTransaction(options.ticket, recipient),
    event: "TicketTransferred",
    done: () => ({
      text: `Ticket ${number} now belongs to ${recipient}.`,
      value: { ticket: options.ticket, owner: recipient, amount: token.plain(due.amount) },
    }),
  };
}

export async function reward(account: Account, options: PoolOptions): Promise<Plan> {
  const { table, token } = account;
  const id = options.validator;
  const amount = token.parse(options.amount);
  const { validator, terms } = await validatorWithTerms(account, id);
  // The contract skips such a pool without an error.
  if (!isOpen(validator) || validator.stake < terms.minSeatStake) {
    const least = token.show(terms.minSeatStake);
    throw new TransactionError(
      `validator ${String(id)} gets no rewards: it has exited, was slashed, or has less than ${least} of stake`,
    );
  }
  return {
    title: `Give ${token.exact(amount)} to ${nameOf(validator)} and its delegators`,
    terms: [
      ["you lose", "all of it: a reward is a gift"],
      ["the operator", `gets ${commissionOf(validator)} of it`],
    ],
    call: await table.reward.populateTransaction([id], [amount]),
    payment: { amount },
    event: "Rewarded",
    done: () => ({
      text: `Validator ${String(id)} and its delegators received ${token.exact(amount)}.`,
      value: { validator: id, amount: token.plain(amount) },
    }),
  };
}
