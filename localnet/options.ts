export const L1_FORKS = ["osaka", "amsterdam"] as const;
/** A fork by the name of its execution layer. Amsterdam is that of Glamsterdam. */
export type L1Fork = (typeof L1_FORKS)[number];

/** The paths of the OP Stack binaries, which are not available from any package registry. */
export type Binaries = {
  readonly opNode: string;
  /** Without op-batcher, the chain's blocks never reach L1. */
  readonly opBatcher: string | undefined;
} & ({ readonly opGeth: string } | { readonly opReth: string });

/** The options of `npm start`. */
export interface StartOptions {
  /** Exit once this many blocks are finalized and checkpointed on L1. If unset, run until interrupted. */
  readonly blocks: number | undefined;
  /** Write progress to stderr, and a JSON report as the last line of stdout. */
  readonly json: boolean;
  /** Kill one validator and the relayer with SIGKILL halfway through, then restart them. */
  readonly chaos: boolean;
  /** The initial number of validators. One more joins while the network is running. */
  readonly validators: number;
  /** The directory for all of the network's files. Defaults to a new temporary directory. */
  readonly dataDir: string | undefined;
  /** The path of a geth binary to use as L1 instead of anvil. */
  readonly geth?: string;
  /** The fork that L1 runs. Defaults to the L1 node's own choice. */
  readonly l1Fork?: L1Fork;
  /** Whether to run the demo rollups. Defaults to true. */
  readonly hasRollups?: boolean;
  /** Whether another validator joins after startup. Defaults to true. */
  readonly hasJoining?: boolean;
  /** The unbonding period when `blocks` is unset. Defaults to two minutes. */
  readonly unbondingSeconds?: number;
  /** If set, runs an OP Stack chain with these binaries instead of the demo rollups. */
  readonly opStack?: Binaries;
  /** Whether two chains run on the network instead of the demo rollups, and a market maker swaps between them. */
  readonly hasSwaps?: boolean;
  /** Whether `startLocalNetwork` started this process. There is then no demo, and the run ends when standard input closes. */
  readonly isManaged?: boolean;
  /** Defaults to a free port. */
  readonly l1Port?: number;
  /** The first validator's API port. The others use the following ports. Defaults to free ports. */
  readonly apiPort?: number;
  /** The time limit for reaching `blocks`. */
  readonly timeoutSeconds: number;
}

export const VALIDATORS_MIN = 4;
export const VALIDATORS_MAX = 12;
/** Leaves room for one consecutive port per validator. */
export const PORT_MAX = 65_535 - VALIDATORS_MAX;
export const BLOCKS_MAX = 100_000;
/** The longest period that a user can choose. The deployed one is longer. */
export const UNBONDING_SECONDS_MAX = 86_400;

/** The local network failed to start or failed one of its checks. */
export class StartError extends Error {
  override readonly name = "StartError";
}
