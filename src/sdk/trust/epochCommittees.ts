import { keepNewest } from "../../base/runtime/keepNewest.ts";
import * as Header from "../../protocol/Header.ts";
import type { FinalizedHeader } from "../../protocol/lightclient/finalizedHeader.ts";
import { Epoch } from "../../protocol/scalars.ts";
import { TrustError } from "../errors.ts";
import type { CommitteeSource, EpochCommittee } from "./committees.ts";
import { InFlight } from "./inFlight.ts";

/** Maximum number of cached epochs, which covers about three days. */
const CACHED_EPOCHS_MAX = 1_024;

/** Fetches the handovers after an epoch, in order, trying each endpoint until `check` accepts the response. */
export type AskHandovers = (
  after: Epoch,
  check: (handovers: readonly FinalizedHeader[], endpoint: string) => Promise<void>,
) => Promise<void>;

/** Returns the active committee of an epoch, or undefined for epochs before the first one that the client knows. */
export type EpochCommittees = (epoch: Epoch) => Promise<EpochCommittee | undefined>;

/**
 * SDK-10: a committee is active from the handover that names it until it hands over to its successor. Without this rule, a former
 * committee that is still trusted could finalize blocks that conflict with its successor's. The client follows the handovers,
 * starting at the epoch known to L1.
 *
 * `requireSigned` throws unless the header's committee finalized it.
 */
export function createEpochCommittees(
  committees: Pick<CommitteeSource, "activeCommittee">,
  askHandovers: AskHandovers,
  requireSigned: (finalized: FinalizedHeader, endpoint: string) => Promise<void>,
): EpochCommittees {
  const known = new Map<Epoch, EpochCommittee>();

  function learn(active: EpochCommittee): void {
    known.set(active.epoch, active);
    keepNewest(known, CACHED_EPOCHS_MAX);
  }

  /** The latest known entry at or before an epoch, since the last resume. No handover leads across a resume. */
  function lastKnown(epoch: Epoch, epochShift: bigint): EpochCommittee | undefined {
    const earlier = [...known.values()].filter((active) => active.epoch <= epoch && active.epochShift === epochShift);
    return earlier.reduce<EpochCommittee | undefined>(
      (a, b) => (a === undefined || b.epoch > a.epoch ? b : a),
      undefined,
    );
  }

  /** Verifies consecutive handovers, starting at `from`. Throws if the first one does not match. */
  async function follow(from: EpochCommittee, handovers: readonly FinalizedHeader[], endpoint: string): Promise<void> {
    let active = from;
    for (const handover of handovers) {
      const { header } = handover;
      if (header.epoch !== active.epoch || header.committee !== active.committee || !Header.isHandover(header)) break;
      await requireSigned(handover, endpoint);
      active = { ...active, epoch: Epoch(active.epoch + 1n), committee: header.nextCommittee };
      learn(active);
    }
    if (active === from) throw new TrustError(endpoint, { code: "no-handover", epoch: from.epoch });
  }

  async function learnUpTo(epoch: Epoch): Promise<EpochCommittee | undefined> {
    const onL1 = await committees.activeCommittee();
    learn(onL1);
    for (;;) {
      const from = lastKnown(epoch, onL1.epochShift);
      if (from === undefined || from.epoch === epoch) return from;
      await askHandovers(Epoch(from.epoch - 1n), (handovers, endpoint) => follow(from, handovers, endpoint));
    }
  }

  const inFlight = new InFlight<Epoch, EpochCommittee | undefined>();
  return async (epoch) => known.get(epoch) ?? inFlight.share(epoch, () => learnUpTo(epoch));
}
