/** What one execution client needs to know about its chain and its machine. */
export interface ClientSetup {
  /** The set's folder, for config files. */
  readonly folder: string;
  /** The client's database. */
  readonly dataDir: string;
  readonly chainId: number;
  readonly genesisFile: string;
  readonly jwtFile: string;
  /** The only address that the client may listen on. */
  readonly host: string;
  /** `rpc` serves HTTP and WebSocket, with the `miner` API for op-batcher's throttle. */
  readonly ports: { readonly rpc: number; readonly engine: number; readonly p2p: number };
  /** The secp256k1 key of its enode, in hexadecimal with 0x. */
  readonly p2pKey: string;
  /** Returns the enodes that it exchanges transactions and blocks with. It must not look for others. */
  readonly peers: () => readonly string[];
}

/** How to run one kind of execution client. */
export interface ExecutionClient {
  readonly name: string;
  readonly command: string;
  /** The value for op-node's `--l2.enginekind`. */
  readonly engineKind: "geth" | "reth";
  /** Writes the genesis block into an empty `dataDir`. */
  initialize(setup: ClientSetup): Promise<void>;
  /** Called before every start, so it may write config files. */
  argumentsFor(setup: ClientSetup): readonly string[];
}
