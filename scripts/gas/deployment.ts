import { fileURLToPath } from "node:url";

import { creationCode } from "../../deploy/compiled.ts";
import {
  constructions,
  plannedBook,
  plannedRemoteBook,
  remoteConstructions,
  type Construction,
} from "../../deploy/constructions.ts";
import { readParameters } from "../../deploy/parameters.ts";
import { EPOCH_BLOCKS, localClusterConfig } from "../../localnet/localCluster.ts";
import { readCompiled } from "../../src/l1/deployment/contractCode.ts";
import { accountsOf } from "../../test/contracts/support/world.ts";
import { gasOf, type Connection, type Measurements } from "./cases.ts";

const PARAMETERS = fileURLToPath(new URL("../../deploy/parameters/local.json5", import.meta.url));

/** The contracts on L1, with the development token, and those on another chain. */
export async function measureDeployment({ ethers }: Connection): Promise<Measurements> {
  const [account] = await accountsOf(ethers);
  const settings = { parameters: readParameters(PARAMETERS), cluster: localClusterConfig(1, EPOCH_BLOCKS) };
  const create = async (contracts: readonly Construction[]): Promise<readonly number[]> => {
    const gas = [];
    for (const { name, args } of contracts) {
      gas.push(await gasOf(account.sendTransaction({ data: creationCode(readCompiled(name), args) })));
    }
    return gas;
  };
  const origin = { deployer: account.address, firstNonce: 0, deployedAtBlock: 0 };
  const book = plannedBook(origin, settings);
  const onL1 = await create(constructions(book, settings));
  // The constructor only stores the address of `L1Block`, so any contract can stand in for it.
  const remoteBook = plannedRemoteBook({ ...origin, firstNonce: onL1.length }, { chainId: 1, l1Block: book.token });
  const remote = await create(remoteConstructions(remoteBook, book, settings));
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  return { "deployment/l1": sum(onL1), "deployment/l1/largest": Math.max(...onL1), "deployment/remote": sum(remote) };
}
