import { HASH_BYTES, hashFromBytes } from "../../../../base/crypto/hash.ts";
import * as Merkle from "../../../../base/crypto/merkle.ts";
import { multiproof } from "../../../../base/crypto/merkleMultiproof.ts";
import { assert, expectPresent } from "../../../../base/runtime/assert.ts";
import { keepNewest } from "../../../../base/runtime/keepNewest.ts";
import type { Included } from "../../../../protocol/api/submissionStream.ts";
import { proveNamespace } from "../../../../protocol/lightclient/proofs.ts";
import type { NamespaceTable } from "../../../../protocol/NamespaceTable.ts";
import type { Contents } from "../../../../protocol/Payload.ts";
import type { NamespaceId } from "../../../../protocol/scalars.ts";
import { TREES_MAX } from "./chainReader.ts";

interface Trees {
  readonly table: NamespaceTable;
  readonly transactions: ReadonlyMap<NamespaceId, Merkle.PackedTree>;
}

/** Builds the multiproofs of recent blocks. A block's trees are built once, however many clients wait for it. */
export class Receipts {
  readonly #trees = new Map<Contents, Trees>();

  /** `places` must be sorted by index. */
  prove(contents: Contents, namespace: NamespaceId, places: Included["places"]): Included {
    const { table, transactions } = this.#treesOf(contents);
    const presence = proveNamespace(table, namespace);
    assert(presence.kind === "present", "the namespace of an included transaction must be in its block");
    const tree = expectPresent(transactions.get(namespace), "the tree of a namespace in the table");
    return { presence, places, multiproof: multiproof(tree, [...new Set(places.map(({ index }) => index))]) };
  }

  #treesOf(contents: Contents): Trees {
    const known = this.#trees.get(contents);
    if (known !== undefined) return known;
    const transactions = new Map<NamespaceId, Merkle.PackedTree>();
    const table = contents.map(({ namespace, leaves }) => {
      const tree = Merkle.packedTree(leaves);
      transactions.set(namespace, tree);
      return { namespace, txCount: BigInt(leaves.length / HASH_BYTES), txRoot: hashFromBytes(Merkle.packedRoot(tree)) };
    });
    this.#trees.set(contents, { table, transactions });
    keepNewest(this.#trees, TREES_MAX);
    return { table, transactions };
  }
}
