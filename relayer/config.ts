import {
  FieldError,
  readConfig,
  records,
  type Relation,
  type Sources,
  type Values,
} from "../src/base/config/configTable.ts";
import {
  address,
  flag,
  httpUrl,
  httpUrls,
  integer,
  oneOf,
  optional,
  port,
  text,
  webSocketUrls,
} from "../src/base/config/fieldParsers.ts";
import { lowerScheme } from "../src/base/config/spelling.ts";
import { warnOfInput } from "../src/base/config/warnings.ts";
import { L1_SNAPSHOT_FIELD } from "../src/base/program/sharedSettings.ts";
import { ENDPOINTS_MAX } from "../src/l1/rpc/endpoints.ts";
import type { FinalityRule } from "../src/l1/rpc/l1Client.ts";
import { parseSentinelUrl } from "./backends/redisUrl.ts";

const GWEI = 1_000_000_000n;

function gwei(value: string): bigint {
  if (!/^\d{1,9}(\.\d{1,9})?$/.test(value)) throw new FieldError("expected an amount in gwei, such as 2 or 0.05");
  const [whole = "0", fraction = ""] = value.split(".");
  return BigInt(whole) * GWEI + BigInt(fraction.padEnd(9, "0"));
}

function finality(value: string): FinalityRule {
  if (value.toLowerCase() === "tag") return { kind: "tag" };
  const blocks = Number(value);
  if (!Number.isInteger(blocks) || blocks < 0 || blocks > 10_000) {
    throw new FieldError("expected `tag`, or a depth in blocks for a development chain");
  }
  if (!/^\d+$/.test(value)) {
    warnOfInput(`l1Finality is "${value}", which is read as ${String(blocks)} blocks: write \`tag\` or plain digits`);
  }
  return { kind: "depth", blocks };
}

