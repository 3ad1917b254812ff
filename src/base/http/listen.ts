import { systemClock, type Clock } from "../runtime/clock.ts";
import { ConfigError } from "../runtime/configError.ts";
import { codeOf, messageOf } from "../runtime/errors.ts";
import { retry, type Backoff } from "../runtime/retry.ts";

/** A predecessor that is still exiting may hold the port for a moment. */
export const LISTEN_RETRIES_MAX = 6;
const PAUSE: Backoff = { firstMs: 500, maxMs: 500 };

/** A Fastify instance, or a wrapper around any other server. It fails with the system's error code. */
export interface Listener<T> {
  listen(at: { host: string; port: number }): Promise<T>;
}

export interface ListenAddress {
  /** The server's name in errors, such as "the API". */
  readonly what: string;
  readonly host: string;
  readonly port: number;
  /** The settings that the host and the port come from, such as "apiHost, apiPort". */
  readonly settings: string;
}

/** Only the operator can cure these. */
const LASTING: Readonly<Record<string, string>> = {
  EADDRINUSE: "the port is in use",
  EACCES: "this user may not open the port",
  EPERM: "this user may not open the port",
  EINVAL: "this is not an address to listen at",
  EAFNOSUPPORT: "this machine does not support the address family",
};

/** At boot, these pass once the network is up. */
const PASSING: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: "no interface of this machine has that address at the moment",
  ENOTFOUND: "the name does not resolve at the moment",
  EAI_AGAIN: "the name does not resolve at the moment",
};

/**
 * Starts a server, and returns what its `listen` returns. Throws `ConfigError` if the port stays taken or is
 * forbidden, and a plain error if a restart may help. Both name the settings.
 */
export async function listen<T = string>(
  app: Listener<T>,
  address: ListenAddress,
  clock: Pick<Clock, "setTimer"> = systemClock,
): Promise<T> {
  const isTransient = (error: unknown): boolean => codeOf(error) === "EADDRINUSE";
  try {
    return await retry({ clock, backoff: PAUSE, attemptsMax: LISTEN_RETRIES_MAX + 1, isTransient }, () =>
      app.listen({ host: address.host, port: address.port }),
    );
  } catch (error) {
    throw explain(error, address);
  }
}

function explain(error: unknown, { what, host, port, settings }: ListenAddress): unknown {
  const code = codeOf(error);
  // An error without a code comes from the server's own startup, not from the address.
  if (code === undefined) return error;
  const failure = `${what} cannot listen at ${host}:${String(port)} (${settings})`;
  const lasting = LASTING[code];
  if (lasting !== undefined) return new ConfigError([`${failure}: ${lasting} (${code})`]);
  return new Error(`${failure}: ${PASSING[code] ?? messageOf(error)} (${code})`, { cause: error });
}
