import type { Metrics } from "../metrics/metrics.ts";
import { SignerUnavailableError } from "../tx/signer.ts";
import type { CheckedSigner } from "./checkedSigner.ts";

/** Wraps a signer to count its failures. */
export function measuredSigner(signer: CheckedSigner, metrics: Pick<Metrics, "signerFailed">): CheckedSigner {
  return {
    ...signer,
    sign: async (unsigned) => {
      try {
        return await signer.sign(unsigned);
      } catch (error) {
        metrics.signerFailed(error instanceof SignerUnavailableError ? "unavailable" : "refused");
        throw error;
      }
    },
  };
}
