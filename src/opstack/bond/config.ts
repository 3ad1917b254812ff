import { readConfig, type Sources, type Table, type Values } from "../../base/config/configTable.ts";
import { address, optional, port, text } from "../../base/config/fieldParsers.ts";
import { LEASE_RELATION, SHARED_FIELDS } from "../../base/program/sharedSettings.ts";
import { SIDECAR_FIELDS } from "../sidecar/config.ts";

const { owner, l1Url } = SIDECAR_FIELDS;

/** Settings of the bond signer. Settings shared with the sidecar have the same names. */
export const SIGNER_FIELDS = {
  owner,
  l1Url,
  l2Url: {
    env: "CREMA_OP_L2_URL",
    description: "RPC URL of one of the chain's execution clients, such as a follower's op-geth",
    parse: l1Url.parse,
    secret: true,
  },
  bond: { env: "CREMA_OP_BOND", description: "address of the chain's SequencerBond on L1", parse: address },
  bondKeyFile: {
    env: "CREMA_OP_BOND_KEY_FILE",
    description: "key of the bond's sequencer: private key in hexadecimal, or encrypted JSON keystore; chmod 600",
    parse: text(),
    isPath: true,
  },
  bondPasswordFile: {
    env: "CREMA_OP_BOND_PASSWORD_FILE",
    description: "password of an encrypted keystore; chmod 600",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  recordDir: {
    env: "CREMA_OP_RECORD_DIR",
    description:
      "directory of the key's signing record (crema op-signer record); never copy it or restore it from a backup",
    parse: text(),
    isPath: true,
  },
  httpHost: {
    env: "CREMA_HTTP_HOST",
    description: "listen address for /status, /readyz and /metrics",
    parse: text(255),
    default: "127.0.0.1",
  },
  httpPort: { env: "CREMA_HTTP_PORT", description: "listen port; 0 picks a free one", parse: port, default: "7320" },
  ...SHARED_FIELDS,
} as const satisfies Table;

export type SignerConfig = Values<typeof SIGNER_FIELDS>;

export function readSignerConfig(from: Sources): SignerConfig {
  return readConfig(SIGNER_FIELDS, [LEASE_RELATION], from);
}
