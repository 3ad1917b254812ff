import { BlockList, createServer, type AddressInfo, type Server, type Socket } from "node:net";

import { addressGroup } from "../../base/http/addressGroup.ts";
import type { CancelTimer, Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { PerSecond } from "../../base/runtime/perSecond.ts";
import { TokenBucket } from "../../base/runtime/tokenBucket.ts";

/** NET-8: limits on incoming connections. A stranger is any client whose address does not belong to a member. */
export interface PortCaps {
  /** Open connections allowed from a member's address. Each member at that address adds two more. */
  readonly perAddress: number;
  /** New connections per second from a member's address. The limit grows by this amount for each member there. */
  readonly perSecond: number;
  /** New connections per second from all strangers combined. A TLS handshake takes 2.7 ms. */
  readonly strangersPerSecond: number;
  /** The port closes if strangers exceed this many attempts per second, because even a refusal takes 0.06 ms. */
  readonly attemptsPerSecond: number;
  /** How long the port stays closed. */
  readonly closedMs: number;
}

export const PORT_CAPS: PortCaps = {
  perAddress: 16,
  perSecond: 10,
  strangersPerSecond: 10,
  attemptsPerSecond: 100,
  closedMs: 3_000,
};

export interface PortOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly caps: PortCaps;
  /** Returns the number of members at an address, given as an `addressGroup`. */
  readonly membersAt: (address: string) => number;
  readonly onConnection: (socket: Socket) => void;
  readonly onRefused: () => void;
}

/** Strangers that keep coming get only this share of `strangersPerSecond`, once they have used up two seconds' worth. */
export const SUSTAINED_SHARE = 0.1;
const BURST_MS = 2_000 / SUSTAINED_SHARE;

/** Node asks this before it builds a socket, which is most of what a refusal would cost. */
class Gate extends BlockList {
  constructor(isBlocked: (address: string) => boolean) {
    super();
    this.check = (address) => isBlocked(typeof address === "string" ? address : address.address);
  }
}

/** A flood is over once the port has not closed for this long. The next one logs a new warning. */
const FLOOD_OVER_MS = 60_000;

/**
 * The port where members connect. Strangers can reach it as well, so connections are refused by address, before the expensive TLS
 * handshake. While the port is closed, existing connections stay open, and this node still connects to other members.
 */
export class Port {
  readonly #options: PortOptions;
  readonly #server: Server;
  /** Open connections by address. */
  readonly #connections = new Map<string, number>();
  #second = 0;
  /** New connections in the current second, by member address. */
  readonly #arrivals = new Map<string, number>();
  readonly #attempts: PerSecond;
  readonly #strangers: TokenBucket;
  /** Whether the gate has admitted the connection that is being accepted. */
  #isAdmitted = false;
  #at = { host: "", port: 0 };
  #closedMs = -Infinity;
  #cancelReopening: CancelTimer | undefined;

  constructor(options: PortOptions) {
    this.#options = options;
    this.#attempts = new PerSecond(options.clock);
    this.#strangers = new TokenBucket(SUSTAINED_SHARE * options.caps.strangersPerSecond, BURST_MS);
    const blockList = new Gate((address) => {
      this.#isAdmitted = this.#admits(addressGroup(address));
      if (!this.#isAdmitted) options.onRefused();
      return !this.#isAdmitted;
    });
    this.#server = createServer({ noDelay: true, blockList }, (socket) => {
      this.#accept(socket);
    });
  }

  /** Resolves with the bound port. Pass 0 to bind any free port. */
  async open(host: string, port: number): Promise<number> {
    const server = this.#server;
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen({ host, port, exclusive: true }, resolve);
    });
    this.#at = { host, port: boundPort(server.address()) };
    server.on("error", (error) => {
      this.#options.logger.warn("the network port is temporarily not accepting connections", { error });
      // The server keeps listening when it runs out of file descriptors. If it has stopped, another program has taken
      // the port.
      if (!server.listening) this.#reopenLater();
    });
    return this.#at.port;
  }

  /** Resolves when all incoming connections are closed as well. */
  close(): Promise<void> {
    this.#cancelReopening?.();
    return new Promise((resolve) => {
      this.#server.close(() => {
        resolve();
      });
    });
  }

  #accept(socket: Socket): void {
    const address = addressGroup(socket.remoteAddress ?? "");
    // Node skips the gate for a connection that was reset before it was accepted.
    const isAdmitted = this.#isAdmitted || this.#admits(address);
    this.#isAdmitted = false;
    if (!isAdmitted) {
      socket.on("error", () => undefined);
      socket.destroy();
      this.#options.onRefused();
      return;
    }
    this.#connections.set(address, (this.#connections.get(address) ?? 0) + 1);
    socket.once("close", () => {
      const left = (this.#connections.get(address) ?? 1) - 1;
      if (left > 0) this.#connections.set(address, left);
      else this.#connections.delete(address);
    });
    this.#options.onConnection(socket);
  }

  #admits(address: string): boolean {
    const { clock, caps, membersAt } = this.#options;
    const second = Math.floor(clock.monotonicMs() / 1_000);
    if (second !== this.#second) {
      this.#second = second;
      this.#arrivals.clear();
    }
    const members = membersAt(address);
    const arrivals = this.#arrivals.get(address) ?? 0;
    const hasRoom = (this.#connections.get(address) ?? 0) < caps.perAddress + 2 * members;
    if (members > 0 && hasRoom && arrivals < caps.perSecond * (1 + members)) {
      this.#arrivals.set(address, arrivals + 1);
      return true;
    }
    // Excess connections from a member's address are treated as a stranger's, so that a single member cannot flood the
    // port.
    const attempts = this.#attempts.add();
    if (attempts > caps.attemptsPerSecond) this.#closeForAWhile();
    const nowMs = clock.monotonicMs();
    if (attempts > caps.strangersPerSecond || this.#strangers.level(nowMs) < 1) return false;
    this.#strangers.take(1, nowMs);
    return true;
  }

  #closeForAWhile(): void {
    const { clock, logger, caps } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#closedMs > FLOOD_OVER_MS) {
      logger.warn(
        `more than ${String(caps.attemptsPerSecond)} connections a second come from outside the committee, so the network ` +
          "port closes for a few seconds at a time. Existing connections stay open. To end this, configure the firewall to let " +
          "in only the addresses that `crema members` prints",
        { port: this.#at.port },
      );
    }
    this.#closedMs = nowMs;
    this.#server.close();
    this.#reopenLater();
  }

  #reopenLater(): void {
    const { clock, caps } = this.#options;
    this.#cancelReopening = clock.setTimer(caps.closedMs, () => {
      this.#server.listen({ ...this.#at, exclusive: true });
    });
  }
}

function boundPort(address: AddressInfo | string | null): number {
  return address === null || typeof address === "string" ? 0 : address.port;
}
