import { constants } from "node:os";

import { exitNow } from "../../base/program/exit.ts";
import { OptionError } from "../../base/program/options.ts";
import { onSignals, STOP_SIGNALS } from "../../base/program/signals.ts";
import { printInTurn, printNotice } from "../../base/program/terminal.ts";
import { lightClientCheckpoints } from "../../sdk/l1/l1Checkpoints.ts";
import { l1Provider } from "../../sdk/l1/l1Provider.ts";
import { readLeaseFile } from "../../sdk/leaseFile.ts";
import { clientFromNetworkFile, readNetworkFile } from "../../sdk/networkFile.ts";
import type { ClientLease } from "../../sdk/transactions/lease.ts";
import { follow, type FollowOptions } from "./follow.ts";
import { prove, type ProveOptions } from "./prove.ts";
import type { Session } from "./session.ts";
import { submit, type SubmitOptions } from "./submit.ts";

interface NetworkOptions {
  readonly network: string;
  readonly l1Url?: string;
}

interface NamespaceOrLease {
  readonly namespace?: bigint;
  readonly lease?: string;
}

/** A shell reports a process that a signal ended as this plus the signal's number. */
const EXIT_SIGNAL = 128;

export async function runSubmit(
  options: Omit<SubmitOptions, "namespace"> & NamespaceOrLease & NetworkOptions,
): Promise<void> {
  const lease = options.lease === undefined ? undefined : readLeaseFile(options.lease);
  const namespace = options.namespace ?? lease?.namespace;
  if (namespace === undefined) throw new OptionError("say where the data goes, with --namespace or --lease");
  if (lease !== undefined && lease.namespace !== namespace) {
    throw new OptionError(`the lease is for namespace ${String(lease.namespace)}, not ${String(namespace)}`);
  }
  await inSession(options, (session) => submit(session, { ...options, namespace }), lease && [lease]);
}

export function runFollow(options: FollowOptions & NetworkOptions): Promise<void> {
  return inSession(options, (session) => follow(session, options));
}

export function runProve(options: ProveOptions & NetworkOptions): Promise<void> {
  return inSession(options, (session) => prove(session, options));
}

async function inSession(
  options: NetworkOptions,
  work: (session: Session) => Promise<void>,
  leases: readonly ClientLease[] = [],
): Promise<void> {
  const network = readNetworkFile(options.network);
  const provider = l1Provider({ urls: [options.l1Url ?? network.l1Url], chainId: BigInt(network.chainId) });
  let farewell: string | undefined;
  const release = onSignals(STOP_SIGNALS, (name) => {
    if (farewell !== undefined) printNotice(farewell);
    exitNow(EXIT_SIGNAL + constants.signals[name]);
  });
  let isFailing = false;
  // `follow` retries through an outage, which would otherwise look like a quiet namespace.
  const onPoll = (failure: Error | undefined): void => {
    if (isFailing === (failure !== undefined)) return;
    isFailing = !isFailing;
    printNotice(failure === undefined ? "The nodes answer again." : `Trying again: ${failure.message}`);
  };
  try {
    const { lightClient, deployedAtBlock } = network;
    await work({
      client: await clientFromNetworkFile(options.network, { l1: provider, leases, onPoll }),
      checkpoints: lightClientCheckpoints({ provider, lightClient, deployedAtBlock }),
      verifier: network.confirmationVerifier,
      input: process.stdin.isTTY ? undefined : process.stdin,
      print: printInTurn,
      notice: printNotice,
      ifInterrupted: (text) => (farewell = text),
    });
  } finally {
    release();
    provider.destroy();
  }
}
