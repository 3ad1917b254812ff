import { parseUnits } from "ethers/utils";

import {
  FieldError,
  readConfig,
  records,
  type RecordTable,
  type Relation,
  type Sources,
  type Table,
  type Values,
} from "../base/config/configTable.ts";
import { address, httpUrl, integer, list, optional, port, text } from "../base/config/fieldParsers.ts";
import { LEASE_RELATION, SHARED_FIELDS } from "../base/program/sharedSettings.ts";

const CHAINS_MAX = 16;
const PAIRS_MAX = 256;
const TAKERS_MAX = 1_000;
/** The number of decimal places in a price. */
export const PRICE_DECIMALS = 18;

/** Parses a decimal number into units of 10^-18. */
export const decimal = (value: string): bigint => {
  if (!/^\d{1,30}(\.\d{1,18})?$/.test(value)) throw new FieldError("expected a number such as 1800.25");
  return parseUnits(value, PRICE_DECIMALS);
};

/** A chain on which the market maker trades. */
export const CHAIN_FIELDS = {
  name: { description: "name of the chain in pairs and logs", parse: text(32) },
  rpcUrl: { description: "RPC endpoint that serves only blocks confirmed by Crema", parse: httpUrl },
  escrow: { description: "address of Swaps", parse: address },
  maxFeeGwei: { description: "maximum fee per gas", parse: decimal, default: "100" },
} as const satisfies RecordTable;

/** A trading pair, in one direction. */
export const PAIR_FIELDS = {
  name: { description: "name in the price feed and in log lines", parse: text(64) },
  paysChain: { description: "the chain on which the taker pays", parse: text(32) },
  paysToken: { description: "the token that the taker pays", parse: address },
  getsChain: { description: "the chain on which the taker is paid", parse: text(32) },
  getsToken: { description: "the token that the taker gets", parse: address },
  price: {
    description: "tokens received per token paid; leave empty to use the price feed",
    parse: optional(decimal),
    default: "",
  },
  spreadBasisPoints: { description: "the market maker's margin", parse: integer(0, 9_999), default: "10" },
  amountMin: {
    description: "minimum tokens that a taker receives per swap; the spread must cover the gas",
    parse: decimal,
  },
  amountMax: { description: "maximum tokens that a taker receives per swap", parse: decimal },
  lockedMax: { description: "maximum tokens in the pair's swaps that have not paid you yet", parse: decimal },
} as const satisfies RecordTable;

export const MARKET_MAKER_FIELDS = {
  ...SHARED_FIELDS,
  keyFile: {
    env: "CREMA_MARKET_MAKER_KEY_FILE",
    description: "key of the account that holds the tokens: private key or encrypted JSON keystore; chmod 600",
    parse: text(),
    isPath: true,
  },
  passwordFile: {
    env: "CREMA_MARKET_MAKER_PASSWORD_FILE",
    description: "password of an encrypted keystore; chmod 600",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  dataDir: {
    env: "CREMA_MARKET_MAKER_DATA_DIR",
    description: "directory that stores open swaps and their secrets; never restore it from a backup",
    parse: text(),
    isPath: true,
  },
  chains: {
    env: "CREMA_MARKET_MAKER_CHAINS",
    description: "the chains: name, rpcUrl, escrow, maxFeeGwei",
    parse: records(CHAIN_FIELDS, CHAINS_MAX),
  },
  pairs: {
    env: "CREMA_MARKET_MAKER_PAIRS",
    description:
      "the trading pairs: name, paysChain, paysToken, getsChain, getsToken, price, spreadBasisPoints, amountMin, amountMax, lockedMax",
    parse: records(PAIR_FIELDS, PAIRS_MAX),
  },
  priceFeed: {
    env: "CREMA_MARKET_MAKER_PRICE_FEED",
    description: 'file or URL with {"time": "2026-01-31T12:00:00Z", "prices": {"<pair>": "1800.25"}}',
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  priceAgeMaxMs: {
    env: "CREMA_MARKET_MAKER_PRICE_AGE_MAX_MS",
    description: "age at which the feed's prices are too stale to quote",
    parse: integer(100, 86_400_000),
    default: "10000",
  },
  blocks: {
    env: "CREMA_MARKET_MAKER_BLOCKS",
    description: "number of Crema blocks for which a quote is valid",
    parse: integer(20, 10_000),
    default: "120",
  },
  quoteAgeMaxMs: {
    env: "CREMA_MARKET_MAKER_QUOTE_AGE_MAX_MS",
    description: "age at which a quote expires, even if it has blocks left",
    parse: integer(1_000, 86_400_000),
    default: "90000",
  },
  takers: {
    env: "CREMA_MARKET_MAKER_TAKERS",
    description: "accounts that are exempt from the two limits for strangers",
    parse: list(address, TAKERS_MAX),
    default: "",
  },
  openMax: {
    env: "CREMA_MARKET_MAKER_OPEN_MAX",
    description: "maximum number of open swaps",
    parse: integer(1, 10_000),
    default: "200",
  },
  openPerStrangerMax: {
    env: "CREMA_MARKET_MAKER_OPEN_PER_STRANGER_MAX",
    description: "maximum open swaps per stranger; an abandoned swap stays open until the epoch ends",
    parse: integer(0, 10_000),
    default: "1",
  },
  abandonedPerHourMax: {
    env: "CREMA_MARKET_MAKER_ABANDONED_PER_HOUR_MAX",
    description: "maximum swaps that all strangers together may abandon per hour",
    parse: integer(0, 100_000),
    default: "20",
  },
  httpHost: {
    env: "CREMA_HTTP_HOST",
    description: "listen address of the API for takers",
    parse: text(255),
    default: "127.0.0.1",
  },
  httpPort: {
    env: "CREMA_HTTP_PORT",
    description: "port of the API for takers; 0 picks a free one",
    parse: port,
    default: "7340",
  },
  statusPort: {
    env: "CREMA_MARKET_MAKER_STATUS_PORT",
    description: "port of /status, /readyz and /metrics, on 127.0.0.1",
    parse: port,
    default: "7341",
  },
} as const satisfies Table;

export type MarketMakerConfig = Values<typeof MARKET_MAKER_FIELDS>;
export type ChainConfig = MarketMakerConfig["chains"][number];
export type PairConfig = MarketMakerConfig["pairs"][number];

const RELATIONS: readonly Relation<MarketMakerConfig>[] = [
  {
    sentence: "every pair must refer to configured chains",
    holds: ({ chains, pairs }) =>
      pairs.every((pair) =>
        [pair.paysChain, pair.getsChain].every((name) => chains.some((each) => each.name === name)),
      ),
  },
  {
    sentence: "chain names and pair names must be unique",
    holds: (values) =>
      [values.chains, values.pairs].every((all) => new Set(all.map(({ name }) => name)).size === all.length),
  },
  {
    sentence: "pairs without a price need priceFeed",
    holds: ({ pairs, priceFeed }) => priceFeed !== null || pairs.every(({ price }) => price !== null),
  },
  LEASE_RELATION,
];

export function readMarketMakerConfig(from: Sources): MarketMakerConfig {
  return readConfig(MARKET_MAKER_FIELDS, RELATIONS, from);
}
