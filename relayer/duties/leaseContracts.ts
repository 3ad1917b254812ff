import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { setNewest } from "../../src/base/runtime/keepNewest.ts";
import { DAY_MS, DAYS_AHEAD_MAX } from "../../src/l1/leases.ts";
import type { ClusterConfig } from "../../src/protocol/ClusterConfig.ts";
import * as HandoverRecord from "../../src/protocol/HandoverRecord.ts";
import type { Header } from "../../src/protocol/Header.ts";
import { ADDED_LEASES_MAX, type AddedLeases } from "../../src/protocol/Rules.ts";
import { Height } from "../../src/protocol/scalars.ts";
import * as RecordProof from "../../src/protocol/upgrades/recordProof.ts";
import * as Standing from "../../src/protocol/upgrades/standing.ts";
import { ancestorOf } from "../nodes/nodes.ts";
import type { Sources, State } from "./duty.ts";

/** A contract that the rules have dropped may have sold days that are still to come, and the last can be paid for three days. */
const DROPPED_MS = BigInt((DAYS_AHEAD_MAX + 4) * DAY_MS);
const REMEMBERED_MAX = 4 * ADDED_LEASES_MAX;
/** How many earlier rules a relayer reads after its start. */
const EARLIER_RULES_MAX = 8;
/** At how many handovers it tries that. The nodes may have pruned those records for good. */
const LOOKS_BACK_MAX = 5;

export type LeasesContract = Pick<AddedLeases, "number" | "address">;

type StandingAt = (height: Height) => Promise<Standing.Standing>;

/**
 * HOUSE-13: finds the `Leases` contracts that the rules name. The rules are verified, because a node could otherwise make the
 * relayer spend its ether on any contract.
 */
export class LeaseContracts {
  /** `namedAtMs` is the time of the newest handover at which the rules are known to have named the contract. */
  readonly #added = new Map<string, LeasesContract & { readonly namedAtMs: bigint }>();
  #config: ClusterConfig | undefined;
  /** The handover whose rules were read last. */
  #read = Height(0n);
  #looksBackLeft = LOOKS_BACK_MAX;
  readonly #droppedMs: bigint;

  constructor(droppedMs: bigint = DROPPED_MS) {
    this.#droppedMs = droppedMs;
  }

  /** The address book's contract comes first. If the nodes cannot prove the newest rules, the list stays as it was. */
  async all({ final: [newest] }: State, sources: Sources): Promise<readonly LeasesContract[]> {
    try {
      if (newest !== undefined) await this.#refresh(newest.header, sources);
    } catch (error) {
      sources.logger.warn("failed to read the rules, so a further Leases contract may go unpaid", { error });
    }
    return [{ number: 0, address: sources.contracts.leases }, ...this.#added.values()];
  }

  async #refresh(newest: Header, sources: Sources): Promise<void> {
    const epochLength = await sources.attendance.epochLength();
    const height = Height(newest.height - (newest.height % epochLength));
    if (height === this.#read) return;
    // Nodes of release 0.1.0 do not serve it, and cannot run other rules either.
    const config = (this.#config ??= await sources.nodes.cluster(sources.contracts.genesisHash));
    if (config === undefined) {
      this.#read = height;
      return;
    }
    const standingAt: StandingAt = (at) => readStanding(at, newest, config, sources);
    const standing = await standingAt(height);
    const nowMs = standing.handover.timestamp;
    this.#remember(standing);
    for (const [address, { namedAtMs }] of this.#added)
      if (namedAtMs + this.#droppedMs < nowMs) this.#added.delete(address);
    this.#read = height;
    if (this.#looksBackLeft === 0) return;
    this.#looksBackLeft--;
    await this.#lookBack(standing, epochLength, newest, standingAt, sources);
    this.#looksBackLeft = 0;
  }

  /** Finds the contracts that were dropped before this relayer started. */
  async #lookBack(
    current: Standing.Standing,
    epochLength: bigint,
    newest: Header,
    standingAt: StandingAt,
    { nodes }: Sources,
  ): Promise<void> {
    let standing = current;
    for (let count = 0; count < EARLIER_RULES_MAX; count++) {
      const { since, origin } = standing;
      // The cluster file's rules came before these, and name no further contract.
      if (since <= epochLength || since === origin?.height) return;
      const change = served(await ancestorOf(newest, since, nodes), `block ${String(since)}`).header;
      if (change.timestamp + this.#droppedMs < current.handover.timestamp) return;
      standing = await standingAt(Height(since - epochLength));
      this.#remember(standing, change.timestamp);
    }
  }

  #remember({ rules, handover }: Standing.Standing, namedAtMs: bigint = handover.timestamp): void {
    for (const { number, address } of rules.leases.added) {
      if ((this.#added.get(address)?.namedAtMs ?? 0n) > namedAtMs) continue;
      setNewest(this.#added, address, { number, address, namedAtMs }, REMEMBERED_MAX);
    }
  }
}

/** The rules may name a wrong address, which must not hold up the other contracts. */
export function unlessUnreadable<T>(
  { number, address }: LeasesContract,
  { logger }: Pick<Sources, "logger">,
  reading: Promise<T>,
): Promise<T | undefined> {
  return reading.catch((error: unknown) => {
    if (number === 0) throw error;
    logger.warn("cannot read a Leases contract that the rules name", { number, address, error });
    return undefined;
  });
}

async function readStanding(
  height: Height,
  newest: Header,
  config: ClusterConfig,
  { nodes, stake, domain }: Sources,
): Promise<Standing.Standing> {
  const past: Standing.Past = {
    headerAt: async (at) => served((await ancestorOf(newest, at, nodes))?.header, `block ${String(at)}`),
    committee: (id) => Promise.resolve(served(stake.committee(id), `committee ${String(id)}`)),
  };
  const handover = await past.headerAt(height);
  const found = await nodes.namespaceIn(handover, HandoverRecord.NAMESPACE);
  const { proof, envelopes } = served(found, `the record of handover ${String(height)}`);
  return Standing.after({ config, domain, bls: nobleBls }, past, handover, RecordProof.prove(proof, envelopes));
}

function served<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`${what} is not available`);
  return value;
}
