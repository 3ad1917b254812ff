import { unpackHashes, type Hash } from "../../base/crypto/hash.ts";
import { LIMITS_MAX, type ClusterConfig } from "../../protocol/ClusterConfig.ts";
import * as HandoverRecord from "../../protocol/HandoverRecord.ts";
import * as Header from "../../protocol/Header.ts";
import { proveNamespace } from "../../protocol/lightclient/proofs.ts";
import * as Payload from "../../protocol/Payload.ts";
import * as RecordProof from "../../protocol/upgrades/recordProof.ts";
import type { ChainStore } from "../chain/chainStore.ts";
import type { Answer } from "../chain/question.ts";
import type { FinalBlocks } from "../sync/blockWriter.ts";
import type { Fetcher, Judged } from "../sync/fetcher.ts";
import type { Payloads } from "../sync/payloads.ts";

/** How many times each source is asked before the payload is tried again. */
const ROUNDS_MAX = 2;

export interface RecordProofsPorts {
  readonly config: Pick<ClusterConfig, "deltaMs">;
  readonly chain: ChainStore;
  readonly payloads: Pick<Payloads, "restore">;
  readonly fetcher: Pick<Fetcher, "get">;
}

/** UPGRADE-8: keeps what each handover says about the rules, with its proof, because payloads are pruned. */
export class RecordProofs {
  readonly #ports: RecordProofsPorts;
  /** The hashes of the newest handover's transactions, which consensus has computed already. */
  #newest: { readonly block: Hash; readonly contents: Payload.Contents } | undefined;

  constructor(ports: RecordProofsPorts) {
    this.#ports = ports;
  }

  noteFinal({ blocks, contents: known }: FinalBlocks): void {
    const header = blocks.at(-1)?.header;
    if (header === undefined || !Header.isHandover(header)) return;
    const block = Header.hash(header);
    const contents = known?.get(block);
    this.#newest = contents && { block, contents };
  }

  /** Reads the proof from the store, or else from the payload. Undefined if this node has neither. */
  async of(handover: Header.Header): Promise<RecordProof.RecordProof | undefined> {
    const { chain } = this.#ports;
    const block = Header.hash(handover);
    const kept = await chain.recordProof(block);
    if (kept !== undefined) return kept;
    const bytes = await chain.payload(block);
    const decoded = bytes && Payload.decode(bytes, LIMITS_MAX);
    if (decoded?.ok !== true) return undefined;
    const contents = this.#newest?.block === block ? this.#newest.contents : Payload.contents(decoded.payload);
    const at = decoded.payload.findIndex(({ namespace }) => namespace === HandoverRecord.NAMESPACE);
    const row = proveNamespace(Payload.table(contents), HandoverRecord.NAMESPACE);
    const leaves = contents[at]?.leaves;
    const proof = RecordProof.prove(row, decoded.payload[at]?.envelopes ?? [], leaves && unpackHashes(leaves));
    await chain.saveRecordProof(block, proof);
    return proof;
  }

  /** Asks other nodes, and returns whether `of` will now succeed. The payload comes first, because every release serves it. */
  async fetch(handover: Header.Header, signal: AbortSignal): Promise<boolean> {
    const { config, chain, payloads, fetcher } = this.#ports;
    const block = Header.hash(handover);
    if (await payloads.restore(block, signal)) return true;
    const judge = (answer: Answer): Judged<RecordProof.RecordProof> => {
      if (answer.kind !== "record") return "useless";
      return RecordProof.verify(handover, answer.proof) ? { value: answer.proof } : "false";
    };
    const question = { kind: "record", block } as const;
    const proof = await fetcher.get({ question, judge, signal, patienceMs: config.deltaMs, roundsMax: ROUNDS_MAX });
    if (proof !== undefined) await chain.saveRecordProof(block, proof);
    return proof !== undefined;
  }
}
