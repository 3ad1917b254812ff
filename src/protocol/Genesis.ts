import { hashFromBytes, ZERO_HASH, type Hash } from "../base/crypto/hash.ts";
import * as merkle from "../base/crypto/merkle.ts";
import * as ClusterConfig from "./ClusterConfig.ts";
import * as Header from "./Header.ts";
import { EMPTY_NAMESPACES } from "./NamespaceTable.ts";
import { Epoch, FIRST_COMMITTEE, GENESIS_HEIGHT, NO_COMMITTEE, View } from "./scalars.ts";

/** The payload commitment of genesis, which has no shards. */
const EMPTY_PAYLOAD: Hash = hashFromBytes(merkle.sizedRoot(0n, merkle.EMPTY_ROOT));

/** The block at height 0, which hands over to the first committee. Its hash is the salt of every signature. */
export function header(config: ClusterConfig.ClusterConfig): Header.Header {
  return {
    height: GENESIS_HEIGHT,
    epoch: Epoch(0n),
    viewNumber: View(0n),
    committee: NO_COMMITTEE,
    timestamp: BigInt(config.genesisTimeMs),
    parent: ClusterConfig.hash(config),
    history: hashFromBytes(merkle.EMPTY_ROOT),
    payload: EMPTY_PAYLOAD,
    namespaces: EMPTY_NAMESPACES,
    l1Number: 0n,
    l1Hash: ZERO_HASH,
    nextCommittee: FIRST_COMMITTEE,
    proposer: 0,
  };
}

const known = new WeakMap<ClusterConfig.ClusterConfig, Hash>();

export function hash(config: ClusterConfig.ClusterConfig): Hash {
  const genesis = known.get(config) ?? Header.hash(header(config));
  known.set(config, genesis);
  return genesis;
}
