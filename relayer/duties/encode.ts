import { toHex, type Hex } from "../../src/base/codec/hex.ts";
import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { contractInterface, type ContractName } from "../../src/l1/contracts.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import type { Evidence, Message } from "../../src/protocol/Evidence.ts";
import type * as Header from "../../src/protocol/Header.ts";
import * as Checkpoint from "../../src/protocol/lightclient/checkpoint.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import {
  certificate as certificateOnL1,
  SignatureError,
  signatureWords,
} from "../../src/protocol/lightclient/l1Proofs.ts";
import type { Path } from "../../src/protocol/lightclient/proofs.ts";
import type { CertifiedResume } from "../nodes/nodes.ts";
import type { Fork } from "./forks.ts";

export function encodeCall(contract: ContractName, name: string, args: readonly unknown[] = []): string {
  return contractInterface(contract).encodeFunctionData(name, args);
}

/**
 * Returns the result of `encode`, or undefined if a signature is not a valid point. One bad response must not block the
 * others.
 */
export function tryEncode(encode: () => string): string | undefined {
  try {
    return encode();
  } catch (error) {
    if (error instanceof SignatureError) return undefined;
    throw error;
  }
}

/** Contracts identify a committee by its time of creation and its members. */
export function committeeArguments(committee: Committee.Committee): readonly [bigint, Hex] {
  return [committee.createdAt, toHex(Committee.encodeMembers(committee))];
}

function finalizationStruct({ header, certificate }: FinalizedHeader) {
  return { header, certificate: certificateOnL1(certificate) };
}

export function encodeAdvance(finalized: FinalizedHeader): string {
  const { header, certificate } = finalizationStruct(finalized);
  return encodeCall("L1LightClient", "advance", [header, certificate]);
}

export function encodeFreeze({ lower, higher, proof }: Fork): string {
  const blocks = [finalizationStruct(lower), finalizationStruct(higher)];
  return encodeCall("L1LightClient", "freeze", [...blocks, proof?.otherBlock ?? ZERO_HASH, proof?.path ?? []]);
}

/** `latest` is L1's checkpoint, and `path` proves that it is in the history of the resume's block. */
export function encodeResume(resume: CertifiedResume, latest: Header.Header, path: Path): string {
  const { message, header, absent, signature } = resume;
  const certificate = { viewNumber: 0n, absent: toHex(absent), signature: signatureWords(signature) };
  const { epoch, committee } = message;
  return encodeCall("L1LightClient", "resume", [epoch, header, committee, certificate, Checkpoint.of(latest), path]);
}

const KIND = { notarize: 0, nullify: 1, finalize: 2, resume: 3 } as const;

function statementStruct(message: Message): object {
  return {
    kind: KIND[message.kind],
    epoch: message.epoch,
    number: message.kind === "resume" ? message.committee : message.view,
    blockHash: message.kind === "nullify" ? ZERO_HASH : message.block,
  };
}

/** 96-byte keys, grouped by what they signed. Those that signed both statements are slashed. */
export interface SignerLists {
  readonly both: readonly Uint8Array[];
  readonly onlyFirst: readonly Uint8Array[];
  readonly onlySecond: readonly Uint8Array[];
}

export function encodeSlash({ first, second }: Evidence, { both, onlyFirst, onlySecond }: SignerLists): string {
  const sum = nobleBls.aggregate([first.signature, second.signature]);
  if (sum === undefined) throw new SignatureError("the two signatures cannot be aggregated");
  const evidence = {
    first: statementStruct(first.message),
    second: statementStruct(second.message),
    both: toHex(Buffer.concat(both)),
    onlyFirst: toHex(Buffer.concat(onlyFirst)),
    onlySecond: toHex(Buffer.concat(onlySecond)),
    signature: signatureWords(sum),
  };
  return encodeCall("Slasher", "slash", [evidence]);
}
