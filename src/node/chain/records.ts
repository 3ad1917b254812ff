import { codec } from "../../base/codec/codec.ts";
import type { Reader } from "../../base/codec/reader.ts";
import type { Writer } from "../../base/codec/writer.ts";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "../../base/crypto/bls.ts";
import { hashBytes, hashFromBytes } from "../../base/crypto/hash.ts";
import * as Certificate from "../../protocol/Certificate.ts";
import * as Committee from "../../protocol/Committee.ts";
import * as Evidence from "../../protocol/Evidence.ts";
import * as Header from "../../protocol/Header.ts";
import type { History } from "../../protocol/History.ts";
import * as NamespaceTable from "../../protocol/NamespaceTable.ts";
import * as Resume from "../../protocol/Resume.ts";
import { CommitteeId, Height, ValidatorId } from "../../protocol/scalars.ts";
import * as Upgrade from "../../protocol/Upgrade.ts";
import * as RecordProof from "../../protocol/upgrades/recordProof.ts";
import { MULTIADDR_TEXT_MAX } from "../network/networkField.ts";
import type { PayloadPlace, Position } from "./payloadFiles.ts";

/** Codecs for the block store's values. Only this node reads them, but it still has to detect corruption. */

const PEAKS_MAX = 64;
const NAMESPACES_MAX = 10_000;

export const certificate = codec(Certificate.write, Certificate.read);

export const height = codec<Height>(
  (writer, value) => writer.u64(value),
  (reader) => Height(reader.u64()),
);

export const table = codec<NamespaceTable.NamespaceTable>(
  (writer, value) => writer.list(value, NamespaceTable.write),
  (reader) => reader.list(NAMESPACES_MAX, NamespaceTable.read),
);

export const history = codec<History>(writeHistory, readHistory);

function writeHistory(writer: Writer, { size, peaks }: History): void {
  writer.u64(size).list(peaks, (out, peak) => out.fixed(peak, 32));
}

function readHistory(reader: Reader): History {
  return { size: reader.u64(), peaks: reader.list(PEAKS_MAX, (inner) => inner.fixed(32)) };
}

/** The newest final block. */
export interface Tip {
  readonly header: Header.Header;
  /** Undefined if a resume made the block final, or if the certified block above it was rolled back. */
  readonly certificate: Certificate.Certificate | undefined;
  /** The frontier of all blocks up to this one. */
  readonly history: History;
}

export const tip = codec<Tip>(
  (writer, value) => {
    Header.write(writer, value.header);
    writeHistory(writer.optional(value.certificate, Certificate.write), value.history);
  },
  (reader) => ({
    header: Header.read(reader),
    certificate: reader.optional(Certificate.read),
    history: readHistory(reader),
  }),
);

/** Two finalizations that contradict each other. `mine` is undefined if a resume made this node's block final. */
export interface Fork {
  readonly mine: Certificate.Certificate | undefined;
  readonly theirs: Certificate.Certificate;
}

export const fork = codec<Fork>(
  (writer, { mine, theirs }) => {
    Certificate.write(writer, theirs);
    writer.optional(mine, Certificate.write);
  },
  (reader) => ({ theirs: Certificate.read(reader), mine: reader.optional(Certificate.read) }),
);

/** A resume that this node has applied, with the committee that L1 installed. */
export interface TakenResume extends Resume.Resume {
  readonly height: Height;
}

export const resume = codec<TakenResume>(
  (writer, taken) => {
    Resume.write(writer, taken);
    writer.u64(taken.height);
  },
  (reader) => ({ ...Resume.read(reader), height: Height(reader.u64()) }),
);

export const recordProof = codec(RecordProof.write, RecordProof.read);

/** A node takes no more signatures from its peers. It is twice what two full committees can have. */
export const UPGRADE_SIGNATURES_MAX = 1_600;

export const upgradeSignatures = codec<readonly Upgrade.SignedUpgrade[]>(
  (writer, signatures) => writer.list(signatures, Upgrade.writeSigned),
  // The node's own signatures come on top.
  (reader) => reader.list(2 * UPGRADE_SIGNATURES_MAX, Upgrade.readSigned),
);

const LIGHT_CLIENT_STATES = ["live", "expired", "frozen"] as const;
export type KnownLightClientState = (typeof LIGHT_CLIENT_STATES)[number];

export const lightClient = codec<KnownLightClientState>(
  (writer, state) => writer.oneOf(LIGHT_CLIENT_STATES, state),
  (reader) => reader.oneOf(LIGHT_CLIENT_STATES),
);

/** A final block and the location of its payload. */
export interface FinalBlock {
  readonly header: Header.Header;
  readonly place: PayloadPlace;
}

export const block = codec<FinalBlock>(
  (writer, { header, place }) => {
    Header.write(writer, header);
    writer.u32(place.file).u32(place.offset).u32(place.length);
  },
  (reader) => ({
    header: Header.read(reader),
    place: { file: reader.u32(), offset: reader.u32(), length: reader.u32() },
  }),
);

export const position = codec<Position>(
  (writer, { file, offset }) => writer.u32(file).u32(offset),
  (reader) => ({ file: reader.u32(), offset: reader.u32() }),
);

export const committee = codec<Committee.Committee>(
  (writer, { id, members, randomness, createdNumber, createdAt }) => {
    writer.u64(id).list(members, (out, member) => {
      out.u64(member.validator).fixed(member.key, PUBLIC_KEY_BYTES).u64(member.weight);
      out.fixed(member.transportKey, 32).bytes(new TextEncoder().encode(member.address));
    });
    writer.fixed(hashBytes(randomness), 32).u64(createdNumber).u64(createdAt);
  },
  (reader) => ({
    id: CommitteeId(reader.u64()),
    members: reader.list(Committee.SEATS_MAX, readMember),
    randomness: hashFromBytes(reader.fixed(32)),
    createdNumber: reader.u64(),
    createdAt: reader.u64(),
  }),
);

function readMember(reader: Reader): Committee.Member {
  return {
    validator: ValidatorId(reader.u64()),
    key: reader.fixed(PUBLIC_KEY_BYTES),
    weight: reader.u64(),
    transportKey: reader.fixed(32),
    address: reader.text(MULTIADDR_TEXT_MAX),
  };
}

/** The hash of these bytes identifies a piece of evidence. */
export const evidence = codec<Evidence.Evidence>(
  (writer, { first, second }) => {
    writeStatement(writer, first);
    writeStatement(writer, second);
  },
  (reader) => ({ first: readStatement(reader), second: readStatement(reader) }),
);

const SIGNERS = ["key", "committee"] as const satisfies readonly Evidence.Signers["kind"][];

function writeStatement(writer: Writer, { message, signers, signature }: Evidence.Statement): void {
  Evidence.writeMessage(writer, message);
  writer.oneOf(SIGNERS, signers.kind);
  if (signers.kind === "key") writer.u64(signers.validator);
  else writer.u64(signers.committee).bytes(signers.absent);
  writer.fixed(signature, SIGNATURE_BYTES);
}

function readStatement(reader: Reader): Evidence.Statement {
  return {
    message: Evidence.readMessage(reader),
    signers: readSigners(reader),
    signature: reader.fixed(SIGNATURE_BYTES),
  };
}

function readSigners(reader: Reader): Evidence.Signers {
  const kind = reader.oneOf(SIGNERS);
  if (kind === "key") return { kind, validator: ValidatorId(reader.u64()) };
  const id = CommitteeId(reader.u64());
  return { kind, committee: id, absent: reader.bytes(Committee.bitmapBytes(Committee.SEATS_MAX)) };
}
