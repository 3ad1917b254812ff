import { isIP } from "node:net";

import { ConfigError } from "../../base/config/configTable.ts";
import { ED25519_SEED_BYTES } from "../../base/crypto/ed25519.ts";
import { listen } from "../../base/http/listen.ts";
import { readVersion } from "../../base/program/installation.ts";
import type { Versions } from "../../protocol/api/upgradeViews.ts";
import { LIMITS_MAX } from "../../protocol/ClusterConfig.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import { VERSION_MAX } from "../../protocol/Rules.ts";
import { KINDS, messageBytesMax } from "../mesh/message.ts";
import { createTlsTransport, type TlsTransport } from "../network/tlsTransport.ts";
import { SourceWatch } from "../sources/sourceWatch.ts";
import type { Context } from "./context.ts";

/** Call this once at startup, because an upgrade may replace the files of a running node. */
export function ownVersion(): Versions["own"] {
  return { software: readVersion(), protocol: VERSION_MAX };
}

/** `own` is the seed of a validator's transport key. Without it, this is an observer, which does not listen. */
export async function openTransport(context: Context, own: Uint8Array | undefined): Promise<TlsTransport> {
  const { config, cluster, ports, parts } = context;
  if (own !== undefined && isIP(config.listenHost) === 0) {
    throw new ConfigError([`listenHost: ${config.listenHost} is not an IP address`]);
  }
  const protocol = config.listenHost.includes(":") ? "ip6" : "ip4";
  const open = (): Promise<TlsTransport> =>
    createTlsTransport({
      seed: own ?? ports.random.bytes(ED25519_SEED_BYTES),
      genesis: Genesis.hash(cluster),
      listen: own === undefined ? null : `/${protocol}/${config.listenHost}/tcp/${String(config.listenPort)}`,
      clock: ports.clock,
      random: ports.random,
      logger: ports.logger.child({ part: "network" }),
      messageBytesMax: messageBytesMax(LIMITS_MAX),
      versions: { ...ownVersion(), kinds: KINDS },
    });
  const address = {
    what: "the network",
    host: config.listenHost,
    port: config.listenPort,
    settings: "listenHost, listenPort",
  };
  return parts.add("transport", await listen({ listen: open }, address, ports.clock), (part) => part.close());
}

export function openSources({ config, cluster, ports: { clock, logger }, parts }: Context): SourceWatch {
  const urls = config.gateways ?? [];
  const watch = new SourceWatch({ urls, genesis: Genesis.hash(cluster), limits: LIMITS_MAX, clock, logger });
  void watch.probe();
  return parts.add("source gateways", watch, (part) => {
    part.close();
  });
}
