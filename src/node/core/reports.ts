import type { Supervisor } from "../../base/runtime/supervisor.ts";
import type { NodeStatus } from "../../protocol/api/health.ts";
import type { PendingResume } from "../../protocol/api/resume.ts";
import type { Certificate } from "../../protocol/Certificate.ts";
import * as Genesis from "../../protocol/Genesis.ts";
import * as Header from "../../protocol/Header.ts";
import { GENESIS_HEIGHT, Height, View } from "../../protocol/scalars.ts";
import type { RecordProof } from "../../protocol/upgrades/recordProof.ts";
import { beginningOf } from "../chain/beginning.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { EvidenceAt } from "../chain/evidenceStore.ts";
import type { FinalBlock } from "../chain/records.ts";
import type { Environment } from "../engine/environment.ts";
import type { Pool } from "../engine/pool.ts";
import type { VoteLog } from "../engine/voteLog.ts";
import type { ResumeCollector } from "../forks/resumption.ts";
import type { Mesh } from "../mesh/mesh.ts";
import type { UpgradeCollector } from "../rules/upgradeCollector.ts";
import type { FinalBlocks } from "../sync/blockWriter.ts";
import type { Fetcher } from "../sync/fetcher.ts";
import type { Payloads } from "../sync/payloads.ts";
import type { Present } from "./activity.ts";
import type { Router } from "./router.ts";

/** The maximum number of evidence entries per response. */
const EVIDENCE_MAX = 1_000;
/** Limits on the blocks and payload bytes per response. The gateway hashes a whole response in one go. */
export const FINAL_BLOCKS_MAX = 256;
export const FINAL_BYTES_MAX = 4 * 1024 * 1024;

export interface ReportsPorts {
  readonly environment: Environment;
  readonly supervisor: Supervisor;
  readonly present: Present;
  readonly chain: ChainStore;
  readonly retentionHeights: bigint | undefined;
  readonly voteLog: VoteLog;
  readonly payloads: Payloads;
  readonly pool: Pool;
  readonly mesh: Mesh;
  readonly fetcher: Fetcher;
  readonly router: Router;
  readonly resumption: ResumeCollector;
  readonly upgrades: UpgradeCollector;
}

/** What the gateway, the health checks and the metrics read from a node. */
export class Reports {
  readonly #ports: ReportsPorts;

  constructor(ports: ReportsPorts) {
    this.#ports = ports;
  }

  status(): NodeStatus {
    const { environment, present, chain, retentionHeights: kept, pool, mesh } = this.#ports;
    const { config, domain, l1 } = environment;
    const header = chain.tip?.header ?? chain.genesis;
    const members = present.epoch?.members;
    const own = members?.committee.members[members.seat];
    const { epoch, committee } = beginningOf(chain);
    return {
      genesisHash: Genesis.hash(config),
      l1ChainId: domain.chainId,
      stakeTable: domain.stakeTable,
      ...(own && { validator: own.validator }),
      height: header.height,
      hash: Header.hash(header),
      timestamp: header.timestamp,
      epoch,
      view: present.epoch?.state.view ?? View(0n),
      committee,
      oldestHeight: kept === undefined || header.height <= kept ? GENESIS_HEIGHT : Height(header.height - kept),
      l1Number: l1.finalized()?.number ?? header.l1Number,
      peers: mesh.connected().length,
      mempool: { transactions: pool.mempool.entries.size, bytes: pool.mempool.bytes },
    };
  }

  /** Returns the size of every collection that can grow, for metrics and the simulation's memory check. */
  sizes(): Readonly<Record<string, number>> {
    const { present, voteLog, payloads, pool, mesh, fetcher, router, resumption, upgrades } = this.#ports;
    return {
      mempoolTransactions: pool.mempool.entries.size,
      mempoolBytes: pool.mempool.bytes,
      earlyMessages: router.earlyMessages,
      inquiries: fetcher.underWay,
      ...mesh.sizes,
      ...present.epoch?.sizes,
      voteLogMarks: voteLog.marks,
      restoredPayloads: payloads.restoring,
      resumes: resumption.held,
      upgradeSignatures: upgrades.held,
    };
  }

  /** Returns as many final blocks as fit in one response, starting at `from`, with their finalizations. */
  async finalBlocks(from: Height): Promise<FinalBlocks> {
    const { chain } = this.#ports;
    const blocks: FinalBlock[] = [];
    const certificates: Certificate[] = [];
    if (from > chain.height) return { blocks, certificates };
    let bytes = 0;
    for await (const block of chain.blocks(from, Height(from + BigInt(FINAL_BLOCKS_MAX) - 1n))) {
      bytes += block.place.length;
      if (bytes > FINAL_BYTES_MAX && blocks.length > 0) break;
      blocks.push(block);
    }
    const to = blocks.at(-1)?.header.height ?? from;
    for await (const certificate of chain.finalizations(from, to)) certificates.push(certificate);
    return { blocks, certificates };
  }

  /** HEAL-1: refetches a corrupt payload. On success, resolves to the block with the payload's new location. */
  async restorePayload(height: Height): Promise<FinalBlock | undefined> {
    const { supervisor, chain, payloads } = this.#ports;
    const block = await chain.blockAt(height);
    const isHere = block !== undefined && (await payloads.restore(Header.hash(block.header), supervisor.signal));
    return isHere ? chain.blockAt(height) : undefined;
  }

  async recordProof(height: Height): Promise<RecordProof | undefined> {
    const { chain } = this.#ports;
    const block = height > chain.height ? undefined : await chain.blockAt(height);
    return block && chain.recordProof(Header.hash(block.header));
  }

  evidence(from: number, limit: number): Promise<readonly EvidenceAt[]> {
    return this.#ports.chain.evidenceStore.read(from, Math.min(limit, EVIDENCE_MAX));
  }

  /** The certified resume that L1 should apply next, with the header of its block. */
  async resume(): Promise<PendingResume | undefined> {
    const { chain, resumption } = this.#ports;
    const certified = resumption.certificate();
    if (certified === undefined) return undefined;
    const height = await chain.heightOf(certified.message.block);
    const block = height === undefined ? undefined : await chain.blockAt(height);
    return block && { ...certified, header: block.header };
  }
}
