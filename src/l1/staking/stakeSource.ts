import type { Provider } from "ethers";

import type { DevelopmentToken, StakeTable } from "../contracts.ts";
import type { AddressBook } from "../deployment/addressBook.ts";
import type { DeployedCode } from "../deployment/deployedCode.ts";

/** Where stake is read from. */
export interface StakeSource {
  readonly network: Pick<AddressBook, "stakeTable" | "lightClient" | "leases" | "deployedAtBlock">;
  readonly contracts: { readonly stakeTable: StakeTable; readonly token: DevelopmentToken };
  readonly provider: Provider;
  /** This version's stake table. With it, the terms need no older state. */
  readonly stakeTableCode?: DeployedCode;
}