function redisUrl(written: string): string {
  const value = lowerScheme(written);
  if (/^rediss?:\/\//.test(value) && URL.canParse(value)) return value;
  if (parseSentinelUrl(value) !== undefined) return value;
  throw new FieldError(
    "expected redis://user:password@host:port or redis+sentinel://user:password@host:port,host:port/master; rediss for TLS",
  );
}

const seconds = integer(0, 10_000_000);
const milliseconds = integer(10, 10_000_000);

/** Settings of a light client on another chain. */
export const REMOTE_TABLE = {
  addressBook: { description: "JSON file written by `crema deploy remote`", parse: text(), isPath: true },
  urls: { description: "JSON-RPC URLs of that chain", parse: httpUrls(ENDPOINTS_MAX) },
  web3signerUrl: {
    description: "remote signer for that chain, with the same key; Web3Signer signs only for its own --chain-id",
    parse: optional(httpUrl),
    default: "",
  },
  postEverySeconds: {
    description: "post a newer block once that chain's checkpoint is this old; handovers are posted immediately",
    parse: seconds,
    default: "3600",
  },
  feeCeilingGwei: { description: "maximum fee per gas on that chain", parse: gwei, default: "1" },
  minTipGwei: { description: "minimum tip on that chain", parse: gwei, default: "0.0001" },
  liftFrozenAt: {
    description: "lift the freeze with this `frozenAt`, although the light client on L1 is not frozen",
    parse: integer(0, 2 ** 48),
    default: "0",
  },
} as const;

export type RemoteClientConfig = Values<typeof REMOTE_TABLE>;

/** Each client costs a few requests in every round. */
const REMOTE_CLIENTS_MAX = 32;

/** All settings of the relayer. */
export const TABLE = {
  l1Urls: {
    env: "CREMA_L1_URLS",
    description: "JSON-RPC URLs of L1; with three or more, a majority must agree",
    parse: httpUrls(ENDPOINTS_MAX),
    secret: true,
  },
  l1WsUrls: {
    env: "CREMA_L1_WS_URLS",
    description: "WebSocket URLs of L1, so that the relayer learns of new blocks sooner",
    parse: optional(webSocketUrls(ENDPOINTS_MAX)),
    default: "",
    secret: true,
  },
  l1Finality: {
    env: "CREMA_L1_FINALITY",
    description: "`tag`, or a number of blocks on development chains",
    parse: finality,
    default: "tag",
  },
  l1TimeoutMs: {
    env: "CREMA_L1_TIMEOUT_MS",
    description: "timeout of a request to L1, ms",
    parse: milliseconds,
    default: "10000",
  },
  l1Snapshot: L1_SNAPSHOT_FIELD,
  addressBook: {
    env: "CREMA_ADDRESS_BOOK",
    description: "JSON file with the contract addresses",
    parse: text(),
    isPath: true,
  },
  nodeUrls: {
    env: "CREMA_NODE_URLS",
    description: "HTTP URLs of Crema nodes; the relayer posts the highest final block that any of them reports",
    parse: httpUrls(16),
    secret: true,
  },
  nodeTimeoutMs: {
    env: "CREMA_NODE_TIMEOUT_MS",
    description: "timeout of a request to a node, ms",
    parse: milliseconds,
    default: "5000",
  },
  redisUrl: {
    env: "REDIS_URL",
    description: "Redis URL, including username and password: redis:// or redis+sentinel://, with rediss for TLS",
    parse: optional(redisUrl),
    default: "",
    secret: true,
  },
  queue: {
    env: "CREMA_QUEUE",
    description: "where to store jobs; auto uses Redis if it is available",
    parse: oneOf(["auto", "redis", "private-redis", "pglite"]),
    default: "auto",
  },
  dataDir: {
    env: "CREMA_DATA_DIR",
    description: "folder for the outbox, and for the queue without REDIS_URL",
    parse: text(),
    isPath: true,
    default: "data/relayer",
  },
  keyFile: {
    env: "CREMA_RELAYER_KEY_FILE",
    description: "file with the private key in hexadecimal, mode 0600",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  keystore: {
    env: "CREMA_RELAYER_KEYSTORE",
    description: "encrypted JSON keystore",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  keystorePasswordFile: {
    env: "CREMA_RELAYER_KEYSTORE_PASSWORD_FILE",
    description: "file with the keystore's password, mode 0600",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  key: {
    env: "CREMA_RELAYER_KEY",
    description: "the private key itself; a file is safer",
    parse: optional(text(66)),
    default: "",
    secret: true,
  },
  web3signerUrl: {
    env: "CREMA_WEB3SIGNER_URL",
    description: "remote signer with eth_signTransaction",
    parse: optional(httpUrls(1)),
    default: "",
    secret: true,
  },
  kmsKeyId: {
    env: "CREMA_KMS_KEY_ID",
    description: "id, ARN or alias of an ECC_SECG_P256K1 key in AWS KMS",
    parse: optional(text(2_048)),
    default: "",
  },
  kmsRegion: {
    env: "CREMA_KMS_REGION",
    description: "region of the KMS key; by default AWS_REGION",
    parse: optional(text(64)),
    default: "",
  },
  kmsEndpoint: {
    env: "CREMA_KMS_ENDPOINT",
    description: "KMS endpoint URL, to override the region's default",
    parse: optional(httpUrls(1)),
    default: "",
  },
  signerAddress: {
    env: "CREMA_SIGNER_ADDRESS",
    description: "expected account of the remote signer or the KMS key",
    parse: optional(address),
    default: "",
  },
  postEveryBlocks: {
    env: "CREMA_POST_EVERY_BLOCKS",
    description: "post when L1 is this many blocks behind ...",
    parse: integer(1, 1e9),
    default: "1",
  },
  postEverySeconds: {
    env: "CREMA_POST_EVERY_SECONDS",
    description: "... or when its checkpoint is this old",
    parse: seconds,
    default: "60",
  },
  postDeadlineSeconds: {
    env: "CREMA_POST_DEADLINE_SECONDS",
    description: "checkpoint age at which the urgent fee ceiling starts to apply",
    parse: seconds,
    default: "600",
  },
  remoteClients: {
    env: "CREMA_REMOTE_CLIENTS",
    description: "light clients on other chains, each with addressBook, urls and more",
    parse: records(REMOTE_TABLE, REMOTE_CLIENTS_MAX),
    default: "",
    secret: true,
  },
  rotate: {
    env: "CREMA_ROTATE",
    description: "create new committees, and free dead seats",
    parse: flag,
    default: "true",
  },
  pay: {
    env: "CREMA_PAY",
    description: "prove attendance, and pay the committee for leased bandwidth, once a day",
    parse: flag,
    default: "true",
  },
  recordOutages: {
    env: "CREMA_RECORD_OUTAGES",
    description: "record on L1 when the network has been down for a day",
    parse: flag,
    default: "true",
  },
  feeCeilingGwei: {
    env: "CREMA_FEE_CEILING_GWEI",
    description: "maximum fee per gas for routine transactions",
    parse: gwei,
    default: "100",
  },
  urgentFeeCeilingGwei: {
    env: "CREMA_URGENT_FEE_CEILING_GWEI",
    description: "maximum fee per gas for urgent transactions",
    parse: gwei,
    default: "500",
  },
  minTipGwei: { env: "CREMA_MIN_TIP_GWEI", description: "minimum tip", parse: gwei, default: "0.01" },
  maxTipGwei: {
    env: "CREMA_MAX_TIP_GWEI",
    description: "maximum tip, except for replacements",
    parse: gwei,
    default: "5",
  },
  bumpAfterMs: {
    env: "CREMA_BUMP_AFTER_MS",
    description: "age at which a pending transaction is replaced, ms",
    parse: milliseconds,
    default: "48000",
  },
  rebroadcastAfterMs: {
    env: "CREMA_REBROADCAST_AFTER_MS",
    description: "time after which a pending transaction is broadcast again, ms",
    parse: milliseconds,
    default: "25000",
  },
  gasMarginPercent: {
    env: "CREMA_GAS_MARGIN_PERCENT",
    description: "percentage that is added to gas estimates",
    parse: integer(0, 200),
    default: "25",
  },
  pollMs: {
    env: "CREMA_POLL_MS",
    description: "interval at which the relayer polls L1 and the nodes, ms",
    parse: milliseconds,
    // A third of L1's block time. Providers charge for every request.
    default: "4000",
  },
  lockTtlMs: {
    env: "CREMA_LOCK_TTL_MS",
    description: "time after which another relayer takes over the key, ms",
    parse: integer(1_000, 600_000),
    default: "15000",
  },
  httpHost: {
    env: "CREMA_HTTP_HOST",
    description: "address for health checks, metrics and commands",
    parse: text(),
    default: "127.0.0.1",
  },
  httpPort: {
    env: "CREMA_HTTP_PORT",
    description: "port to listen on; 0 picks a free one",
    parse: port,
    default: "9464",
  },
  httpUrl: {
    env: "CREMA_HTTP_URL",
    description:
      "the relayer's URL behind a proxy, which may have a path; used by the commands and the dashboard's links",
    parse: optional(httpUrl),
    default: "",
    secret: true,
  },
  adminTokenFile: {
    env: "CREMA_ADMIN_TOKEN_FILE",
    description: "file with the admin token; by default in dataDir",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  dashboard: {
    env: "CREMA_DASHBOARD",
    description: "show the queues under /dashboard",
    parse: flag,
    default: "false",
  },
  dashboardPasswordFile: {
    env: "CREMA_DASHBOARD_PASSWORD_FILE",
    description: "file with the dashboard's password, mode 0600; by default, the password is the admin token",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  logLevel: {
    env: "CREMA_LOG_LEVEL",
    description: "lowest level that is logged",
    parse: oneOf(["debug", "info", "warn", "error", "silent"]),
    default: "info",
  },
} as const;

export type RelayerConfig = Values<typeof TABLE>;

const KEY_SOURCES = ["keyFile", "keystore", "key", "web3signerUrl", "kmsKeyId"] as const;

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host);
}

const RELATIONS: readonly Relation<RelayerConfig>[] = [
  {
    sentence: "exactly one key is needed: keyFile, keystore, key (environment), web3signerUrl or kmsKeyId",
    holds: (config) => KEY_SOURCES.filter((name) => config[name] !== null).length === 1,
  },
  {
    sentence: "keystore needs keystorePasswordFile",
    holds: ({ keystore, keystorePasswordFile }) => keystore === null || keystorePasswordFile !== null,
  },
  {
    sentence: "web3signerUrl needs signerAddress",
    holds: ({ web3signerUrl, signerAddress }) => web3signerUrl === null || signerAddress !== null,
  },
  {
    sentence: "urgentFeeCeilingGwei must not be below feeCeilingGwei",
    holds: ({ feeCeilingGwei, urgentFeeCeilingGwei }) => urgentFeeCeilingGwei >= feeCeilingGwei,
  },
  {
    sentence: "maxTipGwei must not be below minTipGwei",
    holds: ({ minTipGwei, maxTipGwei }) => maxTipGwei >= minTipGwei,
  },
  {
    sentence: "postDeadlineSeconds must not be below postEverySeconds",
    holds: ({ postEverySeconds, postDeadlineSeconds }) => postDeadlineSeconds >= postEverySeconds,
  },
  {
    sentence: "a dashboard on a non-loopback address needs dashboardPasswordFile",
    holds: ({ dashboard, dashboardPasswordFile, httpHost }) =>
      !dashboard || dashboardPasswordFile !== null || isLoopback(httpHost),
  },
  { sentence: "queue redis needs redisUrl", holds: ({ queue, redisUrl: url }) => queue !== "redis" || url !== null },
];

/** Throws a `ConfigError` that lists every problem. */
export function readRelayerConfig(sources: Sources): RelayerConfig {
  return readConfig(TABLE, RELATIONS, sources);
}

/** Describes the settings that are allowed, but probably wrong. */
export function warningsAbout({ web3signerUrl, remoteClients, postEverySeconds }: RelayerConfig): readonly string[] {
  const shareSigner = "has no web3signerUrl, so it uses L1's signer, but Web3Signer signs only for its own --chain-id";
  const ofSigners = remoteClients.flatMap((remote, index) =>
    web3signerUrl !== null && remote.web3signerUrl === null
      ? [`entry ${String(index + 1)} of remoteClients ${shareSigner}`]
      : [],
  );
  const rare =
    "postEverySeconds is above six hours. If no other relayer posts more often, one late transaction can count as an outage";
  return postEverySeconds > POST_SECONDS_SAFE ? [...ofSigners, rare] : ofSigners;
}

/** OUTAGE-1: a quarter of the time after which anyone can record an outage. */
const POST_SECONDS_SAFE = 6 * 3_600;

/** The path under which a proxy serves the relayer, such as `/relayer`. Empty if there is none. */
export function pathPrefixOf({ httpUrl: url }: RelayerConfig): string {
  return url === null ? "" : new URL(url).pathname.replace(/\/+$/, "");
}

/** Derives the settings for another chain, where only the checkpoint's age triggers a post. */
export function configForRemote(config: RelayerConfig, remote: RemoteClientConfig): RelayerConfig {
  const { postEverySeconds, feeCeilingGwei, minTipGwei } = remote;
  return {
    ...config,
    postEverySeconds,
    minTipGwei,
    feeCeilingGwei,
    urgentFeeCeilingGwei: feeCeilingGwei,
    postEveryBlocks: Number.MAX_SAFE_INTEGER,
    maxTipGwei: config.maxTipGwei < feeCeilingGwei ? config.maxTipGwei : feeCeilingGwei,
  };
}
