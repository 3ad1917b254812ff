import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { Notifier } from "../../base/runtime/notifier.ts";
import { Serial } from "../../base/runtime/serial.ts";
import type { Header } from "../../protocol/Header.ts";
import * as Rules from "../../protocol/Rules.ts";
import { Height } from "../../protocol/scalars.ts";
import type { CertifiedUpgrade } from "../../protocol/Upgrade.ts";
import * as Standing from "../../protocol/upgrades/standing.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Committees } from "../chain/committees.ts";
import type { RecordProofs } from "./recordProofs.ts";

/** The pause between two attempts to get a record. */
export const RETRY_MS = 1_000;

export interface RuleKeeperPorts extends Standing.Network {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly chain: ChainStore;
  readonly committees: Pick<Committees, "get">;
  readonly proofs: Pick<RecordProofs, "of" | "fetch">;
  /** The newest version that this node can run. */
  readonly versionMax: number;
}

/** A certificate, and the newest handover that has it. */
export interface Adopted {
  readonly certified: CertifiedUpgrade;
  readonly height: Height;
}

/** A committee is not on L1 yet, or a rollback has removed a block. */
class UnknownPastError extends Error {
  override readonly name = "UnknownPastError";
}

/** UPGRADE-8: follows the handovers of the stored chain, and knows which rules apply to the next block. */
export class RuleKeeper {
  readonly #ports: RuleKeeperPorts;
  readonly #length: bigint;
  readonly #turns = new Serial();
  readonly #wakeup = new Notifier();
  readonly #listeners = new Set<() => void>();
  #latest: Standing.Standing;
  /** False once a rollback has removed the handover of `#latest`. */
  #isOnChain = true;
  #adopted: Adopted | undefined;
  #rollbacks = 0;
  /** The records up to this handover are stored, or were out of reach. */
  #kept: Height;
  /** The last handover, while this node has neither its record nor its payload. */
  #lacking: Header | undefined;

  constructor(ports: RuleKeeperPorts) {
    this.#ports = ports;
    this.#length = BigInt(ports.config.epochLength);
    this.#latest = Standing.atGenesis(ports.config);
    this.#kept = this.#lastHandover();
  }

  /** The newest standing that this node knows, which may lag behind the chain for a moment. */
  get latest(): Standing.Standing {
    return this.#latest;
  }

  /** The standing for the next block. Undefined while that is unknown. */
  get current(): Standing.Standing | undefined {
    return this.#isOnChain && this.#latest.handover.height === this.#lastHandover() ? this.#latest : undefined;
  }

  /** The highest pending certificate, which may have expired. Under version 1, later handovers need not repeat it. */
  get adopted(): Adopted | undefined {
    return this.#adopted;
  }

  /** UPGRADE-12: whether this node knows the rules for the next block, and can run them. */
  get isRunnable(): boolean {
    return this.current !== undefined && this.current.rules.version <= this.#ports.versionMax;
  }

  /** Calls `listener` whenever a handover has been read. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Called when the chain has grown, or L1 may show a new committee. */
  wake(): void {
    if (this.current === undefined) this.#wakeup.notify();
  }

