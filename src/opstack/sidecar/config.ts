import { fromHex } from "../../base/codec/hex.ts";
import {
  FieldError,
  readConfig,
  type Relation,
  type Sources,
  type Table,
  type Values,
} from "../../base/config/configTable.ts";
import { flag, hexBytes, httpUrl, integer, list, oneOf, optional, port, text } from "../../base/config/fieldParsers.ts";
import { LEASE_RELATION, SHARED_FIELDS } from "../../base/program/sharedSettings.ts";
import { CHECKERS_MAX } from "../chain/settings.ts";
import { IGNORABLE_FORKS } from "../checks/rollupConfig.ts";
import { FLASHBLOCKS_FIELDS, FLASHBLOCKS_RELATION } from "../flashblocks/config.ts";
import type { Peer } from "./peers.ts";

const publicKey = (value: string): Uint8Array => fromHex(hexBytes(32)(value));

const peer = (value: string): Peer => {
  const at = value.indexOf("=");
  if (at < 1) throw new FieldError("expected name=address, such as frankfurt=http://10.0.0.2:7310");
  return { name: value.slice(0, at), url: httpUrl(value.slice(at + 1)) };
};

/** Settings of one sidecar. Each can be set by flag, environment variable or configuration file. */
export const SIDECAR_FIELDS = {
  owner: {
    env: "CREMA_OP_OWNER",
    description: "public key of the chain's owner, who signs its settings",
    parse: publicKey,
  },
  opNodeUrl: {
    env: "CREMA_OP_NODE_URL",
    description: "RPC URL of op-node, with --rpc.enable-admin",
    parse: httpUrl,
  },
  engineUrl: {
    env: "CREMA_OP_ENGINE_URL",
    description: "URL of op-geth's Engine API (--authrpc.port)",
    parse: httpUrl,
  },
  engineJwtFile: {
    env: "CREMA_OP_ENGINE_JWT_FILE",
    description: "file with the Engine API secret (--authrpc.jwtsecret)",
    parse: text(),
    isPath: true,
  },
  l1Url: {
    env: "CREMA_OP_L1_URL",
    description: "RPC URL of an L1 node, preferably your own",
    parse: httpUrl,
    secret: true,
  },
  keyFile: {
    env: "CREMA_OP_KEY_FILE",
    description: "file with this checker's key (crema op-sidecar keygen); without one, the sidecar only follows",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  dataDir: {
    env: "CREMA_OP_DATA_DIR",
    description: "directory where the sidecar saves its progress across restarts",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  sequencer: {
    env: "CREMA_OP_SEQUENCER",
    description: "whether op-node builds blocks (--sequencer.enabled --conductor.enabled)",
    parse: flag,
    default: "false",
  },
  referenceOnly: {
    env: "CREMA_OP_REFERENCE_ONLY",
    description:
      "op-node builds blocks like a sequencer's, but only to check others' at a fork; they are never submitted",
    parse: flag,
    default: "false",
  },
  peers: {
    env: "CREMA_OP_PEERS",
    description: "the other checkers as name=address, separated by commas; names as in the chain's settings",
    parse: optional(list(peer, CHECKERS_MAX)),
    default: "",
  },
  rpcHost: {
    env: "CREMA_OP_RPC_HOST",
    description: "listen address for op-node (--conductor.rpc); keep it private",
    parse: text(255),
    default: "127.0.0.1",
  },
  rpcPort: { env: "CREMA_OP_RPC_PORT", description: "listen port for op-node", parse: port, default: "7300" },
  peerHost: {
    env: "CREMA_OP_PEER_HOST",
    description: "listen address for the other checkers",
    parse: text(255),
    default: "0.0.0.0",
  },
  peerPort: {
    env: "CREMA_OP_PEER_PORT",
    description: "listen port for the other checkers",
    parse: port,
    default: "7310",
  },
  standbyDelayMs: {
    env: "CREMA_OP_STANDBY_DELAY_MS",
    description: "how long a standby sequencer waits after a block is due, per sequencer ahead of it",
    parse: integer(0, 60_000),
    default: "250",
  },
  l1Confirmations: {
    env: "CREMA_OP_L1_CONFIRMATIONS",
    description: "expected depth of a block's L1 origin, at most --sequencer.l1-confs; checkers tolerate two fewer",
    parse: integer(0, 10_000),
    default: "10",
  },
  l1Check: {
    env: "CREMA_OP_L1_CHECK",
    description: "set to warn to sign and log blocks that fail the L1 checks or cannot be judged; for emergencies only",
    parse: oneOf(["refuse", "warn"]),
    default: "refuse",
  },
  unknownForks: {
    env: "CREMA_OP_UNKNOWN_FORKS",
    description: "forks to treat as unknown, with all later ones, separated by commas; for rehearsing a fork",
    parse: optional(list(oneOf(IGNORABLE_FORKS), IGNORABLE_FORKS.length)),
    default: "",
  },
  restartCommand: {
    env: "CREMA_OP_RESTART_COMMAND",
    description: "shell command that restarts op-node if its sequencer hangs",
    parse: optional(text()),
    keepsQuotes: true,
    default: "",
  },
  ...FLASHBLOCKS_FIELDS,
  ...SHARED_FIELDS,
} as const satisfies Table;

export type SidecarConfig = Values<typeof SIDECAR_FIELDS>;

const SIDECAR_RELATIONS: readonly Relation<SidecarConfig>[] = [
  {
    sentence: "a sequencer needs keyFile, because its blocks have to be signed",
    holds: ({ sequencer, keyFile }) => !sequencer || keyFile !== null,
  },
  {
    sentence: "referenceOnly needs keyFile, because only a checker has a use for reference blocks",
    holds: ({ referenceOnly, keyFile }) => !referenceOnly || keyFile !== null,
  },
  FLASHBLOCKS_RELATION,
  LEASE_RELATION,
];

/** Whether op-node runs its sequencer. */
export function buildsBlocks({ sequencer, referenceOnly }: SidecarConfig): boolean {
  return sequencer || referenceOnly;
}

export function readSidecarConfig(from: Sources): SidecarConfig {
  return readConfig(SIDECAR_FIELDS, SIDECAR_RELATIONS, from);
}
