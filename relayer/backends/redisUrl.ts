import { unescape } from "node:querystring";

import type { RedisOptions } from "ioredis";

import { SENTINEL_TLS } from "./redisTls.ts";

const SENTINEL_URL = /^(rediss?)\+sentinel:\/\/(?:([^:@/]*)(?::([^@/]*))?@)?([^@/?#]+)\/([^/?#]+)(?:\?([^#]*))?$/;
const HOST = /^(\[[0-9a-fA-F:]+\]|[^:[\]]+)(?::(\d{1,5}))?$/;
const SENTINEL_PORT = 26_379;

type SentinelOptions = Omit<RedisOptions, "replyMapping">;

/**
 * Parses
 * `redis+sentinel://user:password@host:port,host:port/master?sentinelUsername=…&sentinelPassword=…`, with `rediss` for
 * TLS. The first user and password are for the Redis servers. Returns undefined if the text is not a Sentinel URL.
 */
export function parseSentinelUrl(text: string): SentinelOptions | undefined {
  const [, scheme, username, password, hosts = "", name = "", query] = SENTINEL_URL.exec(text) ?? [];
  const sentinels = hosts.split(",").flatMap((part) => {
    const [, host, port] = HOST.exec(part) ?? [];
    return host === undefined ? [] : [{ host: host.replace(/[[\]]/g, ""), port: Number(port ?? SENTINEL_PORT) }];
  });
  if (scheme === undefined || sentinels.length !== hosts.split(",").length) return undefined;
  const settings = new URLSearchParams(query);
  const tls = scheme === "rediss" ? SENTINEL_TLS : {};
  return {
    ...tls,
    sentinels,
    name: unescape(name),
    username: decoded(username),
    password: decoded(password),
    sentinelUsername: settings.get("sentinelUsername") ?? undefined,
    sentinelPassword: settings.get("sentinelPassword") ?? undefined,
  };
}

function decoded(text: string | undefined): string | undefined {
  return text === undefined || text === "" ? undefined : unescape(text);
}
