import { ConfigError } from "../../base/config/configTable.ts";
import { readSecretFile, SecretFileError } from "../../base/program/secretFile.ts";
import { requireSecret } from "../../base/program/secrets.ts";
import { sleep, type Clock } from "../../base/runtime/clock.ts";
import type { Logger } from "../../base/runtime/logger.ts";
import { isAborted } from "../../base/runtime/timeLimit.ts";
import type { NamespaceId } from "../../protocol/scalars.ts";
import type { ClientOptions } from "../client.ts";
import { l1Provider } from "../l1/l1Provider.ts";
import { clientLeaseOf, LeaseFileError, parseLeaseFile } from "../leaseFile.ts";
import { readNetworkFile } from "../networkFile.ts";
import { leaseWithKey } from "../transactions/lease.ts";
import { LeaseTracker, LOOKUP_MS, type ClientLease } from "../transactions/leaseTracker.ts";

export interface LeaseSettings {
  readonly network: string;
  readonly leaseId: bigint | null;
  readonly leaseKeyFile: string | null;
}

/** A service's lease. It finds renewals and warns before the end, even while the service submits nothing. */
export class LeaseWatch {
  readonly #settings: LeaseSettings;
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #leaseFor: ((namespace: NamespaceId) => ClientLease) | undefined;
  #tracked: { readonly namespace: NamespaceId; readonly tracker: LeaseTracker } | undefined;

  /** Reads the key of the configured lease, if any. The namespace may be known only later. */
  constructor(settings: LeaseSettings, logger: Logger, clock: Clock) {
    this.#settings = settings;
    this.#logger = logger;
    this.#clock = clock;
    const { leaseKeyFile } = settings;
    try {
      this.#leaseFor = leaseKeyFile === null ? undefined : readLease(leaseKeyFile, settings, logger);
    } catch (error) {
      const isOfFile = error instanceof SecretFileError || error instanceof LeaseFileError;
      throw isOfFile ? new ConfigError([`leaseKeyFile: ${error.message}`]) : error;
    }
  }

  /** Undefined without a lease, and until the namespace is known. */
  get tracker(): LeaseTracker | undefined {
    return this.#tracked?.tracker;
  }

  /** Makes a client submit with the lease that is current. From now on, the lease is watched until `signal` aborts. */
  clientOptions(namespace: NamespaceId, signal: AbortSignal): Pick<ClientOptions, "leases" | "leaseSource"> {
    if (this.#leaseFor === undefined) return {};
    const given = this.#leaseFor(namespace);
    const tracker = this.#tracked?.namespace === namespace ? this.#tracked.tracker : this.#watch(given, signal);
    const lease: ClientLease = {
      get id() {
        return tracker.current().id;
      },
      namespace,
      sign: (message) => given.sign(message),
    };
    return { leases: [lease], leaseSource: null };
  }

  #watch(lease: ClientLease, signal: AbortSignal): LeaseTracker {
    const { l1Url, chainId, leases: contract } = readNetworkFile(this.#settings.network);
    const provider = l1Provider({ urls: [l1Url], chainId: BigInt(chainId) });
    const tracker = new LeaseTracker([lease], { provider, contract }, this.#clock);
    this.#tracked = { namespace: lease.namespace, tracker };
    void this.#report(tracker, signal).finally(() => {
      provider.destroy();
    });
    return tracker;
  }

  async #report(tracker: LeaseTracker, signal: AbortSignal): Promise<void> {
    const logger = this.#logger;
    let [saidEndMs, hasSaidFailure] = [0, false];
    while (!isAborted(signal) && this.tracker === tracker) {
      await tracker.refresh();
      if (isAborted(signal)) return;
      const { failure } = tracker;
      const [endsAtMs = saidEndMs, warning] = [tracker.endsAtMs(), tracker.takeWarning()];
      if (failure !== undefined && !hasSaidFailure) {
        logger.warn("cannot look up the lease on L1, so its end or a renewal may go unnoticed", { reason: failure });
      }
      if (endsAtMs !== saidEndMs) logger.info("bandwidth is leased", { until: new Date(endsAtMs).toISOString() });
      if (warning !== undefined) logger.warn(warning.message, { lease: warning.id });
      [saidEndMs, hasSaidFailure] = [endsAtMs, failure !== undefined];
      await sleep(this.#clock, LOOKUP_MS, signal);
    }
  }
}

/** The file is either one from `crema lease buy`, or a bare key, which needs `leaseId`. */
function readLease(path: string, settings: LeaseSettings, logger: Logger): (namespace: NamespaceId) => ClientLease {
  const { network, leaseId } = settings;
  const text = readSecretFile(path, { ifExposed: logger });
  if (!text.trimStart().startsWith("{")) {
    const key = requireSecret(text, path, "leaseKeyFile");
    if (leaseId === null) throw new LeaseFileError(`${path} contains only a key, so leaseId must be set too`);
    return (namespace) => leaseWithKey(leaseId, namespace, key);
  }
  const file = parseLeaseFile(text, path);
  if (file.genesisHash !== readNetworkFile(network).genesisHash) {
    throw new LeaseFileError(`${path} is for another network than ${network}`);
  }
  const lease = clientLeaseOf(file, path);
  if (leaseId !== null && !file.leases.some(({ id }) => id === leaseId)) {
    logger.warn(`ignoring leaseId ${String(leaseId)}, because ${path} names its own leases`);
  }
  return (namespace) => {
    if (namespace === lease.namespace) return lease;
    const both = `namespace ${String(lease.namespace)}, but this program submits to ${String(namespace)}`;
    throw new ConfigError([`leaseKeyFile: ${path} is for ${both}`]);
  };
}
