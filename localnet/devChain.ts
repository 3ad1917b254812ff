import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";

/** RPC methods that only a development chain supports. */
export interface DevChain {
  /** Switches to mining at a fixed interval, including empty blocks. */
  mineEvery(seconds: number): Promise<void>;
  mine(blocks: number): Promise<void>;
  /** Advances the chain's clock. */
  skip(seconds: number): Promise<void>;
  clientVersion(): Promise<string>;
}

export function devChain(provider: RpcProvider): DevChain {
  const call = async (method: string, params: unknown[]): Promise<unknown> => {
    const answer: unknown = await provider.send(method, params);
    return answer;
  };
  return {
    mineEvery: async (seconds) => {
      await call("evm_setAutomine", [false]);
      await call("evm_setIntervalMining", [seconds]);
    },
    mine: async (blocks) => {
      await call("anvil_mine", [`0x${blocks.toString(16)}`]);
    },
    skip: async (seconds) => {
      await call("evm_increaseTime", [seconds]);
    },
    clientVersion: async () => String(await call("web3_clientVersion", [])),
  };
}
