import * as z from "zod";

import { systemClock } from "../src/base/runtime/clock.ts";
import { messageOf } from "../src/base/runtime/errors.ts";
import { retry } from "../src/base/runtime/retry.ts";
import { withTimeout } from "../src/base/runtime/timeLimit.ts";
import type { LenientClient } from "../src/sdk/client.ts";
import type { NetworkClientOptions } from "../src/sdk/network.ts";
import { clientFromNetworkFile, readNetworkFile, type NetworkFile } from "../src/sdk/networkFile.ts";
import { launch, type Launched } from "./launch.ts";
import type { Ready } from "./messages.ts";
import { PORT_MAX, StartError, UNBONDING_SECONDS_MAX, VALIDATORS_MAX, VALIDATORS_MIN } from "./options.ts";

/** This file is `crema/dev`. It runs in the caller's Node, which may be too old for the rest of this folder. */
export { StartError };

export interface LocalNetworkOptions {
  /** The number of validators in a new network, from 4 to 12. Defaults to 4. */
  readonly validators?: number | undefined;
  /** Keeps the network here, and continues one that is already there. The default is a temporary folder that `stop` removes. */
  readonly dataDir?: string | undefined;
  /** Defaults to a free port. */
  readonly l1Port?: number | undefined;
  /** The first validator's API port. The others use the following ports. Defaults to free ports. */
  readonly apiPort?: number | undefined;
  /** How long unstaking takes. Defaults to two minutes. */
  readonly unbondingSeconds?: number | undefined;
  /** The time limit for the start. Defaults to three minutes. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the start. It has no effect once the network is ready. */
  readonly signal?: AbortSignal | undefined;
  /** Receives each line of progress. By default, nothing is printed. */
  readonly log?: ((line: string) => void) | undefined;
  /** Options for the returned `client`. */
  readonly client?: NetworkClientOptions | undefined;
}

/** An account with ether and stake tokens on the local L1. Its key is public, so never use it on another chain. */
export interface DevelopmentAccount {
  readonly address: `0x${string}`;
  readonly privateKey: `0x${string}`;
  /** The same key, for `--account-key-file`. */
  readonly keyFile: string;
}

/** Allows `await using`. Naming the symbol directly would not compile in a project whose libraries lack it. */
type StopsOnDispose = SymbolConstructor extends { readonly asyncDispose: infer Key extends symbol }
  ? Readonly<Record<Key, () => Promise<void>>>
  : object;

export interface RunningNetwork extends StopsOnDispose {
  /** A client for all validators, which verifies their responses against the local L1. */
  readonly client: LenientClient;
  /** The contents of `network.json`: the URLs, and the addresses of the contracts. */
  readonly network: NetworkFile;
  /** The path of `network.json`. */
  readonly networkFile: string;
  readonly l1Url: string;
  readonly account: DevelopmentAccount;
  /** The folder with the network's data and logs. */
  readonly dataDir: string;
  /** Resolves once every process has exited and a temporary folder is gone. It is safe to call this again. */
  readonly stop: () => Promise<void>;
}

const TIMEOUT_MS = 180_000;
const ATTEMPTS_MAX = 3;

const port = z.int().min(1).max(PORT_MAX);
const schema = z.strictObject({
  validators: z.int().min(VALIDATORS_MIN).max(VALIDATORS_MAX).optional(),
  dataDir: z.string().min(1).optional(),
  l1Port: port.optional(),
  apiPort: port.optional(),
  unbondingSeconds: z.int().min(1).max(UNBONDING_SECONDS_MAX).optional(),
  timeoutMs: z.number().positive().optional(),
  signal: z.custom((value) => value instanceof AbortSignal, "expected an AbortSignal").optional(),
  log: z.custom((value) => typeof value === "function", "expected a function").optional(),
  client: z.object({}).optional(),
} satisfies Record<keyof LocalNetworkOptions, z.ZodType>);

/**
 * Starts L1, the contracts, the validators and a relayer, and resolves once blocks become final. The network does not keep
 * this process alive, and it stops when this process ends for any reason.
 *
 * Rejects with `TypeError` for an invalid option, and with `StartError` if the network does not start. Nothing is left
 * running in either case.
 */
export async function startLocalNetwork(options: LocalNetworkOptions = {}): Promise<RunningNetwork> {
  const { error } = schema.safeParse(options);
  if (error !== undefined) {
    const problems = error.issues.map(({ path, message }) => `${["options", ...path].join(".")}: ${message}`);
    throw new TypeError(`startLocalNetwork: ${problems.join("; ")}`);
  }
  const { dataDir, l1Port, apiPort, timeoutMs = TIMEOUT_MS } = options;
  const deadlineMs = systemClock.monotonicMs() + timeoutMs;
  // Another program can take a free port just before its process listens there. A new attempt gets other ports.
  const hasFreePorts = dataDir === undefined && l1Port === undefined && apiPort === undefined;
  const isTransient = (failure: unknown): boolean =>
    hasFreePorts && /EADDRINUSE|address already in use/i.test(messageOf(failure));
  const backoff = { firstMs: 0, maxMs: 0 };
  return retry({ clock: systemClock, backoff, signal: options.signal, attemptsMax: ATTEMPTS_MAX, isTransient }, () =>
    start(options, deadlineMs),
  );
}

async function start(options: LocalNetworkOptions, deadlineMs: number): Promise<RunningNetwork> {
  const { signal, timeoutMs = TIMEOUT_MS } = options;
  const child = launch(flagsOf(options), { isTemporary: options.dataDir === undefined, log: options.log });
  const limit = {
    clock: systemClock,
    ms: deadlineMs - systemClock.monotonicMs(),
    signal,
    error: () => new StartError(`the local network was not ready within ${timeoutMs} ms${child.lastOutput()}`),
  };
  try {
    return await withTimeout(limit, async () => connect(child, await child.ready, options));
  } catch (error) {
    await child.stop();
    throw error;
  }
}

function flagsOf({ validators, dataDir, l1Port, apiPort, unbondingSeconds }: LocalNetworkOptions): readonly string[] {
  const flags = { validators, data: dataDir, "l1-port": l1Port, "api-port": apiPort, unbonding: unbondingSeconds };
  return Object.entries(flags).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`]));
}

async function connect({ stop }: Launched, ready: Ready, options: LocalNetworkOptions): Promise<RunningNetwork> {
  const { networkFile, dataDir, account } = ready;
  const network = readNetworkFile(networkFile);
  const client = await clientFromNetworkFile(networkFile, options.client);
  return { client, network, networkFile, l1Url: network.l1Url, account, dataDir, stop, [Symbol.asyncDispose]: stop };
}
