import { isIP } from "node:net";

import { SentinelConnector, type RedisOptions } from "ioredis";

import { assert } from "../../src/base/runtime/assert.ts";

/**
 * TLS options that name the server (SNI), which a proxy in front of several servers needs. ioredis sends no name by
 * itself. An IP address must not be sent (RFC 6066).
 */
export function tlsFor(host: string): { readonly servername?: string } {
  return isIP(host.replace(/[[\]]/g, "")) === 0 ? { servername: host } : {};
}

/** ioredis has one TLS setting for all Sentinels, but each certificate is checked against the name that was sent. */
class NamingConnector extends SentinelConnector {
  constructor(options: unknown) {
    assert(hasSentinels(options), "the connector gets the options of its connection");
    super(options);
    // The method is private, so a test checks that ioredis still calls it.
    const connect: unknown = Reflect.get(this, "connectToSentinel");
    assert(typeof connect === "function", "ioredis connects to each Sentinel in connectToSentinel");
    Reflect.set(this, "connectToSentinel", (sentinel: { readonly host: string }, more?: object): unknown => {
      const connection: unknown = Reflect.apply(connect, this, [sentinel, { ...more, tls: tlsFor(sentinel.host) }]);
      return connection;
    });
  }
}

function hasSentinels(options: unknown): options is ConstructorParameters<typeof SentinelConnector>[0] {
  return typeof options === "object" && options !== null && "sentinels" in options;
}

/** TLS to every Sentinel, and to the master that they name. */
export const SENTINEL_TLS = {
  tls: {},
  sentinelTLS: {},
  enableTLSForSentinelMode: true,
  Connector: NamingConnector,
  // What this returns for the master's address is passed to `tls.connect`.
  natMap: (address: string) => {
    const colon = address.lastIndexOf(":");
    const host = address.slice(0, colon);
    return { host, port: Number(address.slice(colon + 1)), ...tlsFor(host) };
  },
} satisfies RedisOptions;
