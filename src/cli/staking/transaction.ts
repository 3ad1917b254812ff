import { BaseWallet, formatEther, type TransactionReceipt } from "ethers";

import { onSignals, STOP_SIGNALS } from "../../base/program/signals.ts";
import { busy, printNotice, lineWidth } from "../../base/program/terminal.ts";
import { systemClock, type CancelTimer } from "../../base/runtime/clock.ts";
import { explained, TransactionError } from "../../l1/account.ts";
import { contractInterface } from "../../l1/contracts.ts";
import { confirm } from "../output/confirm.ts";
import { ether } from "../output/format.ts";
import { paragraphs, report, type Report } from "../output/report.ts";
import { withAccount, type Account, type AccountOptions } from "./connection.ts";
import { quoteCall, quotePayment } from "./gas.ts";
import { earlierPayment, pay, requireTokens, spendingOf } from "./payment.ts";
import type { EventValues, Plan, Planner } from "./plan.ts";
import { callsFor, describeCalls } from "./printedCalls.ts";
import { submit, type Fee } from "./submission.ts";

/** Signals within this time count as one. Under npm, a Ctrl-C arrives twice: from the terminal, and forwarded. */
const REPEAT_MS = 1_000;

/** Checks and explains a command's transaction, asks for confirmation, sends it, and prints the result. */
export async function sendTransaction<O extends AccountOptions>(planOf: Planner<O>, options: O): Promise<void> {
  const result = await withAccount(options, async (account) => {
    const planning = explained(planOf(account, options), account.token.exact);
    const plan = await busy("Querying Ethereum", planning, options);
    const { text, value } = await (options.callsFor === undefined ? execute : prepare)(account, options, plan);
    return { text, value: account.warning === undefined ? value : { ...value, warnings: [account.warning] } };
  });
  report(options, result);
}

/** Checks and explains a plan, and leaves it to the owners of a contract account to agree. */
async function prepare(account: Account, options: AccountOptions, plan: Plan): Promise<Report> {
  const calls = await busy("Simulating the transaction", callsFor(account, plan), options);
  const final = plan.phrase === undefined ? [] : [["ATTENTION", "this cannot be undone"] as const];
  const earlier = await busy("Querying Ethereum", repetitionOf(account, plan), options);
  const terms = [...plan.terms, ...final, ...earlier, ...doubtsOf(account, plan)];
  printNotice(`\n${plan.title}\n\n${paragraphs(terms, lineWidth())}\n`);
  // A purchase must not be made without its key, so there are no calls unless that is saved.
  if (options.dryRun === true) return dryRunOf(plan, terms);
  await plan.beforeSending?.();
  return describeCalls(account, plan, calls);
}

function dryRunOf({ title }: Plan, terms: Plan["terms"]): Report {
  return { text: "nothing was sent", value: { dryRun: true, title, terms: Object.fromEntries(terms) } };
}

async function execute(account: Account, options: AccountOptions, plan: Plan): Promise<Report> {
  const { title, payment, call } = plan;
  const checked = await busy("Simulating the transaction", check(account, plan), options);
  const terms = [...plan.terms, ...checked.terms, ...doubtsOf(account, plan)];
  printNotice(`\n${title}\n\n${paragraphs(terms, lineWidth())}\n`);
  if (options.dryRun === true) return dryRunOf(plan, terms);
  if (options.yes !== true) await confirm(plan.phrase);
  await requireUnchanged(account, checked);
  await plan.beforeSending?.();
  account.explain?.(title, terms);
  const receipt = await untilStopped((stop) => {
    const waiting = { ...options, stop, fee: checked.fee };
    return payment === undefined ? submit(account, call, waiting) : pay(account, call, payment, waiting);
  });
  const { text, value } = await plan.done(valuesOf(receipt, plan));
  const { hash, blockNumber, fee } = receipt;
  return {
    text: `${text}\n(transaction ${hash})`,
    value: { ...value, transaction: hash, block: blockNumber, fee: formatEther(fee) },
  };
}

/** Repeats the warning next to the prompt, and on a wallet's page, if tokens go to contracts that may be forged. */
function doubtsOf({ warning, book }: Account, { payment }: Plan): Plan["terms"] {
  if (warning === undefined || payment === undefined) return [];
  const risk = `the endpoint cannot show how stake table ${book.stakeTable} was created. If it is forged, you lose what you pay`;
  return [["NOT CHECKED", `${risk}. Compare this address with one from a source that you trust`]];
}

