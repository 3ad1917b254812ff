import type { Bls } from "../../../../src/base/crypto/bls.ts";
import type { Signer, VotingKeys } from "../../../../src/node/signer/signer.ts";
import type { Domain } from "../../../../src/protocol/Domain.ts";
import type * as Evidence from "../../../../src/protocol/Evidence.ts";
import * as Resume from "../../../../src/protocol/Resume.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";

/** A signer without a signing record, for tests of other components. */
export function plainSigner(
  bls: Bls,
  secretKey: Uint8Array,
  domain: Domain,
  onObserved: (message: Evidence.Message) => void = () => undefined,
): Signer {
  return {
    publicKey: bls.publicKey(secretKey),
    refusalIn: () => undefined,
    resumed: () => undefined,
    sign: (message) => {
      const digest = message.kind === "resume" ? Resume.digest(message, domain) : Vote.digest(message, domain);
      return Promise.resolve({ ok: true, signature: bls.sign(secretKey, digest) });
    },
    confirmEpoch: () => Promise.resolve(),
    observe: (message) => {
      onObserved(message);
      return Promise.resolve(true);
    },
  };
}

/** The voting keys of a validator with a single key and no standby node. */
export function oneKey(signer: Signer): VotingKeys {
  return {
    signers: () => [signer],
    isStandby: () => false,
    isReachable: () => true,
    onChange: () => undefined,
  };
}
