import type { Logger } from "../../src/base/runtime/logger.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import type { Domain } from "../../src/protocol/Domain.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import type { CommitteeId } from "../../src/protocol/scalars.ts";
import type { AttendanceReader } from "../l1/attendanceReader.ts";
import type { PostedBlocks } from "../l1/postedBlock.ts";
import type { PostedFreeze } from "../l1/postedFreeze.ts";
import type { ClientReader, ClientState, Head, L1Reader } from "../l1/reader.ts";
import type { StakeState } from "../l1/stakeState.ts";
import type { Nodes } from "../nodes/nodes.ts";
import type { RevertClass } from "../tx/txManager.ts";
import type { Draft } from "./drafts.ts";
import type { PostPolicy } from "./nextPost.ts";

/** State of a light client and of Crema at the beginning of a round. */
export interface State {
  /** The newest block of the client's chain. */
  readonly head: Head;
  readonly client: ClientState;
  readonly newestCommittee: CommitteeId;
  /** Each node's newest final block, highest first. Empty if no node responds. */
  readonly final: readonly FinalizedHeader[];
}

/** The result of simulating a call. */
export type Preflight =
  | { readonly kind: "ok" }
  | { readonly kind: "refused"; readonly verdict: RevertClass["verdict"]; readonly name: string };

export interface Policy {
  readonly post: PostPolicy;
  readonly rotate: boolean;
  readonly pay: boolean;
  readonly recordOutages: boolean;
}

/** The inputs of duties that serve a light client on any chain. */
export interface ClientSources {
  /** The L1 address book, with `lightClient` replaced by the one on this chain. */
  readonly contracts: AddressBook;
  /** EIP-712 domain of everything that validators sign. */
  readonly domain: Domain;
  readonly reader: ClientReader;
  readonly stake: StakeState;
  readonly nodes: Nodes;
  /** The latest checkpoints on all chains with a light client. */
  readonly posted: readonly PostedBlocks[];
  /** The freezes of the light clients on all chains except this one. */
  readonly freezes: readonly PostedFreeze[];
  /** Simulates a call at the newest block, for conditions that only the contract can check. */
  readonly preflight: (to: string, data: string) => Promise<Preflight>;
  /** Whether an intent of the group is planned or pending. */
  readonly isOpen: (group: string) => boolean;
  /** Whether the group has a pending transaction that is too recent to be replaced. */
  readonly isBusy: (group: string) => boolean;
  /** POST-3: whether the last transaction for the group had no effect, because another relayer was faster. */
  readonly hasLastFailed: (group: string) => boolean;
  readonly policy: Policy;
  /** Whether an operator has asked for a new checkpoint. */
  readonly isAdvanceAsked: () => boolean;
  readonly logger: Logger;
}

/** The inputs of duties that run only on L1. */
export interface Sources extends ClientSources {
  readonly l1: L1Reader;
  readonly attendance: AttendanceReader;
}

/** Returns the calls that L1 needs now. Returning the same call in every round is safe: intents are deduplicated. */
export type Duty = (state: State, sources: Sources) => Promise<readonly Draft[]>;
/** A duty for a light client on any chain. */
export type ClientDuty = (state: State, sources: ClientSources) => Promise<readonly Draft[]>;

/** A duty bound to its sources. */
export interface ScheduledDuty {
  readonly name: string;
  readonly draft: (state: State) => Promise<readonly Draft[]>;
  /** The duty runs once every this many rounds. Defaults to 1. */
  readonly everyRounds?: number;
}
