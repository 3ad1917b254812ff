import { toHash, type Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { contractInterface, lightClientAt, remoteLightClientAt } from "../../src/l1/contracts.ts";
import type { RemoteBook } from "../../src/l1/deployment/addressBook.ts";
import { readKeyFiles } from "../../src/l1/lightClient/installation.ts";
import { unlessDropped } from "../../src/l1/rpc/history.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import { unlessReleased } from "../../src/l1/rpc/newerGetter.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import type { Standing } from "../../src/protocol/lightclient/adoption.ts";
import { NO_COMMITTEE, type CommitteeId } from "../../src/protocol/scalars.ts";
import { readClientState, readHead, readStanding, type ClientReader } from "./reader.ts";
import type { StakeState } from "./stakeState.ts";

/** Reads a light client on another chain. */
export interface RemoteReader extends ClientReader {
  standing(): Promise<Standing & { readonly frozenAt: bigint }>;
  isLearned(committee: CommitteeId): Promise<boolean>;
  /** The most recently noted L1 block, or undefined if none was noted recently. */
  noted(): Promise<Hash | undefined>;
}

/** How far back to search for notes. Older ones are too old for storage proofs, even at four blocks a second. */
const SEARCH_BLOCKS = 5_000n;

export function createRemoteReader(book: RemoteBook, client: L1Client, stake: StakeState): RemoteReader {
  const { provider } = client;
  const remote = remoteLightClientAt(book.lightClient, provider);
  const common = lightClientAt(book.lightClient, provider);
  const event = expectPresent(
    contractInterface("RemoteLightClient").getEvent("L1BlockNoted"),
    "the L1BlockNoted event",
  );
  const events = [{ address: book.lightClient, topics: [event.topicHash] }];

  const isLearned = async (id: CommitteeId): Promise<boolean> => (await remote.committee(id)).createdBlock !== 0n;
  const newestCommittee = (): CommitteeId => stake.newestCommittees(1)[0]?.id ?? NO_COMMITTEE;

  /** Only a deployment that is ending can have retired. Undefined also for a client of release 0.1.0, which never does. */
  async function isRetired(): Promise<boolean | undefined> {
    return stake.lastHeight() === undefined ? undefined : unlessReleased(remote.isRetired());
  }

  async function lastNote(): Promise<Hash | undefined> {
    const { number: to } = await client.latestBlock();
    const from = to > SEARCH_BLOCKS ? to - SEARCH_BLOCKS : 0n;
    for await (const { found } of client.logs({ events, from, to, isBackward: true })) {
      const hash = found.at(-1)?.topics[1];
      if (hash !== undefined) return toHash(hash);
    }
    return undefined;
  }

  return {
    isLearned,
    head: () => readHead(provider),
    client: async () => {
      const first = () => Promise.resolve({ committee: newestCommittee(), trustedUntil: 0n });
      return {
        ...(await readClientState(common, first)),
        lastHeight: stake.lastHeight(),
        isRetired: await isRetired(),
      };
    },
    newestCommittee: () => Promise.resolve(newestCommittee()),
    standing: async () => {
      const [standing, frozenAt] = await Promise.all([readStanding(common), remote.frozenAt()]);
      return { ...standing, frozenAt, isRetired: await isRetired() };
    },
    fileOf: async (committee) => {
      const [account, isKnown] = await Promise.all([
        common.fileOf(Committee.commitment(committee)),
        isLearned(committee.id),
      ]);
      return BigInt(account) === 0n || !isKnown ? undefined : account;
    },
    keyFiles: (committees) => readKeyFiles(common, provider, committees),
    // A note that the endpoint has dropped is too old for a proof anyway.
    noted: () => unlessDropped(lastNote()),
  };
}
