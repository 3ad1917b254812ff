import type { IncomingMessage, Server } from "node:http";
import { BlockList, isIPv6 } from "node:net";
import type { Duplex } from "node:stream";

import type { Clock } from "../runtime/clock.ts";
import { setNewest } from "../runtime/keepNewest.ts";
import { addressGroup } from "./addressGroup.ts";
import { limitParsing } from "./httpParsing.ts";
import { Quota, type IsPreferred } from "./quota.ts";

export interface ConnectionLimits {
  readonly connectionsMax: number;
  readonly connectionsPerAddressMax: number;
  /** The addresses and networks of proxies. `loopback` means this machine. */
  readonly proxies: readonly string[];
  readonly isPreferred?: IsPreferred;
  /** Whether a connection is in use although it has no request, as a WebSocket is. */
  readonly isBusy?: (socket: Duplex) => boolean;
}

/** API-18: how long an address may not connect after it has sent a body in tiny pieces. */
const BAN_MS = 60_000;
const BANNED_MAX = 10_000;

const LOOPBACK = ["127.0.0.0/8", "::1/128"];

function listOf(proxies: readonly string[]): BlockList {
  const list = new BlockList();
  for (const proxy of proxies.flatMap((each) => (each === "loopback" ? LOOPBACK : [each]))) {
    const [address = "", prefix] = proxy.split("/");
    const family = isIPv6(address) ? "ipv6" : "ipv4";
    list.addSubnet(address, Number(prefix ?? (family === "ipv6" ? 128 : 32)), family);
  }
  return list;
}

interface Connection {
  readonly address: string;
  readonly isProxy: boolean;
  readonly leave: () => void;
  /** The request that is being served. */
  request: Pick<IncomingMessage, "complete"> | undefined;
}

/**
 * API-11: a client cannot lock others out by opening connections. At the limit, the oldest connection without a
 * complete request is closed, or else one of the address that has the most. Proxies are exempt from the per-address
 * limit, because they serve many clients.
 */
export function limitConnections(server: Server, limits: ConnectionLimits, clock: Pick<Clock, "monotonicMs">): void {
  const { isPreferred = () => false, isBusy = () => false } = limits;
  const proxies = listOf(limits.proxies);
  /** The open connections, longest idle first. */
  const held = new Map<Duplex, Connection>();
  const bannedUntilMs = new Map<string, number>();
  const places = new Quota(limits.connectionsMax, Infinity, isPreferred);

  /** A dual-stack server reports IPv4 addresses as IPv4-mapped IPv6 addresses, which `BlockList` handles. */
  function isProxy(address: string): boolean {
    return proxies.check(address, isIPv6(address) ? "ipv6" : "ipv4");
  }

  function close(socket: Duplex): void {
    held.get(socket)?.leave();
    held.delete(socket);
    socket.destroy();
  }

  /** Spares addresses with fewer connections than the newcomer, so that a flood displaces its own connections. */
  function closeIdlest(newcomer: string): void {
    const isProtected = places.protection(newcomer);
    const own = places.heldBy(newcomer);
    for (const [socket, { address, request }] of held) {
      const count = places.heldBy(address);
      if (request?.complete === true || isBusy(socket) || count < own || isProtected(address, count)) continue;
      close(socket);
      return;
    }
  }

  server.on("connection", (socket) => {
    const { remoteAddress = "" } = socket;
    const address = addressGroup(remoteAddress);
    const end = (): void => {
      close(socket);
    };
    const isExempt = isProxy(remoteAddress);
    const isBanned = clock.monotonicMs() < (bannedUntilMs.get(address) ?? 0);
    const isAllowed = isExempt || (!isBanned && places.heldBy(address) < limits.connectionsPerAddressMax);
    if (isAllowed && places.isFull) closeIdlest(address);
    const leave = isAllowed ? places.take(address, 1, end) : undefined;
    if (leave === undefined) end();
    else held.set(socket.once("close", end), { address, isProxy: isExempt, leave, request: undefined });
  });

  server.on("request", (request, response) => {
    const { socket } = request;
    const connection = held.get(socket);
    if (connection === undefined) return;
    connection.request = request;
    response.once("close", () => {
      connection.request = undefined;
      if (held.delete(socket)) held.set(socket, connection);
    });
  });
  limitParsing(server, (offender) => {
    const connection = held.get(offender);
    if (connection === undefined || connection.isProxy) return;
    setNewest(bannedUntilMs, connection.address, clock.monotonicMs() + BAN_MS, BANNED_MAX);
    for (const [socket, { address }] of held) if (address === connection.address) close(socket);
  });
}
