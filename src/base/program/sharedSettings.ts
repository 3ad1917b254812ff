import type { Field, Relation, Table, Values } from "../config/configTable.ts";
import { oneOf, optional, text, wholeNumber } from "../config/fieldParsers.ts";

/** For the programs that follow the contracts' events. */
export const L1_SNAPSHOT_FIELD = {
  env: "CREMA_L1_SNAPSHOT",
  description:
    "snapshot of the contracts' events (crema l1-snapshot create), for L1 endpoints that have dropped old logs",
  parse: optional(text()),
  isPath: true,
  default: "",
} as const satisfies Field<string | null>;

/** Settings of every program that writes to a chain's namespace. */
export const SHARED_FIELDS = {
  network: {
    env: "CREMA_NETWORK_FILE",
    description: "network.json of the Crema network: its endpoints and its contracts on L1",
    parse: text(),
    isPath: true,
  },
  leaseId: {
    env: "CREMA_OP_LEASE_ID",
    description: "id of the chain's bandwidth lease on L1; needed only if leaseKeyFile is a bare key",
    parse: optional(wholeNumber),
    default: "",
  },
  leaseKeyFile: {
    env: "CREMA_OP_LEASE_KEY_FILE",
    description: "file from `crema lease buy`, or one with the key of the lease's submitter",
    parse: optional(text()),
    isPath: true,
    default: "",
  },
  logLevel: {
    env: "CREMA_LOG_LEVEL",
    description: "minimum log level",
    parse: oneOf(["debug", "info", "warn", "error", "silent"]),
    default: "info",
  },
} as const satisfies Table;

export const LEASE_RELATION: Relation<Pick<Values<typeof SHARED_FIELDS>, "leaseId" | "leaseKeyFile">> = {
  sentence: "leaseId needs leaseKeyFile",
  holds: ({ leaseId, leaseKeyFile }) => leaseId === null || leaseKeyFile !== null,
};
