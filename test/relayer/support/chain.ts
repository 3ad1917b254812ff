import type * as z from "zod";
import { numberToBytesBE } from "@noble/curves/utils.js";

import { toHex, type Hex } from "../../../src/base/codec/hex.ts";
import { GROUP_ORDER, secretScalar } from "../../../src/base/crypto/bls.ts";
import { hashBytes, hashFromBytes, keccakHash, ZERO_HASH, type Hash } from "../../../src/base/crypto/hash.ts";
import * as Merkle from "../../../src/base/crypto/merkle.ts";
import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type * as Wire from "../../../src/protocol/api/wire.ts";
import * as Committee from "../../../src/protocol/Committee.ts";
import type { Domain } from "../../../src/protocol/Domain.ts";
import * as Epochs from "../../../src/protocol/Epochs.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as History from "../../../src/protocol/History.ts";
import type { FinalizedHeader } from "../../../src/protocol/lightclient/finalizedHeader.ts";
import * as Resume from "../../../src/protocol/Resume.ts";
import { CommitteeId, Epoch, Height, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { nativeBls } from "../../support/nativeBls.ts";

/** A committee's signers, in committee order. */
export interface Signers {
  readonly committee: bigint;
  readonly secretKeys: readonly Uint8Array[];
}

export interface ChainOptions {
  readonly chainId: bigint;
  readonly stakeTable: Hex;
  readonly salt: Hash;
  readonly epochLength: bigint;
  readonly signers: Signers;
  /** L1 anchor of the next block. */
  readonly l1Number: () => bigint;
  /** Header timestamps. By default, they start a minute ago and advance one millisecond per block. */
  readonly nowMs?: () => number;
}

/**
 * A signed chain that is valid in everything that L1 checks: heights, epochs, committees, history and certificates.
 * Payloads, which L1 does not see, are a hash of the height.
 */
export class TestChain {
  readonly #options: ChainOptions;
  readonly #domain: Domain;
  readonly #finalized: FinalizedHeader[];
  /** Block hashes from the genesis on. */
  readonly #hashes: Hash[];
  #history: History.History;
  #signers: Signers;
  #time: bigint;
  /** How epochs are numbered since the last resume. */
  #epochShift = Epochs.FIRST_SHIFT;
  /** View of the last block. */
  #view = 0n;

  constructor(options: ChainOptions, trunk?: TestChain) {
    this.#options = options;
    this.#domain = { chainId: options.chainId, stakeTable: options.stakeTable, salt: options.salt };
    this.#finalized = [...(trunk?.finalized() ?? [])];
    this.#hashes = [options.salt, ...this.#finalized.map(({ header }) => Header.hash(header))];
    this.#history = this.#hashes.reduce(History.append, History.EMPTY);
    this.#signers = trunk?.signers ?? options.signers;
    const last = this.#finalized.at(-1)?.header;
    this.#view = last?.viewNumber ?? 0n;
    // A branch uses different timestamps, so its blocks differ.
    this.#time = (this.#finalized.at(-1)?.header.timestamp ?? BigInt(Date.now() - 60_000)) + (trunk ? 1n : 0n);
  }

  /** Forks this chain, with the same committee. */
  branch(): TestChain {
    return new TestChain(this.#options, this);
  }

  get signers(): Signers {
    return this.#signers;
  }

  finalized(): readonly FinalizedHeader[] {
    return this.#finalized;
  }

  get height(): bigint {
    return this.#finalized.at(-1)?.header.height ?? 0n;
  }

  newest(): FinalizedHeader | undefined {
    return this.#finalized.at(-1);
  }

  /** The finalization of a height. */
  at(height: bigint): FinalizedHeader | undefined {
    return this.#finalized[Number(height) - 1];
  }

  /** Proof that the block at `height` is in the history that the header of height `size` commits to. */
  historyPath(height: bigint, size: bigint): readonly Hash[] {
    const leaves = this.#hashes.slice(0, Number(size)).map((block) => Merkle.leafHash(hashBytes(block)));
    return Merkle.proof(Merkle.tree(leaves), Number(height)).map(hashFromBytes);
  }

  handovers(after: bigint): readonly FinalizedHeader[] {
    return this.#finalized.filter(({ header }) => Header.isHandover(header) && header.epoch > after);
  }

  /**
   * Finalizes `count` more blocks; each is signed lazily, when its certificate is read. `next` are the signers from the
   * next epoch on.
   */
  grow(count: number, next?: Signers): void {
    const { epochLength } = this.#options;
    for (let i = 0; i < count; i++) {
      const height = Height(this.height + 1n);
      const epoch = Epochs.at(height, epochLength, this.#epochShift);
      this.#view = epoch === this.newest()?.header.epoch ? this.#view + 1n : 1n;
      const following = Epochs.isLast(height, epochLength) ? (next ?? this.#signers) : undefined;
      const block = this.#block(height, epoch, following?.committee ?? 0n);
      const blockHash = Header.hash(block.header);
      this.#finalized.push(block);
      this.#hashes.push(blockHash);
      this.#history = History.append(this.#history, blockHash);
      if (following !== undefined) this.#signers = following;
    }
  }

  #block(height: bigint, epoch: bigint, nextCommittee: bigint): FinalizedHeader {
    const { nowMs, l1Number } = this.#options;
    const now = BigInt(nowMs?.() ?? 0);
    this.#time = now > this.#time ? now : this.#time + 1n;
    const filler = keccakHash(new TextEncoder().encode(`block ${height.toString()}`));
    const parent = this.#hashes.at(-1) ?? ZERO_HASH;
    const header: Header.Header = {
      height: Height(height),
      epoch: Epoch(epoch),
      viewNumber: View(this.#view),
      committee: CommitteeId(this.#signers.committee),
      timestamp: this.#time,
      parent,
      history: History.root(this.#history),
      payload: filler,
      namespaces: filler,
      l1Number: l1Number(),
      l1Hash: ZERO_HASH,
      nextCommittee: CommitteeId(nextCommittee),
      proposer: 0,
    };
    const [signers, domain] = [this.#signers, this.#domain];
    let signed: FinalizedHeader["certificate"] | undefined;
    return {
      header,
      get certificate() {
        return (signed ??= certify(header, signers, domain));
      },
    };
  }

  /** Has `signers` sign a resume after the newest block in `epoch`, and applies it to this chain. */
  signResume(epoch: bigint, signers: Signers): z.output<typeof Wire.resume> {
    const { header } = expectPresent(this.newest(), "a block to resume above");
    const message = { epoch: Epoch(epoch), block: Header.hash(header), committee: CommitteeId(signers.committee) };
    const { signature, absent } = signTogether(Resume.digest(message, this.#domain), signers);
    this.#epochShift = Epochs.shiftAfter({ epoch: message.epoch, height: header.height }, this.#options.epochLength);
    this.#signers = signers;
    return { message, header, absent, signature };
  }

  /** Has the current committee finalize a header without validating it. */
  certify(header: Header.Header): FinalizedHeader["certificate"] {
    return certify(header, this.#signers, this.#domain);
  }
}

/** Has all signers finalize a header without validating it. */
export function certify(header: Header.Header, signers: Signers, domain: Domain): FinalizedHeader["certificate"] {
  const vote = Vote.finalize(header.epoch, header.viewNumber, Header.hash(header));
  if (vote.kind !== "finalize") throw new Error("not a finalize");
  return { vote, ...signTogether(Vote.digest(vote, domain), signers) };
}

/** Signs once with the sum of the keys, which equals the aggregate signature at a quarter of the cost. */
function signTogether(
  digest: Uint8Array,
  { secretKeys }: Signers,
): { readonly absent: Uint8Array; readonly signature: Uint8Array } {
  const sum = secretKeys.map(secretScalar).reduce((total, scalar) => total + scalar) % GROUP_ORDER;
  const everyone = new Set(secretKeys.map((_key, index) => index));
  const absent = Committee.absentBitmap(secretKeys.length, everyone);
  return { absent, signature: nativeBls.sign(numberToBytesBE(sum, 32), digest) };
}

export const saltOf = (name: string): Hash => keccakHash(new TextEncoder().encode(name));
export const hexOf = toHex;
