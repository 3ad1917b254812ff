import { codec } from "../../base/codec/codec.ts";
import type { Reader } from "../../base/codec/reader.ts";
import type { Writer } from "../../base/codec/writer.ts";
import { hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import type { JournalRecord } from "../../protocol/consensus/output.ts";
import * as Header from "../../protocol/Header.ts";
import * as Proposal from "../../protocol/Proposal.ts";
import { Epoch, View } from "../../protocol/scalars.ts";
import * as Vote from "../../protocol/Vote.ts";

export interface VoteLogEntry {
  /**
   * The epoch of the newest resume when the entry was written, 0 for none. After a later resume, the entry belongs to an
   * abandoned branch.
   */
  readonly resumed: Epoch;
  readonly epoch: Epoch;
  /** `fork` means that this node has seen conflicting finalizations. */
  readonly record: JournalRecord | { readonly type: "fork" };
}

/** Decoding fails only on an entry of another version, since the log has its own checksums. */
export const voteLogEntry = codec<VoteLogEntry>(
  (writer, { resumed, epoch, record }) => {
    writeRecord(writer.u64(resumed).u64(epoch), record);
  },
  (reader) => ({ resumed: Epoch(reader.u64()), epoch: Epoch(reader.u64()), record: readRecord(reader) }),
);

const TYPES = [
  "vote",
  "certificate",
  "proposal",
  "header",
  "verdict",
  "proposed",
  "fork",
] as const satisfies readonly VoteLogEntry["record"]["type"][];
const VERDICTS = ["invalid", "valid"] as const;

function writeRecord(writer: Writer, record: VoteLogEntry["record"]): void {
  writer.oneOf(TYPES, record.type);
  switch (record.type) {
    case "fork":
      return;
    case "vote":
      Vote.write(writer, record.vote);
      return;
    case "certificate":
      Certificate.write(writer, record.certificate);
      return;
    case "proposal":
      Proposal.write(writer, record.proposal);
      return;
    case "proposed":
      writer.u64(record.epoch).u64(record.view).u64(record.parentView);
      Header.write(writer, record.header);
      return;
    case "header":
      Header.write(writer, record.header);
      return;
    case "verdict":
      writer.u64(record.epoch).fixed(hashBytes(record.block), 32).oneOf(VERDICTS, record.verdict);
  }
}

function readRecord(reader: Reader): VoteLogEntry["record"] {
  const type = reader.oneOf(TYPES);
  switch (type) {
    case "fork":
      return { type };
    case "vote":
      return { type, vote: Vote.read(reader) };
    case "certificate":
      return { type, certificate: Certificate.read(reader) };
    case "proposal":
      return { type, proposal: Proposal.read(reader) };
    case "proposed": {
      const round = { epoch: Epoch(reader.u64()), view: View(reader.u64()), parentView: View(reader.u64()) };
      return { type, ...round, header: Header.read(reader) };
    }
    case "header":
      return { type, header: Header.read(reader) };
    case "verdict": {
      const round = { epoch: Epoch(reader.u64()), block: hashFromBytes(reader.fixed(32)) };
      return { type, ...round, verdict: reader.oneOf(VERDICTS) };
    }
  }
}
