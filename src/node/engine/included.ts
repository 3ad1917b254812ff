import type { Hash } from "../../base/crypto/hash.ts";
import type { Supervisor } from "../../base/runtime/supervisor.ts";
import { timeLimit } from "../../base/runtime/timeLimit.ts";
import { LIMITS_MAX } from "../../protocol/ClusterConfig.ts";
import * as Header from "../../protocol/Header.ts";
import { GENESIS_HEIGHT, Height } from "../../protocol/scalars.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import * as Mempool from "../mempool/mempool.ts";
import { openPayload, type OpenedPayload } from "../mempool/openPayload.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { Payloads } from "../sync/payloads.ts";
import { isCrowded } from "./blockBudget.ts";
import type { Environment } from "./environment.ts";
import type { Pool } from "./pool.ts";

/** After a restart, the transactions of this many blocks are read again, so that none is included twice. */
const REMEMBERED_BLOCKS = 1024n;
const REMEMBERED_BYTES = 64 * 1024 * 1024;
/** How long to wait for other nodes to replace a damaged payload. */
const RESTORE_MS = 5_000;

export interface IncludedPorts {
  readonly environment: Environment;
  readonly supervisor: Supervisor;
  readonly chain: ChainStore;
  readonly payloads: Payloads;
  readonly pool: Pool;
  readonly mesh: Mesh;
}

/** Everything that a final block does to the mempool, the leases and the free lane. */
export class Included {
  readonly #ports: IncludedPorts;

  constructor(ports: IncludedPorts) {
    this.#ports = ports;
  }

  /** Called in order for each block that consensus finalizes. Without the payload, `arrivedLate` must follow. */
  finalized(header: Header.Header, opened: OpenedPayload | undefined): void {
    const { pool, mesh } = this.#ports;
    const { timestamp } = header;
    pool.sealing?.finalized(header, opened);
    const { mempool, leases, bandwidth, budget } = pool;
    // LEASE-9: every block refills the leases, even one whose payload is unknown.
    const paid = leases.finalized({ timestamp, leased: opened?.leased ?? [] }, ({ key }) => !mempool.included.has(key));
    if (opened === undefined) return;
    bandwidth.finalized(opened, paid);
    budget.carried(Mempool.markIncluded(mempool, opened.keys, mesh.self));
    if (isCrowded(opened, pool.rules.limits)) Mempool.countCrowded(mempool);
  }

  /**
   * Called once blocks are stored that became final before this node had their payloads. Their leases are not charged.
   * The buckets have moved on, so a backlog would empty them at once, and the rest of it would count as free traffic
   * and close the free lane.
   */
  async arrivedLate(headers: readonly Header.Header[]): Promise<void> {
    const { leases, bandwidth } = this.#ports.pool;
    for (const header of headers) {
      const opened = await this.#remember(header);
      if (opened === undefined) continue;
      const paid = opened.leased.filter((transaction) => leases.covers(transaction, header.timestamp));
      bandwidth.finalized(opened, paid);
    }
  }

  /** MEM-2: reads the latest blocks above `known` so that the mempool does not accept their transactions again. */
  async rememberNewest(known = GENESIS_HEIGHT): Promise<void> {
    const { chain } = this.#ports;
    let bytes = 0;
    for (let at = chain.height; at > known && at + REMEMBERED_BLOCKS > chain.height; at = Height(at - 1n)) {
      const block = await chain.blockAt(at);
      bytes += block?.place.length ?? 0;
      if (block === undefined || bytes > REMEMBERED_BYTES) return;
      await this.#remember(block.header);
    }
  }

  /** RESUME-8: the transactions of removed blocks may be included again. */
  rolledBack(): void {
    Mempool.forgetIncluded(this.#ports.pool.mempool);
  }

  /** Returns the payload of a stored block, fetching it again if the copy on disk is corrupt. */
  async payloadOf(block: Hash): Promise<Uint8Array | undefined> {
    const { environment, supervisor, chain, payloads } = this.#ports;
    const bytes = await chain.payload(block);
    if (bytes !== undefined) return bytes;
    const limit = timeLimit(environment.clock, RESTORE_MS, supervisor.signal);
    await payloads.restore(block, limit.signal);
    limit.end();
    return chain.payload(block);
  }

  async #remember(header: Header.Header): Promise<OpenedPayload | undefined> {
    const { pool } = this.#ports;
    // Without a payload, this node might include the same transactions again (GOSSIP-3).
    const bytes = await this.payloadOf(Header.hash(header));
    const opened = bytes && openPayload(bytes, header.namespaces, LIMITS_MAX);
    if (opened !== undefined) Mempool.markIncluded(pool.mempool, opened.keys);
    return opened;
  }
}
