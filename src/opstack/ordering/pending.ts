import type { Hash } from "../../base/crypto/hash.ts";
import type { RpcClient } from "../../base/http/rpcClient.ts";
import { accountsAfter } from "./accounts.ts";
import type { NamespaceReader } from "./namespaceReader.ts";
import type { Accounts, Candidate } from "./order.ts";
import type { Terms } from "./terms.ts";

/** Everything that the order of a block depends on, except the block itself. */
export interface Pending {
  readonly candidates: readonly Candidate[];
  /** The time of the newest Crema block that was read. */
  readonly readToMs: bigint;
  /** In the state after the parent block. */
  readonly accounts: Accounts;
}

export interface PendingPorts {
  /** An execution client that has the parent. */
  readonly engine: RpcClient;
  readonly reader: Pick<NamespaceReader, "windowFor">;
}

/** Waits until enough of the namespace is read for the block. */
export async function pendingFor(
  { engine, reader }: PendingPorts,
  parent: Hash,
  block: Pick<Terms, "timestamp">,
  signal: AbortSignal,
): Promise<Pending> {
  const window = await reader.windowFor(block, signal);
  const { readToMs } = window;
  const candidates = window.candidatesFor(block);
  const accounts = await accountsAfter(engine, parent, candidates, signal);
  window.useUp(block, ({ sender, nonce }) => nonce < (accounts.get(sender)?.nonce ?? 0n));
  return { candidates, readToMs, accounts };
}
