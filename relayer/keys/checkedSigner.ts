import type { Signer } from "../tx/signer.ts";

/** A signer that may depend on an outside service. */
export interface CheckedSigner extends Signer {
  /** Rejects with the cause if the service could not sign for this chain now. It signs nothing. */
  readonly check?: (chainId: bigint) => Promise<void>;
}
