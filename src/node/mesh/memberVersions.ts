import type { Versions } from "../../protocol/api/upgradeViews.ts";
import type { Committee } from "../../protocol/Committee.ts";
import { NO_COMMITTEE } from "../../protocol/scalars.ts";
import { FIRST_RELEASE, peerIdFromKey, type Transport } from "../network/transport.ts";

/** What each member of a committee runs. Nothing is known about one that is not connected. */
export function memberVersions(
  own: Versions["own"],
  committee: Committee | undefined,
  transport: Pick<Transport, "self" | "peers">,
): Versions {
  const known = new Map([[transport.self, own]]);
  for (const { id, connected, versions = FIRST_RELEASE } of transport.peers()) {
    if (connected) known.set(id, { software: versions.software, protocol: versions.protocol });
  }
  const members = (committee?.members ?? []).map(({ validator, weight, transportKey }) => {
    const runs = known.get(peerIdFromKey(transportKey));
    return { validator, weight, ...(runs && { runs }) };
  });
  return { own, committee: committee?.id ?? NO_COMMITTEE, members };
}
