import type { Hash } from "../../../base/crypto/hash.ts";
import type { Clock } from "../../../base/runtime/clock.ts";
import type { L1View } from "../../../l1/follower/l1View.ts";
import type { ClusterConfig } from "../../../protocol/ClusterConfig.ts";
import { disperse, type Dispersal } from "../../../protocol/dispersal/dispersal.ts";
import * as Epochs from "../../../protocol/Epochs.ts";
import type * as Header from "../../../protocol/Header.ts";
import { hash as headerHash } from "../../../protocol/Header.ts";
import * as NamespaceTable from "../../../protocol/NamespaceTable.ts";
import * as Payload from "../../../protocol/Payload.ts";
import {
  CommitteeId,
  FIRST_EPOCH,
  GENESIS_HEIGHT,
  Height,
  NO_COMMITTEE,
  type View,
} from "../../../protocol/scalars.ts";
import type { Transaction } from "../../../protocol/Transaction.ts";
import * as Mempool from "../../mempool/mempool.ts";
import { withHashes, type OpenedPayload } from "../../mempool/openPayload.ts";
import type { BlockBudget } from "../blockBudget.ts";
import { BYTES_PER_NAMESPACE, BYTES_PER_TRANSACTION, bytesOfNamespace, ROOM_RESERVED_BYTES } from "../blockSpace.ts";
import type { Members } from "../members.ts";

export interface BuildRequest {
  readonly view: View;
  readonly parentView: View;
  readonly parent: Header.Header;
  /** The `history` of the new block. */
  readonly history: Hash;
}

export interface BuiltBlock {
  readonly header: Header.Header;
  readonly dispersal: Dispersal;
  readonly opened: OpenedPayload;
}

export interface BuilderPorts {
  readonly clock: Clock;
  readonly l1: L1View;
  readonly config: ClusterConfig;
  readonly mempool: Mempool.Mempool;
}

/**
 * Chooses the L1 block and the next committee for a child of `parent`. Returns undefined if this node does not know
 * them yet. ANCHOR-2: after a failed view, the parent's L1 block is reused if possible, because some members may not
 * have seen a newer one.
 */
export function l1Fields(
  ports: Pick<BuilderPorts, "l1" | "config">,
  members: Members,
  parent: Header.Header,
  hasFailed = false,
): Pick<Header.Header, "l1Number" | "l1Hash" | "nextCommittee"> | undefined {
  const { l1, config } = ports;
  const height = parent.height + 1n;
  const isHandover = Epochs.isLast(height, BigInt(config.epochLength));
  const isEnough = parent.height > GENESIS_HEIGHT && parent.l1Number >= members.committee.createdNumber;
  const isRepeated = hasFailed && isEnough && !isHandover;
  const newest = l1.reachable() && !isRepeated ? l1.finalized() : undefined;
  // PROP-5: an anchor with the parent's number must also have the parent's hash.
  const anchor =
    newest !== undefined && newest.number > parent.l1Number
      ? { l1Number: newest.number, l1Hash: newest.hash }
      : { l1Number: parent.l1Number, l1Hash: parent.l1Hash };
  if (parent.height === GENESIS_HEIGHT) {
    const created = l1.createdAt(CommitteeId(FIRST_EPOCH));
    if (created === undefined || anchor.l1Number < created) return undefined;
  }
  // PROP-4: after a resume, the parent's L1 block may be older than the committee.
  if (anchor.l1Number < members.committee.createdNumber) return undefined;
  if (!isHandover) return { ...anchor, nextCommittee: NO_COMMITTEE };
  const next = l1.newestCommitteeAt(anchor.l1Number);
  return next === undefined || next < members.committee.id ? undefined : { ...anchor, nextCommittee: next };
}

/**
 * Selects the next block's transactions. `excluded` contains those in its ancestors, or is undefined if they are
 * unknown. UPGRADE-10: room is left for `recorded`, the transactions in the namespace of a handover's record.
 */
export function chooseTransactions(
  { config: { limits }, mempool }: Pick<BuilderPorts, "config" | "mempool">,
  budget: Pick<BlockBudget, "bytes" | "allowsOversized">,
  excluded: Mempool.Excluded | undefined,
  allowances?: Mempool.Allowances,
  recorded: readonly Transaction[] = [],
): Mempool.HashedTransaction[] {
  // GOSSIP-3: without the ancestors' transactions, the block must stay empty to avoid including one twice.
  if (excluded === undefined) return [];
  const reservedBytes = ROOM_RESERVED_BYTES + bytesOfNamespace(recorded);
  const room: Mempool.Room = {
    bytes: Math.min(budget.bytes, limits.payloadBytesMax) - reservedBytes,
    firstBytes: limits.payloadBytesMax - reservedBytes,
    allowsOversized: budget.allowsOversized,
    transactions: limits.transactionsMax - 1 - recorded.length,
    namespaces: limits.namespacesMax - (recorded.length === 0 ? 1 : 2),
    bytesPerNamespace: BYTES_PER_NAMESPACE,
    bytesPerTransaction: BYTES_PER_TRANSACTION,
  };
  return Mempool.select(mempool, room, excluded, allowances);
}

/** Builds a block. Undefined if this node does not know enough about L1. */
export function buildBlock(
  ports: BuilderPorts,
  members: Members,
  request: BuildRequest,
  transactions: readonly Mempool.HashedTransaction[],
): BuiltBlock | undefined {
  const { parent, view, parentView, history } = request;
  const fields = l1Fields(ports, members, parent, view > parentView + 1n);
  if (fields === undefined) return undefined;
  const payload = Payload.fromTransactions(transactions);
  const long = transactions.filter(({ envelope }) => envelope.length >= Payload.LOOKED_UP_BYTES_MIN);
  const hashes = new Map(long.map(({ envelope, hash }) => [envelope, hash]));
  const bytes = Payload.encode(payload);
  const dispersal = disperse(bytes, members.layout);
  const opened = withHashes(bytes, payload, (envelope) => hashes.get(envelope));
  const now = BigInt(ports.clock.wallMs());
  const header: Header.Header = {
    height: Height(parent.height + 1n),
    epoch: members.epoch,
    viewNumber: view,
    committee: members.committee.id,
    timestamp: now > parent.timestamp ? now : parent.timestamp + 1n,
    parent: headerHash(parent),
    history,
    payload: dispersal.commitment,
    namespaces: NamespaceTable.root(Payload.table(opened.namespaces)),
    ...fields,
    proposer: members.seat,
  };
  return { header, dispersal, opened };
}
