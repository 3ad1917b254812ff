import { expectPresent } from "../../src/base/runtime/assert.ts";
import { silentLogger } from "../../src/base/runtime/logger.ts";
import type { LocalKey } from "../../src/node/signer/localKeys.ts";
import { openLocalSigner } from "../../src/node/signer/localSigner.ts";
import { createProtectionRecord } from "../../src/node/signer/protectionRecord.ts";
import { RemoteKeys } from "../../src/node/signer/remoteKeys.ts";
import type { Link, LinkEvents } from "../../src/node/signer/remoteMessages.ts";
import { SignerService } from "../../src/node/signer/signerService.ts";
import { fresh } from "../../src/node/signer/slashingProtection.ts";
import { oneKey } from "../node/engine/support/plainSigner.ts";
import { Disk, processFileSystem } from "./disk.ts";
import { ProcessClock } from "./virtualTime.ts";
import type { World } from "./world.ts";

/** The one-way delay between a node and its signer. */
const DELAY_MS = 1;

/** The remote signer of one validator, with a disk of its own, and the connections of the validator's nodes to it. */
export class SignerHost {
  readonly #world: World;
  readonly #validator: number;
  readonly #disk = new Disk();
  #clock: ProcessClock | undefined;
  #service: SignerService | undefined;
  /** Node processes that cannot reach the signer, and do not notice. */
  readonly unplugged = new Set<ProcessClock>();
  #links: { readonly clock: ProcessClock; readonly end: () => void }[] = [];

  constructor(world: World, validator: number) {
    this.#world = world;
    this.#validator = validator;
  }

  /** Opens the signing record asynchronously, in simulated time. */
  start(): void {
    this.#start().catch((error: unknown) => {
      this.#world.trace.fatal.push({ machine: this.#validator, error: new Error(String(error)) });
    });
  }

  async #start(): Promise<void> {
    const { scheduler, config, domain, bls, trace } = this.#world;
    const clock = new ProcessClock(scheduler, config.genesisTimeMs, 0);
    const secretKey = expectPresent(this.#world.machines[this.#validator]?.options.secretKey, "a validator's key");
    const fileSystem = processFileSystem(this.#disk, clock, { syncMs: () => 1 });
    if (this.#clock === undefined) {
      await createProtectionRecord(fileSystem, "record", fresh(domain.salt, bls.publicKey(secretKey)));
    }
    this.#clock = clock;
    const opened = await openLocalSigner({ fileSystem, directory: "record", secretKey, domain, bls });
    const signer: LocalKey = {
      ...opened,
      sign: async (message) => {
        const result = await opened.sign(message);
        // Record the vote under the validator, whichever of its nodes requested it.
        if (result.ok && message.kind !== "resume") {
          trace.signed.push({ machine: this.#validator, atMs: scheduler.nowMs, vote: message });
        }
        return result;
      },
    };
    const keys = { ...oneKey(signer), signers: () => [signer] };
    this.#service = new SignerService({
      clock,
      keys,
      genesis: domain.salt,
      logger: silentLogger,
      isAllowed: () => Promise.resolve(false),
      onFatal: (error) => {
        trace.fatal.push({ machine: this.#validator, error: new Error(String(error)) });
      },
    });
  }

  get isUp(): boolean {
    return this.#clock?.isAlive === true;
  }

  /** Kills the signer. The operating system closes its connections. */
  crash(): void {
    this.#clock?.end();
    this.#service = undefined;
    this.#disk.crash(this.#world.random("signer"));
    for (const { end } of this.#links.splice(0)) end();
  }

  /** Closes a killed node's connections, as its operating system would. */
  hangUp(clock: ProcessClock | undefined): void {
    for (const link of this.#links) if (link.clock === clock) link.end();
  }

  /** The keys, as a node's process sees them. */
  keysFor(clock: ProcessClock): RemoteKeys {
    const { domain } = this.#world;
    const connect = (events: LinkEvents): Link => this.#connect(clock, events);
    return new RemoteKeys({
      connect,
      clock,
      genesis: domain.salt,
      logger: silentLogger,
      isReady: () => true,
      random: this.#world.random(`node ${String(this.#world.scheduler.nowMs)}`),
    });
  }

  #connect(clock: ProcessClock, events: LinkEvents): Link {
    const { scheduler } = this.#world;
    let isOpen = true;
    let service: LinkEvents | undefined;
    const later = (run: () => void): void => {
      scheduler.after(DELAY_MS, () => {
        if (!this.unplugged.has(clock)) run();
      });
    };
    const end = (): void => {
      if (!isOpen) return;
      isOpen = false;
      later(() => service?.closed());
      // One end may be gone, but the other is still notified.
      scheduler.after(DELAY_MS, () => {
        if (clock.isAlive) events.closed();
      });
    };
    this.#links.push({ clock, end });
    later(() => {
      const link: Link = {
        send: (bytes) => {
          later(() => {
            if (isOpen && clock.isAlive) events.received(bytes);
          });
        },
        close: end,
      };
      service = this.#service?.accept(link);
      if (service === undefined) end();
    });
    return {
      send: (bytes) => {
        later(() => {
          if (isOpen) service?.received(bytes);
        });
      },
      close: end,
    };
  }
}
