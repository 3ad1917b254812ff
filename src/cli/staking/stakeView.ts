import { formatEther, getAddress } from "ethers";

import { setExitCode } from "../../base/program/exit.ts";
import { busy } from "../../base/program/terminal.ts";
import { when } from "../../base/runtime/when.ts";
import { mapInBatches } from "../../l1/rpc/ranges.ts";
import { dueOf } from "../../l1/staking/stakeRules.ts";
import { ether, iso, type Token } from "../output/format.ts";
import { table } from "../output/report.ts";
import { withL1, type L1Options, type Readable } from "./connection.ts";
import { nameOf, noticesOf, now, payoutOf, slashOf } from "./terms.ts";
import { reportWithWarnings } from "./warnings.ts";

/** A billionth of the stake. */
const DUST_DIVISOR = 1_000_000_000n;
const EXIT_INCOMPLETE = 1;

/** `crema stake show`. */
export async function showStake(options: L1Options & { readonly owner: string }): Promise<void> {
  const owner = getAddress(options.owner);
  await withL1(options, async (l1) => {
    const { token } = l1;
    const found = await busy("Reading the account's stake", read(l1, owner), options);
    const { balance, wei, stakes, tickets, gap, unsearched } = found;
    const rows: (readonly [string, string])[] = [
      ["account", `${owner}, with ${token.show(balance)} and ${ether(wei)}`],
      ...stakes.map(({ validator, name, amount, rewards, slash, notices }): [string, string] => [
        nameOf({ id: validator, name }),
        [
          `${token.show(amount)}${gainOf(amount, rewards, token)}`,
          ...(slash === undefined ? [] : [`SLASHED: ${slash}`]),
          ...notices,
        ].join("; "),
      ]),
      ...tickets.map(({ ticket, validator, amount, least, fromMs, isOpen, isReady, slash }): [string, string] => [
        `ticket ${String(ticket)}`,
        isOpen
          ? `${payoutOf({ least, amount }, token)} from validator ${String(validator)}, once its slash is settled, on ${when(fromMs)} at the earliest; SLASHED: ${slash ?? ""}`
          : `${token.show(amount)} from validator ${String(validator)}, ${isReady ? "payable now" : `payable from ${when(fromMs)}`}`,
      ]),
    ];
    const warnings = gap === undefined || stakes.length === 0 ? [] : [`rewards are unknown, because ${gap}`];
    if (gap !== undefined && unsearched !== undefined) {
      rows.push(["INCOMPLETE", `${unsearched} were not searched`]);
      warnings.push(`the account may own more: ${unsearched} were not searched, because ${gap}`);
      // A script must not take this list for the whole.
      setExitCode(EXIT_INCOMPLETE);
    } else if (stakes.length === 0 && tickets.length === 0) rows.push(["stake", "none"]);
    const result = {
      text: table(rows),
      value: {
        owner,
        balance: token.plain(balance),
        ether: formatEther(wei),
        stakes: stakes.map(({ amount, rewards, slash = null, notices, ...stake }) => ({
          ...stake,
          ...(notices.length > 0 && { notices }),
          amount: token.plain(amount),
          rewards: rewards === undefined ? null : token.plain(rewards),
          slash,
        })),
        tickets: tickets.map(({ amount, least, fromMs, isOpen, slash = null, ...ticket }) => ({
          ...ticket,
          amount: token.plain(amount),
          leastAmount: token.plain(least),
          slash,
          payableFrom: iso(fromMs),
          isFinal: !isOpen,
        })),
      },
    };
    reportWithWarnings(options, result, warnings);
  });
}

/** Ignores tiny differences, because shares are rounded down. */
function gainOf(amount: bigint, rewards: bigint | undefined, token: Token): string {
  if (rewards === undefined) return ", including any rewards, whose amount is unknown";
  return rewards * DUST_DIVISOR > amount ? `, of which ${token.show(rewards)} are rewards` : "";
}

async function read({ stakes: source }: Readable, owner: string) {
  const [holdings, terms] = await Promise.all([source.holdings(owner), source.terms()]);
  const { validators, gap, unsearched } = holdings;
  const of = (id: number) => validators.find((validator) => validator.id === id);
  return {
    gap,
    unsearched,
    balance: holdings.balance,
    wei: holdings.ether,
    stakes: await mapInBatches(holdings.delegations, async ({ id, worth, rewards }) => {
      const validator = of(id);
      const notices = validator === undefined ? [] : noticesOf(validator, await source.notices(id));
      return {
        validator: id,
        name: validator?.name ?? "",
        amount: worth,
        rewards,
        slash: validator && slashOf(validator, terms),
        notices: notices.map(([label, text]) => `${label}: ${text}`),
      };
    }),
    tickets: holdings.tickets.map((ticket) => {
      const validator = of(ticket.id);
      const due = dueOf(ticket, validator, terms, now(terms));
      const isReady = !due.isOpen && due.fromMs <= now(terms);
      const slash = due.isOpen && validator !== undefined ? slashOf(validator, terms) : undefined;
      return { ticket: Number(ticket.number), validator: ticket.id, ...due, isReady, slash };
    }),
  };
}
