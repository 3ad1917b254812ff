import { BaseContract, type Provider } from "ethers";

import type { DevelopmentToken, StakeTable } from "../contracts.ts";
import { atOneBlock } from "../rpc/atOneBlock.ts";
import { mapInBatches, numbersFrom } from "../rpc/ranges.ts";
import type { AddressBook } from "./addressBook.ts";
import { readTicketCount } from "./ticketCount.ts";

/** The number of validators that are added up, the oldest first, and how many of them one call reads. */
const VALIDATORS_MAX = 1_000;
const LISTED_MAX = 100;
/** The number of tickets that are added up, the oldest first. A constructor's records come before everybody else's. */
const TICKETS_MAX = 100;

const VALIDATOR =
  "tuple(address operator, uint48 exitedAt, uint48 slashedAt, bytes32 keyHash, uint128 assets, uint128 shares, uint16 commission, uint16 nextCommission, uint48 nextCommissionAt, uint64 penalty, uint8 seat, bool settled, bytes32 name, bytes32 website)";
/** The page has no compiled contracts. */
const STAKE_TABLE = [
  "function validatorCount() view returns (uint32)",
  `function list(uint32[] ids) view returns (tuple(${VALIDATOR} validator, uint256 own, uint256 penalty, uint256 highestPenalty)[])`,
  "function ticket(uint256 number) view returns (tuple(address owner, uint32 id, uint48 openedAt, uint48 unlockAt, uint128 amount))",
];
const TOKEN = ["function balanceOf(address account) view returns (uint256)"];

/**
 * Looks for records that a stake table cannot have made itself. A genuine one always holds the tokens for its pools, bonds and
 * tickets. Returns what is wrong, if anything. `valueOf` gives the table's immutables.
 */
export function shortfallOf(
  provider: Provider,
  book: Pick<AddressBook, "stakeTable" | "token">,
  valueOf: (name: string) => bigint,
): Promise<string | undefined> {
  const table = BaseContract.from<StakeTable>(book.stakeTable, STAKE_TABLE, provider);
  const token = BaseContract.from<DevelopmentToken>(book.token, TOKEN, provider);
  return atOneBlock(provider, async (blockTag) => {
    const [validators, held] = await Promise.all([
      table.validatorCount({ blockTag }).then(Number),
      token.balanceOf(book.stakeTable, { blockTag }),
    ]);
    const count = (await readTicketCount(provider, book.stakeTable, validators, blockTag)) ?? TICKETS_MAX;
    // Number 0 and the next number are unused, and are read in case a constructor left the count as it was.
    const ids = numbersFrom(0, Math.min(validators + 1, VALIDATORS_MAX));
    const pages = await mapInBatches(numbersFrom(0, Math.ceil(ids.length / LISTED_MAX) - 1), (index) =>
      table.list(ids.slice(index * LISTED_MAX, (index + 1) * LISTED_MAX), { blockTag }),
    );
    const tickets = await mapInBatches(numbersFrom(0, Math.min(count + 1, TICKETS_MAX)), (number) =>
      table.ticket(number, { blockTag }),
    );
    let owed = tickets.reduce((sum, { amount }) => sum + amount, 0n);
    for (const { validator, own } of pages.flat()) {
      const { operator, assets, slashedAt, settled } = validator;
      if (own > assets) return `the operator ${operator} has shares for more than its whole pool`;
      const hasBond = BigInt(operator) !== 0n && !settled;
      owed += assets + (hasBond ? valueOf("BOND") - (slashedAt === 0n ? 0n : valueOf("REPORTER_REWARD")) : 0n);
    }
    return owed > held ? "the stake table owes more tokens than it holds" : undefined;
  });
}
