import { formatUnits, parseUnits } from "ethers";

import { OptionError } from "../../base/program/options.ts";
import { BASIS_POINTS, WAD } from "../../l1/staking/stakeRules.ts";

/**
 * All networks use tokens with 18 decimals. If this were read from L1, a dishonest endpoint could return 24 and turn
 * ten tokens into ten million.
 */
const DECIMALS = 18;
const DIGITS_SHOWN = 4;
const SYMBOL_LENGTH_MAX = 16;
const ETHER_DIGITS = 2;

/** The stake token. */
export interface Token {
  readonly symbol: string;
  /** Parses an amount such as `1500.5`. */
  readonly parse: (text: string) => bigint;
  /** Formats an amount such as `1500.5`. */
  readonly plain: (amount: bigint) => string;
  /** Formats a payment at full precision: `1,500.5 CREMA`. */
  readonly exact: (amount: bigint) => string;
  /** Like `exact`, but rounds to four decimals, because shares are often worth slightly less than was paid. */
  readonly show: (amount: bigint) => string;
}

export function createToken(name: string): Token {
  // The symbol comes from the token contract, so strip any control characters.
  const symbol = name.replace(/\p{C}/gu, "").slice(0, SYMBOL_LENGTH_MAX);
  const plain = (amount: bigint): string => formatUnits(amount, DECIMALS).replace(/\.0$/, "");
  const exact = (amount: bigint): string => {
    const [whole = "", fraction] = plain(amount).split(".");
    return `${grouped(whole)}${fraction === undefined ? "" : `.${fraction}`} ${symbol}`;
  };
  const unit = 10n ** BigInt(DECIMALS - DIGITS_SHOWN);
  return {
    symbol,
    plain,
    exact,
    parse: (text) => {
      try {
        return parseUnits(text, DECIMALS);
      } catch {
        throw new OptionError(`${text} has too many decimal places: ${symbol} supports ${String(DECIMALS)}`);
      }
    },
    show: (amount) => exact(amount < unit ? amount : ((amount + unit / 2n) / unit) * unit),
  };
}

function grouped(digits: string): string {
  return new Intl.NumberFormat("en-US").format(BigInt(digits));
}

/** Formats an amount of ether with two significant digits, rounded up. */
export function ether(wei: bigint): string {
  const unit = 10n ** BigInt(Math.max(0, wei.toString().length - ETHER_DIGITS));
  return `${formatUnits(((wei + unit - 1n) / unit) * unit).replace(/\.0$/, "")} ether`;
}

/** Formats a fraction, such as `5%`. */
export function percent(part: number): string {
  return `${String(Number((part * 100).toFixed(2)))}%`;
}

/** Formats a fraction of 1e18 as a percentage, rounded up. */
export function penalty(part: bigint): string {
  return percent(Number((part * BASIS_POINTS + WAD - 1n) / WAD) / Number(BASIS_POINTS));
}

/** Formats a time as ISO 8601. */
export function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}
