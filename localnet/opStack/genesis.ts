import { concat, parseEther, toBeHex, toQuantity } from "ethers";

import type { ForkTimes } from "./forks.ts";

/** The parameters of a local OP Stack chain. */
export interface ChainSpec {
  readonly chainId: number;
  readonly l1ChainId: number;
  readonly blockSeconds: number;
  /** The L1 block after which the chain begins. */
  readonly l1Origin: { readonly number: number; readonly hash: string; readonly timestamp: number };
  /** The account that posts the chain's blocks to L1. */
  readonly batcher: string;
  /** Accounts with ether. */
  readonly funded: readonly string[];
  /** When each fork activates, in Unix seconds. 0 means at genesis, and one that is missing never activates. */
  readonly forks: ForkTimes;
  /** Defaults to 30 million. */
  readonly gasLimit?: number;
  /** Since Jovian, a block holds at most `gasLimit` divided by this many compressed bytes. Defaults to 400. */
  readonly daFootprintGasScalar?: number;
}

/** The fee vault that op-node names as every block's coinbase. */
const COINBASE = "0x4200000000000000000000000000000000000011";
const GAS_LIMIT = 30_000_000;
const FEE_MARKET = { eip1559Elasticity: 6, eip1559Denominator: 50, eip1559DenominatorCanyon: 250 };
/** The forks of Ethereum that an OP Stack fork brings with it. */
const ETHEREUM_FORKS: Readonly<Record<string, string>> = {
  canyon: "shanghai",
  ecotone: "cancun",
  isthmus: "prague",
  karst: "osaka",
};
const OLD_FORKS = [
  ...["homestead", "eip150", "eip155", "eip158", "byzantium", "constantinople", "petersburg", "istanbul"],
  ...["muirGlacier", "berlin", "london", "arrowGlacier", "grayGlacier", "mergeNetsplit"],
];
const BASE_FEE = 1_000_000_000;
/** op-node's default. */
const DA_FOOTPRINT_SCALAR = 400n;
const L1_BLOCK = "0x4200000000000000000000000000000000000015";
const MESSAGE_PASSER = "0x4200000000000000000000000000000000000016";
const BALANCE = parseEther("1000000");
const ADDRESS_BYTES = 20;
/** The leading version byte selects the Ecotone format. */
const SCALAR = `0x01${"0".repeat(62)}`;

/** The L1 addresses that derivation watches. They need no code unless there are deposits or config changes. */
export const L1_ADDRESSES = {
  deposits: toBeHex("0xde901", ADDRESS_BYTES),
  systemConfig: toBeHex("0xc0901", ADDRESS_BYTES),
  inbox: toBeHex("0xba901", ADDRESS_BYTES),
};

/** The execution client's genesis file. Blocks and derivation need no code at the predeployed addresses. */
export function genesisFile({ chainId, l1Origin, funded, forks, gasLimit = GAS_LIMIT }: ChainSpec): object {
  // Delta changed only derivation.
  const timed = Object.entries(forks).filter(([fork]) => fork !== "delta");
  const times = timed.flatMap(([fork, time]) =>
    [fork, ETHEREUM_FORKS[fork] ?? fork].map((name) => [`${name}Time`, time] as const),
  );
  return {
    config: {
      chainId,
      ...Object.fromEntries([...OLD_FORKS, "bedrock"].map((fork) => [`${fork}Block`, 0])),
      ...Object.fromEntries(times),
      terminalTotalDifficulty: 0,
      terminalTotalDifficultyPassed: true,
      optimism: FEE_MARKET,
    },
    nonce: "0x0",
    timestamp: toQuantity(l1Origin.timestamp),
    extraData: extraDataOf(forks),
    gasLimit: toQuantity(gasLimit),
    difficulty: "0x0",
    coinbase: COINBASE,
    baseFeePerGas: toQuantity(BASE_FEE),
    alloc: {
      ...Object.fromEntries(funded.map((address) => [address, { balance: toQuantity(BALANCE) }])),
      // Since Isthmus, the header has this account's storage root, and op-node takes an empty trie for a missing root.
      [MESSAGE_PASSER]: accountWith(0, 1n),
      // op-geth takes Jovian's DA footprint scalar from the L1 attributes, but op-reth reads it from this slot.
      [L1_BLOCK]: accountWith(8, DA_FOOTPRINT_SCALAR << 96n),
    },
  };
}

/** Stands in for a predeployed contract. It has one word of storage, and no code. */
function accountWith(slot: number, word: bigint): object {
  return { balance: "0x0", nonce: "0x1", storage: { [toBeHex(slot, 32)]: toBeHex(word, 32) } };
}

/** Since Holocene, a header states the fee market of the next block. Jovian adds a minimum base fee. */
function extraDataOf({ holocene, jovian }: ForkTimes): string {
  const market = [toBeHex(FEE_MARKET.eip1559DenominatorCanyon, 4), toBeHex(FEE_MARKET.eip1559Elasticity, 4)];
  if (jovian === 0) return concat(["0x01", ...market, toBeHex(0, 8)]);
  return holocene === 0 ? concat(["0x00", ...market]) : "0x";
}

/** op-node's rollup config. `genesisHash` is the hash of the execution client's first block. */
export function rollupFile(spec: ChainSpec, genesisHash: string, hasFeeMarket = true): object {
  const { chainId, l1ChainId, blockSeconds, l1Origin, batcher, forks, daFootprintGasScalar } = spec;
  return {
    genesis: {
      l1: { hash: l1Origin.hash, number: l1Origin.number },
      l2: { hash: genesisHash, number: 0 },
      l2_time: l1Origin.timestamp,
      system_config: {
        batcherAddr: batcher,
        overhead: toBeHex(0, 32),
        scalar: SCALAR,
        gasLimit: spec.gasLimit ?? GAS_LIMIT,
        ...(daFootprintGasScalar !== undefined && { daFootprintGasScalar }),
      },
    },
    block_time: blockSeconds,
    max_sequencer_drift: 600,
    seq_window_size: 3_600,
    channel_timeout: 300,
    l1_chain_id: l1ChainId,
    l2_chain_id: chainId,
    ...Object.fromEntries(Object.entries(forks).map(([fork, time]) => [`${fork}_time`, time])),
    // op-node of 2024 refuses a field that it does not know.
    ...(hasFeeMarket && { chain_op_config: FEE_MARKET }),
    batch_inbox_address: L1_ADDRESSES.inbox,
    deposit_contract_address: L1_ADDRESSES.deposits,
    l1_system_config_address: L1_ADDRESSES.systemConfig,
  };
}

/** Describes an L1 that has run Osaka from its genesis. op-node computes the blob fee from this file. */
export function l1ConfigFile(chainId: number): object {
  const cancun = { target: 3, max: 6, baseFeeUpdateFraction: 3_338_477 };
  const prague = { target: 6, max: 9, baseFeeUpdateFraction: 5_007_716 };
  return {
    chainId,
    ...Object.fromEntries(OLD_FORKS.map((fork) => [`${fork}Block`, 0])),
    ...Object.fromEntries(Object.values(ETHEREUM_FORKS).map((fork) => [`${fork}Time`, 0])),
    terminalTotalDifficulty: 0,
    blobSchedule: { cancun, prague, osaka: prague },
  };
}
