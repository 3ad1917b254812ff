import { readKey } from "../../base/program/secrets.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import { leaseWithKey, type ClientLease } from "../transactions/lease.ts";

/** Loads the key of the configured lease, if any. The namespace may be known only later. */
export function readLeases(
  { leaseId, leaseKeyFile }: { readonly leaseId: bigint | null; readonly leaseKeyFile: string | null },
  logger: Logger,
): (namespace: NamespaceId) => readonly ClientLease[] {
  if (leaseId === null || leaseKeyFile === null) return () => [];
  const key = readKey(leaseKeyFile, "leaseKeyFile", logger);
  return (namespace) => [leaseWithKey(leaseId, namespace, key)];
}
