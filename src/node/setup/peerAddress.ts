import type { AddressBook } from "../../l1/deployment/addressBook.ts";
import type { NetworkDecoder, ValidatorEntry } from "../../l1/follower/stakeTableFold.ts";
import { NetworkFieldError, verifyNetworkField, type NetworkField } from "../network/networkField.ts";

/**
 * Decodes and verifies the network fields of validators. Undefined if a field is invalid. The results are cached,
 * because verifying a signature takes milliseconds.
 */
export function networkDecoder({ chainId, stakeTable }: Pick<AddressBook, "chainId" | "stakeTable">): NetworkDecoder {
  const domain = { chainId: BigInt(chainId), stakeTable };
  const checked = new WeakMap<ValidatorEntry, NetworkField | undefined>();
  return (validator) => {
    if (!checked.has(validator)) checked.set(validator, read(validator));
    return checked.get(validator);
  };

  function read({ network, operator }: ValidatorEntry): NetworkField | undefined {
    try {
      return verifyNetworkField(network, { operator, domain });
    } catch (error) {
      if (error instanceof NetworkFieldError) return undefined;
      throw error;
    }
  }
}
