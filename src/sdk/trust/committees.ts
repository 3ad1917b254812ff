import type { Hash } from "../../base/crypto/hash.ts";
import { expectPresent } from "../../base/runtime/assert.ts";
import { setNewest } from "../../base/runtime/keepNewest.ts";
import type * as Committee from "../../protocol/Committee.ts";
import * as Epochs from "../../protocol/Epochs.ts";
import { FIRST_EPOCH, type CommitteeId, type Epoch } from "../../protocol/scalars.ts";
import { InFlight } from "./inFlight.ts";

/**
 * SDK-2: the committees that a client trusts, and which one is active. They come from L1 or from the program's own configuration.
 * Crema endpoints only supply data that can be checked against them.
 */
export interface CommitteeSource {
  /** Undefined if there is no committee with this id. */
  committee(id: CommitteeId, ask: AskCommittee): Promise<TrustedCommittee | undefined>;
  /** The latest active committee known to the source. The client learns later ones from handovers. */
  activeCommittee(): Promise<EpochCommittee>;
  /** The EIP-712 domain separator of the network that these committees belong to. Read only to explain a failure. */
  domain?(): Promise<Hash>;
}

/** Fetches a committee, trying each endpoint until `isGenuine` accepts the response. */
export type AskCommittee = (
  id: CommitteeId,
  isGenuine: (committee: Committee.Committee) => boolean,
) => Promise<Committee.Committee>;

export interface TrustedCommittee {
  readonly committee: Committee.Committee;
  /**
   * When trust expires, in seconds. After that, the committee's signatures prove nothing, because its stake may have been
   * withdrawn. 0 if trust was revoked early.
   */
  readonly trustedUntil: bigint;
}

/** The committee that is active in an epoch. */
export interface EpochCommittee {
  readonly epoch: Epoch;
  readonly committee: CommitteeId;
  /** See `EPOCH-4`. */
  readonly epochShift: bigint;
}

/** Trusts a fixed list of committees, for tests and for networks without L1. By default, the first one is active in epoch 1. */
export function pinnedCommittees(
  committees: readonly Committee.Committee[],
  trustPeriodSeconds: bigint,
  active?: EpochCommittee,
): CommitteeSource {
  const known = new Map(committees.map((committee) => [committee.id, committee]));
  const { id } = expectPresent(committees[0], "a pinned committee");
  return {
    committee: (asked) => {
      const committee = known.get(asked);
      const trusted = committee && { committee, trustedUntil: committee.createdAt + trustPeriodSeconds };
      return Promise.resolve(trusted);
    },
    activeCommittee: () =>
      Promise.resolve(active ?? { epoch: FIRST_EPOCH, committee: id, epochShift: Epochs.FIRST_SHIFT }),
  };
}

/** Caches a source's results for `maxAgeMs`. Entries must expire quickly, because trust can be revoked early. */
export function cachedCommittees(
  source: CommitteeSource,
  clock: { monotonicMs(): number },
  maxAgeMs: number,
): CommitteeSource {
  const known = new Map<CommitteeId, { readonly trusted: TrustedCommittee; readonly at: number }>();
  const reading = new InFlight<CommitteeId, TrustedCommittee | undefined>();
  let active: { readonly found: EpochCommittee; readonly at: number } | undefined;
  const isFresh = (cached: { readonly at: number }): boolean => clock.monotonicMs() - cached.at <= maxAgeMs;
  return {
    committee: async (id, ask) => {
      const cached = known.get(id);
      if (cached !== undefined && isFresh(cached)) return cached.trusted;
      return reading.share(id, async () => {
        const trusted = await source.committee(id, ask);
        if (trusted === undefined) return undefined;
        setNewest(known, id, { trusted, at: clock.monotonicMs() }, CACHED_COMMITTEES_MAX);
        return trusted;
      });
    },
    activeCommittee: async () => {
      if (active === undefined || !isFresh(active))
        active = { found: await source.activeCommittee(), at: clock.monotonicMs() };
      return active.found;
    },
  };
}

/** Maximum number of cached committees. A client needs only the latest ones. */
export const CACHED_COMMITTEES_MAX = 16;