/** A signal aborts the work, which can then revoke an approval. A later Ctrl-C or SIGTERM kills the process. */
async function untilStopped<T>(work: (stop: AbortSignal) => Promise<T>): Promise<T> {
  const control = new AbortController();
  let cancel: CancelTimer | undefined;
  const stop = (): void => {
    if (control.signal.aborted) return;
    cancel = systemClock.setTimer(REPEAT_MS, releaseStops);
    control.abort();
  };
  // If the terminal is closed, a failed write must not crash the process before it has revoked an approval.
  const ignore = (): void => undefined;
  process.stderr.on("error", ignore);
  const releaseStops = onSignals(STOP_SIGNALS, stop);
  const releaseHangUp = onSignals(["SIGHUP"], stop);
  try {
    return await work(control.signal);
  } finally {
    cancel?.();
    process.stderr.off("error", ignore);
    releaseStops();
    releaseHangUp();
  }
}

interface Checked {
  /** Additional facts for the user. */
  readonly terms: Plan["terms"];
  /** Number of transactions that the account has sent. */
  readonly sent: number;
  readonly fee: Fee;
  /** The maximum gas price. */
  readonly priceMax: bigint;
}

/** Makes sure that the transaction can succeed. */
async function check(account: Account, plan: Plan): Promise<Checked> {
  const { call, payment } = plan;
  const { client, signer, address, token, erc20 } = account;
  const { provider } = client;
  const [sent, mined] = await Promise.all([
    provider.getTransactionCount(address, "pending"),
    provider.getTransactionCount(address, "latest"),
  ]);
  if (sent > mined) {
    throw new TransactionError(
      `${address} has a pending transaction, and a new one would queue behind it. If it came from this command, wait for its outcome, or you will pay twice`,
    );
  }
  if (payment !== undefined) await requireTokens(account, call, payment);
  const gas = await (payment === undefined
    ? quoteCall(account, call)
    : quotePayment(account, spendingOf(account, payment.spender), call, payment.amount));
  const [{ gasPrice, maxFeePerGas, maxPriorityFeePerGas }, wei, tokens, earlier] = await Promise.all([
    provider.getFeeData(),
    provider.getBalance(address),
    erc20.balanceOf(address),
    repetitionOf(account, plan),
  ]);
  const priceMax = maxFeePerGas ?? gasPrice ?? 0n;
  const most = gas.most * priceMax;
  if (wei < most) {
    throw new TransactionError(`the fee can be up to ${ether(most)}, but ${address} has ${ether(wei)}`);
  }
  return {
    terms: [
      [
        "fee",
        `about ${ether(gas.expected * (gasPrice ?? 0n))}${signer instanceof BaseWallet ? `, and at most ${ether(most)}` : ""}`,
      ],
      ["your account", `${address}, with ${token.show(tokens)} and ${ether(wei)}`],
      ...earlier,
    ],
    sent,
    priceMax,
    fee: {
      gas: gas.most,
      approvalGas: gas.approvalMost,
      prices: maxFeePerGas === null ? { type: 0, gasPrice } : { type: 2, maxFeePerGas, maxPriorityFeePerGas },
    },
  };
}

/** Warns if the account has just paid the stake table the same amount. */
async function repetitionOf(account: Account, { payment }: Plan): Promise<Plan["terms"]> {
  if (payment === undefined || payment.spender !== undefined) return [];
  const earlier = await earlierPayment(account, payment.amount);
  return earlier === undefined ? [] : [["ATTENTION", earlier]];
}

/** The user may have taken an hour to confirm, or confirmed the same transaction in two terminals. */
async function requireUnchanged({ client, address }: Account, { sent, priceMax }: Checked): Promise<void> {
  const [count, newest] = await Promise.all([
    client.provider.getTransactionCount(address, "pending"),
    client.provider.getBlock("latest"),
  ]);
  if (count !== sent) {
    throw new TransactionError(
      `${address} has sent another transaction in the meantime, so this one was not sent. Check what that transaction did before you run this again, or you may pay twice`,
    );
  }
  if ((newest?.baseFeePerGas ?? 0n) > priceMax) {
    throw new TransactionError("fees have risen above the quoted maximum, so nothing was sent: run this again");
  }
}

function valuesOf({ hash, logs }: TransactionReceipt, { event, contract, call }: Plan): EventValues {
  const abi = contractInterface(contract ?? "StakeTable");
  const own = logs.filter(({ address }) => address.toLowerCase() === call.to.toLowerCase());
  const found = own.map((log) => abi.parseLog(log)).find((log) => log?.name === event);
  if (found === undefined || found === null) throw new TransactionError(`L1 transaction ${hash} did not emit ${event}`);
  return (name) => String(found.args.getValue(name));
}
