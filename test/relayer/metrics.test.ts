import { describe, expect, it } from "vitest";

import type { State } from "../../relayer/duties/duty.ts";
import { measuredSigner } from "../../relayer/keys/measuredSigner.ts";
import { createMetrics, type Metrics } from "../../relayer/metrics/metrics.ts";
import { KeyError, SignerUnavailableError } from "../../relayer/tx/signer.ts";
import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { Endpoints } from "../../src/l1/rpc/endpoints.ts";
import { CommitteeId, Epoch, Height } from "../../src/protocol/scalars.ts";
import { manualClock } from "../support/manualClock.ts";
import { TestChain } from "./support/chain.ts";

const FEES = { maxFeePerGas: 0n, maxPriorityFeePerGas: 0n };

/** L1 and the nodes at these heights. */
function stateAt(l1Height: bigint, height: bigint, timestamp: bigint): State {
  const position = { height: Height(l1Height), epoch: Epoch(1n), committee: CommitteeId(1n) };
  const chain = new TestChain({
    chainId: 1n,
    stakeTable: `0x${"00".repeat(20)}`,
    salt: ZERO_HASH,
    epochLength: 100n,
    l1Number: () => 1n,
    signers: { committee: 1n, secretKeys: [new Uint8Array(32).fill(1)] },
  });
  chain.grow(1);
  const newest = expectPresent(chain.newest(), "a block");
  return {
    head: { number: 1n, time: 1n, gasLimit: 0n },
    client: { ...position, trustedUntil: 1n, freshAt: 1n, frozen: false },
    newestCommittee: CommitteeId(1n),
    final: [{ ...newest, header: { ...newest.header, height: Height(height), timestamp } }],
  };
}

async function valuesOf(metrics: Metrics, name: string): Promise<readonly string[]> {
  const text = await metrics.registry.getSingleMetricAsString(name);
  return text.split("\n").filter((line) => !line.startsWith("#"));
}

describe("relayer metrics", () => {
  it("the unposted age is that of the oldest block missing from L1, or else of the newest block seen", async () => {
    const metrics = createMetrics(manualClock(90_000));
    const ageOf = async (state: State | undefined, now: number): Promise<unknown> => {
      metrics.progress(state, now * 1_000);
      return (await valuesOf(metrics, "crema_relayer_unposted_age_seconds"))[0];
    };
    const age = (l1Height: bigint, height: bigint, seconds: number, now: number): Promise<unknown> =>
      ageOf(stateAt(l1Height, height, BigInt(seconds * 1_000)), now);
    const line = (seconds: number): string => `crema_relayer_unposted_age_seconds ${String(seconds)}`;
    // Nothing was seen since the start.
    expect(await ageOf(undefined, 100)).toBe(line(10));
    expect(await age(5n, 6n, 100, 101)).toBe(line(1));
    expect(await age(5n, 9n, 110, 112)).toBe(line(12));
    expect(await age(6n, 9n, 110, 112)).toBe(line(2));
    expect(await age(9n, 9n, 110, 115)).toBe(line(5));
    // No node answers.
    expect(await ageOf({ ...stateAt(9n, 9n, 0n), final: [] }, 2_110)).toBe(line(2_000));
    expect(await age(9n, 10n, 120, 119)).toBe(line(0));
  });

  it("two endpoints on one host have a series each, without their secrets", async () => {
    const urls = ["https://a.example/secret-1", "https://b.example/secret-2", "https://a.example/secret-3"];
    const metrics = createMetrics();
    metrics.endpoints(new Endpoints({ urls, chainId: 1n, timeoutMs: 1, clock: manualClock() }).health());
    expect(await valuesOf(metrics, "crema_relayer_endpoint_up")).toEqual(
      ["a.example#1", "b.example", "a.example#3"].map(
        (name) => `crema_relayer_endpoint_up{endpoint="https://${name}"} 1`,
      ),
    );
  });

  it("gas used is measured against the gas limit", async () => {
    const metrics = createMetrics();
    const mined = {
      hash: ZERO_HASH,
      blockNumber: 1,
      blockHash: ZERO_HASH,
      succeeded: true,
      gasUsed: 80_000n,
      feePerGas: 2_000_000_000n,
    };
    metrics.mined(mined, 100_000n);
    metrics.mined({ ...mined, succeeded: false }, null);
    expect(await valuesOf(metrics, "crema_relayer_gas_used_total")).toEqual(["crema_relayer_gas_used_total 160000"]);
    const ratio = await valuesOf(metrics, "crema_relayer_gas_used_ratio");
    expect(ratio).toContain("crema_relayer_gas_used_ratio_sum 0.8");
    expect(ratio).toContain("crema_relayer_gas_used_ratio_count 1");
    expect(await valuesOf(metrics, "crema_relayer_mined_total")).toEqual([
      'crema_relayer_mined_total{result="success"} 1',
      'crema_relayer_mined_total{result="revert"} 1',
    ]);
  });

  it("counts signer refusals and signer outages separately", async () => {
    const metrics = createMetrics();
    const errors: Error[] = [
      new KeyError("no"),
      new SignerUnavailableError("away"),
      new SignerUnavailableError("away"),
    ];
    const signer = measuredSigner(
      { address: "0x", sign: () => Promise.reject(errors.shift() ?? new Error("none left")) },
      metrics,
    );
    const unsigned = {
      chainId: 1n,
      nonce: 0,
      to: "0x",
      data: "0x",
      value: 0n,
      gasLimit: 0n,
      ...FEES,
    };
    await expect(signer.sign(unsigned)).rejects.toThrow(KeyError);
    await expect(signer.sign(unsigned)).rejects.toThrow(SignerUnavailableError);
    await expect(signer.sign(unsigned)).rejects.toThrow(SignerUnavailableError);
    expect(await valuesOf(metrics, "crema_relayer_signer_failures_total")).toEqual([
      'crema_relayer_signer_failures_total{reason="refused"} 1',
      'crema_relayer_signer_failures_total{reason="unavailable"} 2',
    ]);
  });
});
