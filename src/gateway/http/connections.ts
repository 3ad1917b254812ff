import type { IncomingMessage, Server } from "node:http";
import { BlockList, isIPv6 } from "node:net";
import type { Duplex } from "node:stream";

import { addressGroup } from "../../network/networkField.ts";
import { limitPipelining } from "../../runtime/pipelining.ts";
import type { IsPreferred } from "./lessees.ts";
import type { ApiOptions } from "./options.ts";
import { Quota } from "./quota.ts";

type Limits = Pick<ApiOptions, "connectionsMax" | "connectionsPerAddressMax" | "proxies">;

const LOOPBACK = ["127.0.0.0/8", "::1/128"];

function listOf(proxies: ApiOptions["proxies"]): BlockList {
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
  readonly leave: () => void;
  /** The request that is being served. */
  request: Pick<IncomingMessage, "complete"> | undefined;
}

/**
 * API-11: a client cannot lock others out by opening connections. At the limit, the oldest connection without a
 * complete request is closed, or else one of the address that has the most. Proxies are exempt from the per-address
 * limit, because they serve many clients. Returns a function that marks a connection as busy for good.
 */
export function limitConnections(
  server: Server,
  limits: Limits,
  isPreferred: IsPreferred = () => false,
): (socket: Duplex) => void {
  const proxies = listOf(limits.proxies);
  /** The open connections, longest idle first. */
  const held = new Map<Duplex, Connection>();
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

  function closeIdlest(): void {
    for (const [socket, { address, request }] of held) {
      if (request?.complete === true || isPreferred(address)) continue;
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
    const isAllowed = isProxy(remoteAddress) || places.heldBy(address) < limits.connectionsPerAddressMax;
    if (isAllowed && places.isFull) closeIdlest();
    const leave = isAllowed ? places.take(address, 1, end) : undefined;
    if (leave === undefined) end();
    else held.set(socket.once("close", end), { address, leave, request: undefined });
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
  limitPipelining(server);

  return (socket) => {
    const connection = held.get(socket);
    if (connection !== undefined) connection.request = { complete: true };
  };
}
