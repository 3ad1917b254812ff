import type { Reader } from "../base/codec/reader.ts";
import type { Writer } from "../base/codec/writer.ts";
import * as Resume from "./Resume.ts";
import type { CommitteeId, ValidatorId } from "./scalars.ts";
import * as Vote from "./Vote.ts";

/**
 * The slashable offences. S1 to S4 are conflicting votes in one view. S5 is two resumes for the same epoch from
 * different blocks.
 */
export type Offence = "S1" | "S2" | "S3" | "S4" | "S5";

/** Everything that a voting key signs. */
export type Message = Vote.Vote | ({ readonly kind: "resume" } & Resume.Resume);

/** One validator, or a committee with a bitmap of the members that did not sign. */
export type Signers =
  | { readonly kind: "key"; readonly validator: ValidatorId }
  | { readonly kind: "committee"; readonly committee: CommitteeId; readonly absent: Uint8Array };

export interface Statement {
  readonly message: Message;
  readonly signers: Signers;
  /** 96 bytes. For a committee, this is the aggregate signature. */
  readonly signature: Uint8Array;
}

/** Two statements that contradict each other. Everyone who signed both is slashed. */
export interface Evidence {
  readonly first: Statement;
  readonly second: Statement;
}

/** The offence of signing both messages. Undefined if an honest validator may sign both. */
export function offence(a: Message, b: Message): Offence | undefined {
  if (a.kind === "resume" || b.kind === "resume") {
    if (a.kind !== "resume" || b.kind !== "resume" || a.epoch !== b.epoch) return undefined;
    return a.block === b.block ? undefined : "S5";
  }
  if (!Vote.contradict(a, b)) return undefined;
  if (a.kind === "nullify" || b.kind === "nullify") return "S3";
  if (a.kind !== b.kind) return "S4";
  return a.kind === "notarize" ? "S1" : "S2";
}

export function writeMessage(writer: Writer, message: Message): void {
  writer.bool(message.kind === "resume");
  if (message.kind === "resume") Resume.write(writer, message);
  else Vote.write(writer, message);
}

export function readMessage(reader: Reader): Message {
  return reader.bool() ? { kind: "resume", ...Resume.read(reader) } : Vote.read(reader);
}
