import { readConfig, type Sources, type Table, type Values } from "../../base/config/configTable.ts";
import { text } from "../../base/config/fieldParsers.ts";
import { NODE_FIELDS } from "./nodeConfig.ts";

const { clusterFile, addressBook, keyDir, keyPasswordFile, signerSecretFile, logLevel } = NODE_FIELDS;

/** The settings of a remote signer. */
export const SIGNER_PROCESS_FIELDS = {
  listen: {
    env: "CREMA_SIGNER_LISTEN",
    description: "Unix socket path or host:port to listen on for the validator's nodes",
    parse: text(),
    isPath: true,
  },
  signerSecretFile,
  keyDir,
  keyPasswordFile,
  clusterFile,
  addressBook,
  logLevel,
} as const satisfies Table;

export type SignerConfig = Values<typeof SIGNER_PROCESS_FIELDS>;

export function readSignerConfig(from: Sources): SignerConfig {
  return readConfig(SIGNER_PROCESS_FIELDS, [], from);
}
