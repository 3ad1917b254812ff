import { nobleBls } from "../../src/base/crypto/blsNoble.ts";
import { setNewest } from "../../src/base/runtime/keepNewest.ts";
import type { Logger } from "../../src/base/runtime/logger.ts";
import * as Certificate from "../../src/protocol/Certificate.ts";
import type { Domain } from "../../src/protocol/Domain.ts";
import * as Header from "../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../src/protocol/lightclient/finalizedHeader.ts";
import type { StakeState } from "../l1/stakeState.ts";
import { finalizationKey } from "./httpNodes.ts";
import type { Nodes } from "./nodes.ts";

/** The cache size. Verification takes tens of milliseconds, and nodes return the same blocks repeatedly. */
const CACHE_SIZE = 256;

/** SOURCE-2: filters out blocks that are not signed by a quorum of a committee known to L1. */
export function signedOnly(nodes: Nodes, stake: Pick<StakeState, "committee">, domain: Domain, logger: Logger): Nodes {
  const verdicts = new Map<string, boolean>();

  function isSigned(finalized: FinalizedHeader): boolean {
    const { header, certificate } = finalized;
    const committee = stake.committee(header.committee);
    // L1 does not have this committee, or has not finalized it yet.
    if (committee === undefined) return false;
    const key = finalizationKey(finalized);
    const known = verdicts.get(key);
    if (known !== undefined) return known;
    const isValid =
      certificate.vote.block === Header.hash(header) &&
      Certificate.findFault(certificate, committee, domain, nobleBls) === undefined;
    if (!isValid) logger.error("a node reported a final block that no quorum signed", { height: header.height });
    setNewest(verdicts, key, isValid, CACHE_SIZE);
    return isValid;
  }

  return {
    ...nodes,
    newest: async () => (await nodes.newest()).filter(isSigned),
    changes: async (committee, epoch) => (await nodes.changes(committee, epoch)).filter(isSigned),
    nextChanges: async (after, epoch) => (await nodes.nextChanges(after, epoch)).filter(isSigned),
    finalizedAt: async (height) => (await nodes.finalizedAt(height)).filter(isSigned),
  };
}
