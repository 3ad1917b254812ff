import { parseEther, toBeHex, toQuantity } from "ethers";

import { SEQUENCER_FEE_VAULT } from "../../src/opstack/checks/derivation.ts";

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
  /** The activation time of Fjord and Granite in Unix seconds. 0 means at genesis, and null means never. */
  readonly fjord: number | null;
}

const GAS_LIMIT = 30_000_000;
const BASE_FEE = 1_000_000_000;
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

/** op-geth's genesis file. Blocks and derivation need no code at the predeployed addresses. */
export function genesisFile({ chainId, l1Origin, funded, fjord }: ChainSpec): object {
  const old = ["homestead", "eip150", "eip155", "eip158", "byzantium", "constantinople", "petersburg", "istanbul"];
  const newer = ["muirGlacier", "berlin", "london", "arrowGlacier", "grayGlacier", "mergeNetsplit", "bedrock"];
  const timed = ["regolith", "canyon", "shanghai", "cancun", "ecotone"];
  return {
    config: {
      chainId,
      ...Object.fromEntries([...old, ...newer].map((fork) => [`${fork}Block`, 0])),
      ...Object.fromEntries(timed.map((fork) => [`${fork}Time`, 0])),
      ...(fjord === null ? {} : { fjordTime: fjord, graniteTime: fjord }),
      terminalTotalDifficulty: 0,
      terminalTotalDifficultyPassed: true,
      optimism: { eip1559Elasticity: 6, eip1559Denominator: 50, eip1559DenominatorCanyon: 250 },
    },
    nonce: "0x0",
    timestamp: toQuantity(l1Origin.timestamp),
    extraData: "0x",
    gasLimit: toQuantity(GAS_LIMIT),
    difficulty: "0x0",
    coinbase: SEQUENCER_FEE_VAULT,
    baseFeePerGas: toQuantity(BASE_FEE),
    alloc: Object.fromEntries(funded.map((address) => [address, { balance: toQuantity(BALANCE) }])),
  };
}

/** op-node's rollup config. `genesisHash` is the hash of op-geth's first block. */
export function rollupFile(spec: ChainSpec, genesisHash: string): object {
  const { chainId, l1ChainId, blockSeconds, l1Origin, batcher, fjord } = spec;
  return {
    genesis: {
      l1: { hash: l1Origin.hash, number: l1Origin.number },
      l2: { hash: genesisHash, number: 0 },
      l2_time: l1Origin.timestamp,
      system_config: { batcherAddr: batcher, overhead: toBeHex(0, 32), scalar: SCALAR, gasLimit: GAS_LIMIT },
    },
    block_time: blockSeconds,
    max_sequencer_drift: 600,
    seq_window_size: 3_600,
    channel_timeout: 300,
    l1_chain_id: l1ChainId,
    l2_chain_id: chainId,
    ...Object.fromEntries(["regolith", "canyon", "delta", "ecotone"].map((fork) => [`${fork}_time`, 0])),
    ...(fjord === null ? {} : { fjord_time: fjord, granite_time: fjord }),
    batch_inbox_address: L1_ADDRESSES.inbox,
    deposit_contract_address: L1_ADDRESSES.deposits,
    l1_system_config_address: L1_ADDRESSES.systemConfig,
  };
}
