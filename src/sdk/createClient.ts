import { systemClock } from "../base/runtime/clock.ts";
import { clientOptions } from "./arguments/options.ts";
import { createBlockWaiters, type OpenStream } from "./blocks/blockWaiter.ts";
import { defaultClientLimits, type ClientOptions, type LenientClient } from "./client.ts";
import { clientMethods } from "./clientMethods.ts";
import { createLeaseUser } from "./transactions/lease.ts";
import { createTransport, type Fetch, type Transport } from "./transport/transport.ts";
import { cachedCommittees } from "./trust/committees.ts";
import { networkInquiries } from "./trust/diagnosis.ts";
import { committeeRequests, createTrust } from "./trust/trust.ts";

export { ENDPOINTS_MAX } from "./arguments/options.ts";

const globalFetch: Fetch = (url, init) => globalThis.fetch(url, init);

function globalStream(): OpenStream | undefined {
  const { WebSocket } = globalThis;
  return typeof WebSocket === "undefined" ? undefined : (url) => new WebSocket(url);
}

/** Creates a client. It does not connect to any endpoint until the first call. */
export async function createClient(given: ClientOptions): Promise<LenientClient> {
  const options = clientOptions(given, "options");
  const { endpoints, network } = options;
  const limits = { ...defaultClientLimits, ...options.limits };
  const clock = options.clock ?? systemClock;
  const transportTo = (urls: readonly string[]): Transport =>
    createTransport({ ...limits, endpoints: urls, clock, fetch: options.fetch ?? globalFetch });
  const transport = transportTo(endpoints);
  const domain = { chainId: network.l1ChainId, stakeTable: network.stakeTable, salt: network.genesisHash };
  const committees = cachedCommittees(options.committees, clock, limits.trustAgeMs);
  const bls = options.bls ?? (await import("../base/crypto/blsNoble.ts")).nobleBls;
  const trust = createTrust({
    domain,
    epochLength: network.epochLength,
    committees,
    ask: committeeRequests(transport),
    bls,
    nowMs: () => clock.wallMs(),
  });
  const openStream = options.openStream === null ? undefined : (options.openStream ?? globalStream());
  const openWaiter = createBlockWaiters({ endpoints, openStream, clock, pollMs: limits.pollMs });
  const useLease = createLeaseUser(options.leases ?? [], network.genesisHash, clock, options);
  // A caller's own transport may add credentials or a proxy, which a WebSocket of ours would bypass.
  const isPlain = options.fetch === undefined && options.openStream === undefined && (options.submitTo ?? 1) === 1;
  const hasBatches = isPlain && typeof globalThis.WebSocket !== "undefined";
  return clientMethods({
    openBatches: hasBatches ? (url) => new globalThis.WebSocket(url) : undefined,
    ...limits,
    transport,
    trust,
    domain,
    committees,
    bls,
    openWaiter,
    clock,
    limits,
    useLease,
    inquiries: networkInquiries(network, options.committees, transportTo),
    onPoll: options.onPoll,
    submitTo: options.submitTo ?? 1,
    pace: { typicalMs: 0 },
    windows: new Map(),
  });
}
