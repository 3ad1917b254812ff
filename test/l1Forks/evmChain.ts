import { createBlock, type Block } from "@ethereumjs/block";
import { createCustomCommon, Mainnet, type Common } from "@ethereumjs/common";
import { getMerkleStateProof, MerkleStateManager, Caches } from "@ethereumjs/statemanager";
import { createFeeMarket1559Tx, type TypedTransaction } from "@ethereumjs/tx";
import { createAccount, createAddressFromString, type Account } from "@ethereumjs/util";
import { createVM, runTx, type RunTxResult, type VM } from "@ethereumjs/vm";
import { getBytes, hexlify, toBeHex, ZeroAddress, ZeroHash } from "ethers";

import type { L1Fork } from "../../localnet/options.ts";

export const CHAIN_ID = 31_337n;
/** The same as on Ethereum. */
export const BLOCK_GAS = 60_000_000n;
/** EIP-7825. Since EIP-8037, this limits only the gas for execution. */
const TRANSACTION_GAS_MAX = 2n ** 24n;
export const BASE_FEE = 1_000_000_000n;

export interface Message {
  readonly from: string;
  readonly to?: string | null | undefined;
  readonly data?: string | undefined;
  readonly value?: bigint | undefined;
  readonly gas?: bigint | undefined;
}

export interface Mined {
  readonly hash: string;
  readonly transaction: TypedTransaction;
  readonly result: RunTxResult;
}

export interface ChainBlock {
  readonly block: Block;
  readonly hash: string;
  readonly transactions: readonly Mined[];
}

/** A development chain on ethereumjs. anvil cannot run Glamsterdam, and Hardhat's network has only some of its rules. */
export class EvmChain {
  readonly common: Common;
  readonly vm: VM;
  blocks: ChainBlock[];
  /** Seconds that the chain's clock is ahead of this machine's. */
  aheadSeconds = 0n;
  nextTime: bigint | undefined;

  private constructor(vm: VM, blocks: ChainBlock[]) {
    this.vm = vm;
    this.common = vm.common;
    this.blocks = blocks;
  }

  static async create(fork: L1Fork, balances: ReadonlyMap<string, bigint>, startsAt = new Date()): Promise<EvmChain> {
    const common = createCustomCommon({ chainId: Number(CHAIN_ID) }, Mainnet, { hardfork: fork });
    const stateManager = new MerkleStateManager({ common, caches: new Caches() });
    const blockchain = {
      getBlock: (number: number) => Promise.resolve((chain.blocks[number] ?? chain.head).block),
      putBlock: () => Promise.resolve(),
      shallowCopy: () => blockchain,
    };
    const chain: EvmChain = new EvmChain(await createVM({ common, blockchain, stateManager }), []);
    for (const [address, balance] of balances) await chain.#put(address, createAccount({ balance }));
    chain.nextTime = BigInt(Math.floor(startsAt.getTime() / 1_000));
    await chain.mine([]);
    return chain;
  }

  get head(): ChainBlock {
    const head = this.blocks.at(-1);
    if (head === undefined) throw new Error("the chain has no block");
    return head;
  }

  async account(address: string): Promise<Account> {
    return (await this.vm.stateManager.getAccount(createAddressFromString(address))) ?? createAccount({});
  }

  async setBalance(address: string, balance: bigint): Promise<void> {
    await this.#put(address, Object.assign(await this.account(address), { balance }));
  }

  prove(address: string, slots: readonly bigint[]): Promise<object> {
    const { stateManager } = this.vm;
    if (!(stateManager instanceof MerkleStateManager)) throw new Error("the state has no trie");
    return getMerkleStateProof(
      stateManager,
      createAddressFromString(address),
      slots.map((slot) => getBytes(toBeHex(slot, 32))),
    );
  }

