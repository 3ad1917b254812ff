import type { Attack } from "./attack.ts";
import { proposals, randomBytes, requests, signatures, transactions } from "./byMember.ts";
import { halfOpen, junk, killedGateway, namespaces, queries, stoppedGateway } from "./onGateway.ts";
import { connections, handshakes, messages } from "./onMesh.ts";
import { streamBatches, streamForged, streamGarbage } from "./onStream.ts";

/**
 * The attacks by name, in the order in which they run. Attacks by the member come last, because its validator is not
 * restarted. Among those, the ones that get the member banned come last.
 */
export const ATTACKS: Readonly<Record<string, Attack>> = {
  connections,
  handshakes,
  messages,
  "half-open": halfOpen,
  queries,
  namespaces,
  junk,
  "stream-batches": streamBatches,
  "stream-forged": streamForged,
  "stream-garbage": streamGarbage,
  "stopped-gateway": stoppedGateway,
  "killed-gateway": killedGateway,
  requests,
  transactions,
  signatures,
  proposals,
  "random-bytes": randomBytes,
};
