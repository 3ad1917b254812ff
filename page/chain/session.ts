import type { Contracts } from "./contracts.ts";
import type { Ethereum } from "./ethereum.ts";
import type { PublicNetwork } from "./network.ts";
import type { Verifier } from "./verifier.ts";

/** The dependencies of the worker's methods. */
export interface Session {
  readonly network: PublicNetwork;
  readonly ethereum: Ethereum;
  readonly contracts: Contracts;
  readonly verifier: Verifier;
}