  /** Called after blocks were removed, and before others take their place. */
  rolledBack(): void {
    const { height } = this.#ports.chain;
    this.#rollbacks += 1;
    if (this.#latest.handover.height > height) this.#isOnChain = false;
    if (this.#adopted !== undefined && this.#adopted.height > height) this.#adopted = undefined;
    if (this.#kept > height) this.#kept = this.#lastHandover();
    this.wake();
  }

  /** Reads the last handover, as far as that is possible without other nodes. */
  refresh(): Promise<void> {
    return this.#turns.run(() => this.#refresh());
  }

  idle(): Promise<void> {
    return this.#turns.idle();
  }

  /** Keeps up with the chain until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const since = this.#wakeup.count;
      await this.refresh();
      if (this.#lacking === undefined) await this.#wakeup.wait({ signal, since });
      else await this.#fetch(this.#lacking, signal);
    }
  }

  async #fetch(handover: Header, signal: AbortSignal): Promise<void> {
    const { clock, logger, proofs } = this.#ports;
    const { height } = handover;
    const isNeeded = (): boolean => !signal.aborted && this.current === undefined && height === this.#lastHandover();
    // A node that is catching up has usually moved on after the pause, and then needs nothing from its peers.
    await sleep(clock, RETRY_MS, signal);
    if (!isNeeded() || (await proofs.fetch(handover, signal))) return;
    if (isNeeded())
      logger.warn("this node cannot vote, because nobody has sent the last handover's record", { height });
  }

  #lastHandover(): Height {
    const { height } = this.#ports.chain;
    return Height(height - (height % this.#length));
  }

  async #refresh(): Promise<void> {
    if (this.current !== undefined) this.#lacking = undefined;
    for (let height = this.#lastHandover(); this.current === undefined; height = this.#lastHandover()) {
      const rollbacks = this.#rollbacks;
      const standing = await this.#read(height).catch((error: unknown) => {
        if (error instanceof UnknownPastError) return undefined;
        throw error;
      });
      if (rollbacks !== this.#rollbacks) continue;
      if (standing !== undefined) this.#take(standing);
      else if (height === this.#lastHandover()) return;
    }
  }

  async #read(height: Height): Promise<Standing.Standing | undefined> {
    const { config, committees, proofs } = this.#ports;
    this.#lacking = undefined;
    if (height === 0n) return Standing.atGenesis(config);
    while (this.#kept + this.#length < height) {
      this.#kept = Height(this.#kept + this.#length);
      await proofs.of(await this.#headerAt(this.#kept));
    }
    const handover = await this.#headerAt(height);
    const proof = await proofs.of(handover);
    if (proof === undefined) {
      this.#lacking = handover;
      return undefined;
    }
    const past: Standing.Past = {
      headerAt: (at) => this.#headerAt(at),
      committee: async (id) => known(await committees.get(id)),
    };
    // During a rollback, the latest standing may be that of a descendant.
    const isAncestor = this.#isOnChain && this.#latest.handover.height < height;
    return Standing.after(this.#ports, past, handover, proof, isAncestor ? this.#latest : undefined);
  }

  async #headerAt(height: Height): Promise<Header> {
    return known(await this.#ports.chain.blockAt(height)).header;
  }

  #take(standing: Standing.Standing): void {
    const [before, pendingBefore] = [this.#latest.rules, this.#adopted?.certified.rules];
    const { handover, rules, pending } = standing;
    [this.#latest, this.#isOnChain] = [standing, true];
    const isKept = !Rules.hasRecords(rules) && (pending?.rules.number ?? 0) < (pendingBefore?.number ?? 0);
    if (!isKept) this.#adopted = pending && { certified: pending, height: handover.height };
    if (Rules.hash(rules) !== Rules.hash(before)) this.#announceInForce(standing);
    const adopted = this.#adopted?.certified.rules;
    const isNew = adopted !== undefined && Rules.hash(adopted) !== (pendingBefore && Rules.hash(pendingBefore));
    if (isNew && handover.timestamp < adopted.expiresMs) this.#announcePending(adopted);
    for (const listener of [...this.#listeners]) listener();
  }

  #announceInForce({ rules: { number, version }, since }: Standing.Standing): void {
    const { logger, versionMax } = this.#ports;
    if (version <= versionMax) logger.info("rules are in force", { number, version, since });
    else {
      const reason = `the rules in force need protocol version ${String(version)}`;
      logger.error(`this node does not vote, because ${reason}: install a newer release`, { number, versionMax });
    }
  }

  #announcePending({ number, version, notBeforeMs }: Rules.Rules): void {
    const { logger, versionMax } = this.#ports;
    const date = new Date(notBeforeMs);
    const notBefore = Number.isNaN(date.getTime()) ? `${String(notBeforeMs)} ms` : date.toISOString();
    if (version <= versionMax) logger.info("rules are pending", { number, version, notBefore });
    else {
      const reason = `pending rules need protocol version ${String(version)}`;
      logger.warn(`${reason}: install a newer release before ${notBefore}, or this node stops voting`, { number });
    }
  }
}

function known<T>(value: T | undefined): T {
  if (value === undefined) throw new UnknownPastError();
  return value;
}
