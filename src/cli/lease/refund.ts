import { OptionError } from "../../base/program/options.ts";
import { TransactionError } from "../../l1/account.ts";
import { leasesAt } from "../../l1/contracts.ts";
import { developmentLessee } from "../../l1/developmentLessee.ts";
import { ownerOfLease } from "../../l1/leases.ts";
import { unlessReleased } from "../../l1/rpc/newerGetter.ts";
import { mapInBatches } from "../../l1/rpc/ranges.ts";
import { openLeaseFile } from "../../sdk/leaseFile.ts";
import { readBook, type Account, type AccountOptions } from "../staking/connection.ts";
import type { Plan } from "../staking/plan.ts";
import { sendTransaction } from "../staking/transaction.ts";
import { isLocal, requireSameNetwork, withNetwork, type NetworkOptions } from "./network.ts";
import { findOrdered } from "./record.ts";

interface Options extends NetworkOptions, Omit<AccountOptions, keyof NetworkOptions> {
  readonly id?: bigint;
  readonly lease: string;
}

/** `crema lease refund`. */
export async function refund(given: Options): Promise<void> {
  const options = withNetwork(given);
  const defaults = isLocal({ book: readBook(options) }) ? { defaultAccount: developmentLessee() } : {};
  await sendTransaction((account) => plan(account, options), { ...options, ...defaults });
}

async function plan(account: Account, { id: given, lease: path }: Options): Promise<Plan> {
  const { client, book, token } = account;
  const contract = leasesAt(book.leases, client.provider);
  const ids = given === undefined ? await idsIn(account, path) : [await known(account, given)];
  const amounts = await mapInBatches(ids, async (id) => {
    const amount = await unlessReleased(contract.refundable(id));
    if (amount === undefined) throw new OptionError(`${book.leases} is of release 0.1.0, which refunds nothing`);
    return { id, amount };
  });
  const [first, ...others] = amounts.filter(({ amount }) => amount > 0n);
  if (first === undefined) {
    throw new TransactionError(
      `there is nothing to refund for ${given === undefined ? path : `lease ${String(given)}`}: only days on which the light client was down are refunded, and each only once`,
      "LeasesNothingToRefund",
    );
  }
  const { id, amount } = first;
  const rest = others.map((each) => each.id);
  const more = rest.length === 0 ? "" : `More is owed for lease ${rest.join(" and ")}: run this again.`;
  return {
    title: `Refund ${token.exact(amount)} for lease ${String(id)} to ${await contract.owner(id)}`,
    terms: [["covers", "the days on which the light client was down, and all remaining days if it has retired"]],
    call: await contract.refund.populateTransaction(id),
    contract: "Leases",
    ...(more !== "" && { afterCalls: more }),
    event: "LeaseRefunded",
    done: (event) => {
      const [owner, paid] = [event("owner"), BigInt(event("amount"))];
      return {
        text: `${owner} received ${token.exact(paid)}. ${more}`.trimEnd(),
        value: { lease: id, owner, amount: token.plain(paid), stillOwed: rest },
      };
    },
  };
}

async function known({ client, book }: Account, id: bigint): Promise<bigint> {
  if ((await ownerOfLease(client.provider, book.leases, id)) !== undefined) return id;
  const advice = "If a further contract has sold it, name that one with --leases-book";
  throw new OptionError(`contract ${book.leases} has no lease ${String(id)}. ${advice}`);
}

/** A purchase that was interrupted, or that a contract account made, is not among the file's leases yet. */
async function idsIn(account: Account, path: string): Promise<readonly bigint[]> {
  const file = openLeaseFile(path);
  requireSameNetwork(account, file, path);
  const ordered = await findOrdered(account, file);
  return [...file.leases, ...(ordered === undefined ? [] : [ordered])].map(({ id }) => id);
}
