import { equalBytes } from "../../base/codec/hex.ts";
import { keyHash } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import type { AddressBook } from "../../l1/deployment/addressBook.ts";
import type { L1Follower } from "../../l1/follower/l1Follower.ts";
import type { ValidatorEntry } from "../../l1/follower/stakeTableFold.ts";
import { networkDecoder } from "../setup/peerAddress.ts";
import type { Signer } from "../signer/signer.ts";

export interface RegistrationWatchPorts {
  readonly follower: Pick<L1Follower, "validatorOfKey" | "onChange">;
  readonly book: Pick<AddressBook, "chainId" | "stakeTable">;
  readonly signers: () => readonly Pick<Signer, "publicKey">[];
  readonly transportKey: Uint8Array;
  /** The next transport key. Undefined if there is none. */
  readonly nextTransportKey: () => Promise<Uint8Array | undefined>;
  /** Called when the next transport key appears on L1. From then on, other nodes accept only that key. */
  readonly replaced: () => void;
  readonly logger: Logger;
}

/**
 * Compares this node's keys with the validator's registration on L1. KEYS-5: the node switches to its next transport
 * key once L1 lists it. Any other mismatch is logged, because peers cannot connect to a validator whose network
 * field is wrong.
 */
export function watchRegistration(ports: RegistrationWatchPorts): void {
  const { follower, book, signers, transportKey, nextTransportKey, replaced, logger } = ports;
  const decode = networkDecoder(book);
  let checked: ValidatorEntry | undefined;
  let missing: Hash | undefined;
  follower.onChange(() => {
    const own = signers().map(({ publicKey }) => keyHash(publicKey));
    const entry = own.map((key) => follower.validatorOfKey(key)).find((found) => found !== undefined);
    if (entry?.status !== "active") return;
    const { id: validator, keyHash: current } = entry;
    if (current !== undefined && !own.includes(current) && missing !== current) {
      missing = current;
      logger.error("this node lacks the voting key registered on L1 for the next committee", {
        validator,
        key: current,
      });
    }
    if (entry === checked) return;
    checked = entry;
    const named = decode(entry)?.transportKey;
    if (named !== undefined && equalBytes(named, transportKey)) return;
    const compare = async (): Promise<void> => {
      const next = await nextTransportKey();
      if (named !== undefined && next !== undefined && equalBytes(named, next)) {
        logger.warn("switching to the next transport key, which is now registered on L1", { validator });
        replaced();
      } else {
        logger.error("the network field on L1 has a different transport key, so peers reject this validator's votes", {
          validator,
        });
      }
    };
    compare().catch((error: unknown) => {
      logger.error("the next transport key cannot be read", { error });
    });
  });
}