  #put(address: string, account: Account): Promise<void> {
    return this.vm.stateManager.putAccount(createAddressFromString(address), account);
  }

  /** The most gas that a transaction may have. */
  get gasMax(): bigint {
    return this.common.isActivatedEIP(8037) ? BLOCK_GAS : TRANSACTION_GAS_MAX;
  }

  /** A transaction from any account, without its key. */
  unsigned({ from, to, data = "0x", value = 0n, gas = this.gasMax }: Message, nonce: bigint): TypedTransaction {
    const recipient = to === undefined || to === null ? {} : { to: createAddressFromString(to) };
    // The sender stands in for the signature, so that transactions of different accounts have different hashes.
    const fields = {
      ...recipient,
      data: getBytes(data),
      value,
      gasLimit: gas,
      nonce,
      v: 0n,
      r: BigInt(from) + 1n,
      s: 1n,
    };
    const transaction = createFeeMarket1559Tx(
      { ...fields, maxFeePerGas: BASE_FEE },
      { common: this.common, freeze: false },
    );
    return Object.assign(transaction, { getSenderAddress: () => createAddressFromString(from) });
  }

  /** Runs messages one after the other, and undoes them. */
  async simulate(messages: readonly Message[], block: Block): Promise<readonly RunTxResult[]> {
    await this.vm.stateManager.checkpoint();
    try {
      const results: RunTxResult[] = [];
      for (const message of messages) {
        const tx = this.unsigned(message, (await this.account(message.from)).nonce);
        results.push(await runTx(this.vm, { tx, block, skipBalance: true }));
      }
      return results;
    } finally {
      await this.vm.stateManager.revert();
    }
  }

  /** Runs `read` on the state after an earlier block. */
  async at<T>(earlier: ChainBlock, read: () => Promise<T>): Promise<T> {
    if (earlier === this.head) return read();
    const { stateManager } = this.vm;
    const root = await stateManager.getStateRoot();
    await stateManager.setStateRoot(earlier.block.header.stateRoot);
    try {
      return await read();
    } finally {
      await stateManager.setStateRoot(root);
    }
  }

  /** The next block, before its transactions have run. */
  pending(): Block {
    const after = (this.blocks.at(-1)?.block.header.timestamp ?? 0n) + 1n;
    const now = wallSeconds() + this.aheadSeconds;
    return this.#blockOf(this.nextTime ?? (now > after ? now : after));
  }

  #blockOf(timestamp: bigint, stateRoot = getBytes(ZeroHash)): Block {
    const parent = this.blocks.at(-1)?.hash ?? ZeroHash;
    const header = {
      number: BigInt(this.blocks.length),
      parentHash: getBytes(parent),
      timestamp,
      stateRoot,
      gasLimit: BLOCK_GAS,
      baseFeePerGas: BASE_FEE,
      coinbase: createAddressFromString(ZeroAddress),
      mixHash: getBytes(parent),
    };
    return createBlock({ header }, { common: this.common, skipConsensusFormatValidation: true });
  }

  async mine(waiting: readonly TypedTransaction[]): Promise<readonly Mined[]> {
    const pending = this.pending();
    const transactions: Mined[] = [];
    for (const tx of waiting) {
      const result = await runTx(this.vm, { tx, block: pending });
      transactions.push({ hash: hexlify(tx.hash()), transaction: tx, result });
    }
    const block = this.#blockOf(pending.header.timestamp, await this.vm.stateManager.getStateRoot());
    this.blocks.push({ block, hash: hexlify(block.hash()), transactions });
    if (this.nextTime !== undefined) this.aheadSeconds = this.nextTime - wallSeconds();
    this.nextTime = undefined;
    return transactions;
  }

  /** Returns a function that takes the chain back to this moment. */
  async snapshot(): Promise<() => Promise<void>> {
    const [root, blocks, { nextTime }] = [await this.vm.stateManager.getStateRoot(), [...this.blocks], this];
    const time = wallSeconds() + this.aheadSeconds;
    return async () => {
      await this.vm.stateManager.setStateRoot(root);
      [this.blocks, this.nextTime, this.aheadSeconds] = [[...blocks], nextTime, time - wallSeconds()];
    };
  }
}

function wallSeconds(): bigint {
  return BigInt(Math.floor(Date.now() / 1_000));
}
