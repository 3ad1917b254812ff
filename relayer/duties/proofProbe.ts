import { messageOf } from "../../src/base/runtime/errors.ts";
import type { L1Request } from "../../src/l1/lightClient/storageProof.ts";
import type { ClientDuty } from "./duty.ts";

/** L1 nodes serve storage proofs for the last 128 blocks. The margin leaves time to send the transaction. */
export const PROVABLE_BLOCKS = 100n;

interface Probed {
  readonly ask: L1Request;
  standing(): Promise<{ readonly number: bigint }>;
}

/** Probes in the first round, because the first real proof may be a day away. While it fails, it warns every 100 L1 blocks. */
export function createProofProbe(l1: Probed): ClientDuty {
  let dueAt: bigint | undefined = 0n;
  return async (_state, { contracts, logger }) => {
    if (dueAt === undefined) return [];
    const { number } = await l1.standing();
    if (number < dueAt) return [];
    const problem = await probeProofs(l1.ask, contracts.stakeTable, number);
    if (problem !== undefined) logger.warn(problem);
    dueAt = problem === undefined ? undefined : number + PROVABLE_BLOCKS;
    return [];
  };
}

/** Asks L1 for a proof in the oldest block that the relayer may need. Returns what is wrong, if anything. */
export async function probeProofs(ask: L1Request, address: string, headNumber: bigint): Promise<string | undefined> {
  const number = headNumber > PROVABLE_BLOCKS ? headNumber - PROVABLE_BLOCKS : 0n;
  try {
    await ask("eth_getProof", [address, [], `0x${number.toString(16)}`]);
    return undefined;
  } catch (error) {
    return (
      `L1 gave no storage proof for a block ${String(headNumber - number)} blocks back, so light clients on other chains may not learn new committees. ` +
      `Start reth with --rpc.eth-proof-window 128, or add an endpoint that serves eth_getProof for recent blocks (${messageOf(error)})`
    );
  }
}
