import { equalBytes } from "../../base/codec/hex.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { Committee } from "../../protocol/Committee.ts";
import type { Vote } from "../../protocol/Vote.ts";
import { seatedSigner, type Signer, type VotingKeys } from "./signer.ts";

/** The voting keys as a node's core uses them. An observer has none. */
export class OwnKeys {
  readonly #keys: VotingKeys | undefined;
  readonly #logger: Logger;

  constructor(keys: VotingKeys | undefined, logger: Logger) {
    this.#keys = keys;
    this.#logger = logger;
  }

  signers(): readonly Signer[] {
    return this.#keys?.signers() ?? [];
  }

  /** Whether another node of this validator is the active one. */
  isStandby(): boolean {
    return this.#keys?.isStandby() === true;
  }

  seatedIn(committee: Committee | undefined): Signer | undefined {
    return seatedSigner(this.signers(), committee?.members ?? []);
  }

  /**
   * SIGN-8: a vote with this node's signature that comes from another node must be in the signer's record. If it is not,
   * another machine has the same key, or this machine was restored from a backup. The signer then stops signing.
   */
  async observe(vote: Vote, signedBy: readonly Uint8Array[]): Promise<void> {
    const signer = this.signers().find(({ publicKey }) => signedBy.some((key) => equalBytes(key, publicKey)));
    if (signer === undefined || (await signer.observe(vote))) return;
    this.#logger.error("another machine is signing with this voting key", { epoch: vote.epoch, view: vote.view });
  }
}
