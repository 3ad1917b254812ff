import type { Signature } from "ethers";

import type { ContractName } from "../../l1/contracts.ts";
import type { Report } from "../output/report.ts";
import type { Account, AccountOptions } from "./connection.ts";

/** Turns a command's options into a transaction. It only reads from L1. */
export type Planner<O extends AccountOptions> = (account: Account, options: O) => Promise<Plan>;

/** A transaction with the explanation that the user confirms. */
export interface Plan {
  readonly title: string;
  /** The facts to show the user, as pairs of a short label and a sentence. */
  readonly terms: readonly (readonly [string, string])[];
  readonly call: Call;
  /** The contract that is called. The default is the stake table. */
  readonly contract?: ContractName;
  /** Tokens that the contract takes from the account. */
  readonly payment?: Payment;
  /** The phrase that the user must type to confirm an irreversible transaction. */
  readonly phrase?: string;
  /** Runs once the user has agreed, before anything is signed. */
  readonly beforeSending?: () => Promise<void>;
  /** What the user must know or do if the calls are printed for another account to make. */
  readonly afterCalls?: string;
  /** The event that reports the result. */
  readonly event: string;
  readonly done: (event: EventValues) => Report | Promise<Report>;
}

export interface Payment {
  readonly amount: bigint;
  /** The default is the stake table. A plan that names another one also looks for earlier payments itself. */
  readonly spender?: string;
  /** The same call with a permit, if the contract supports it. */
  readonly withPermit?: (deadline: number, signature: Signature) => Promise<Call>;
}

/** Values of an event, by name. */
export type EventValues = (name: string) => string;

export interface Call {
  readonly to: string;
  readonly data: string;
  /** Replaces the estimate, in a browser wallet too. */
  readonly gasLimit?: bigint;
}
