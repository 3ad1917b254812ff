/** Crema as the subject of a load: one SDK client for each validator, with its own namespace. */
import { contractSettings } from "../../localnet/deployment.ts";
import type { Layout } from "../../localnet/layout.ts";
import type { LocalNetwork } from "../../localnet/network.ts";
import { toHex } from "../../src/base/codec/hex.ts";
import type { Bls } from "../../src/base/crypto/bls.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import type { Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import { BusyError, TimeoutError } from "../../src/sdk/errors.ts";
import { LOST_MS, type Outcome, type Subject } from "./load.ts";

const FIRST_NAMESPACE = 902_001n;
/** LEASE-1: nobody can buy the last byte. */
const LEASED_PERCENT = 98n;
const SAMPLE_MS = 250;
const SAMPLES_MAX = 40;
const VERDICTS_MAX = 1_000;
const COMPLAINTS_MAX = 10;

export interface Submitters extends Subject {
  /** Asks another validator to prove a sample of the recent confirmations. Returns how many it could not prove. */
  audit(): Promise<number>;
}

export function namespacesOf(validators: number): readonly NamespaceId[] {
  return Array.from({ length: validators }, (_, index) => NamespaceId(FIRST_NAMESPACE + BigInt(index)));
}

/** The bytes per second that the shipped rules allow, with and without leases together. */
export function capacityOf(layout: Layout): number {
  const { parameters, cluster } = contractSettings(layout);
  return parameters.leases.capacity + cluster.freeBytesPerSecond;
}

/** Shares nearly all of the leasable capacity among the clients. */
export function leasesFor(validators: number): {
  readonly leasedNamespaces: readonly NamespaceId[];
  readonly leasedShare: (capacity: bigint) => bigint;
} {
  return {
    leasedNamespaces: namespacesOf(validators),
    leasedShare: (capacity) => (capacity * LEASED_PERCENT) / 100n / BigInt(validators),
  };
}

/** The clients have the default settings, except that they do not retry a refusal. */
export async function openSubmitters(network: LocalNetwork): Promise<Submitters> {
  const options = { bls: sharedBls(await createNativeBls()), limits: { submitTimeoutMs: 0 } };
  const lanes = await Promise.all(
    namespacesOf(network.validators.length).map(async (namespace, first) => ({
      namespace,
      client: await network.client(first, options),
    })),
  );
  const laneOf = (number: number) => expectPresent(lanes[number % lanes.length], "a client");
  const samples: { readonly number: number; readonly hash: Hash }[] = [];
  let sampleAtMs = 0;
  let complaints = 0;
  const outcomeOf = (error: unknown): Outcome => {
    if (error instanceof BusyError) return "refused";
    if (complaints++ < COMPLAINTS_MAX) console.error(messageOf(error));
    return error instanceof TimeoutError ? "lost" : "failed";
  };
  return {
    groups: network.validators.flatMap(({ process }) => process?.pid ?? []),
    submit: (number, data, settle) => {
      const { client, namespace } = laneOf(number);
      client.submit(namespace, data, { timeoutMs: LOST_MS }).then(
        (submission) => {
          settle("final");
          if (systemClock.monotonicMs() < sampleAtMs) return;
          sampleAtMs = systemClock.monotonicMs() + SAMPLE_MS;
          if (samples.push({ number, hash: submission.hash }) > SAMPLES_MAX) samples.shift();
        },
        (error: unknown) => {
          settle(outcomeOf(error));
        },
      );
    },
    audit: async () => {
      let missing = 0;
      for (const { number, hash } of samples.splice(0)) {
        try {
          await laneOf(number + 1).client.waitForFinality(laneOf(number).namespace, hash, { timeoutMs: 5_000 });
        } catch (error) {
          console.error(`transaction ${hash} was confirmed, but cannot be proven again: ${messageOf(error)}`);
          missing += 1;
        }
      }
      return missing;
    },
  };
}

/** Real users have machines of their own. Here, the validators would wait while each client checks the same signature. */
function sharedBls(bls: Bls): Pick<Bls, "verifyAggregate"> {
  const verdicts = new Map<string, boolean>();
  return {
    verifyAggregate: (keys, digest, signature) => {
      const key = toHex(signature) + toHex(digest);
      const verdict = verdicts.get(key) ?? bls.verifyAggregate(keys, digest, signature);
      if (verdicts.size >= VERDICTS_MAX) verdicts.clear();
      verdicts.set(key, verdict);
      return verdict;
    },
  };
}
