import * as z from "zod";

import * as Views from "../../src/protocol/api/views.ts";

export type PublicNetwork = z.output<typeof Views.network>;

/** What the visitor of a saved page trusts. */
export interface Choices {
  /** The text of `addresses.json`. */
  readonly addressBook: string;
  /** If this is empty, the page reads Ethereum only through a wallet. */
  readonly l1Url: string;
}

/** The node and the visitor's address book describe different networks. */
export class OtherNetworkError extends Error {
  override readonly name = "OtherNetworkError";
}

/**
 * Parses a node's description of its network. Anyone can deploy Crema's contracts with their own committee, or run an endpoint
 * that makes them up, so the visitor's choices override the node. The verifier checks the epoch length against Ethereum.
 */
export function networkOf(text: string, choices: Choices | undefined): PublicNetwork {
  const { l1Url: suggested, epochLength, ...named } = Views.network.parse(JSON.parse(text));
  if (choices !== undefined) {
    const book = fieldsOf(choices.addressBook);
    for (const [name, value] of Object.entries(named)) {
      const own = book[name];
      if (own === undefined) throw new OtherNetworkError("That file isn’t an address book. Choose addresses.json.");
      if (String(own).toLowerCase() === String(value)) continue;
      throw new OtherNetworkError(
        `Don’t use this node: it isn’t on the network in your address book. Its ${name} is ${String(value)}, but yours is ${String(own)}.`,
      );
    }
  }
  const l1Url = choices?.l1Url ?? suggested ?? "";
  return { ...named, epochLength, ...(l1Url !== "" && { l1Url }) };
}

function fieldsOf(text: string): Readonly<Record<string, string | number | undefined>> {
  try {
    // A later release may add fields of any type.
    const field = z.union([z.string(), z.number()]).optional().catch(undefined);
    return z.record(z.string(), field).parse(JSON.parse(text));
  } catch {
    return {};
  }
}
