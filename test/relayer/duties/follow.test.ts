import { Interface, ZeroAddress } from "ethers";
import { describe, expect, it, vi } from "vitest";

import type { ClientSources, State } from "../../../relayer/duties/duty.ts";
import { encodeFreeze } from "../../../relayer/duties/encode.ts";
import { createFollow, isLeftBehind, type FollowSources } from "../../../relayer/duties/follow.ts";
import { createCopyFreeze } from "../../../relayer/duties/freeze.ts";
import { Installation } from "../../../relayer/duties/install.ts";
import { findFreeze } from "../../../relayer/l1/postedFreeze.ts";
import { dailyCost } from "../../../relayer/metrics/dailyCost.ts";
import { HISTORY_MAX } from "../../../relayer/tx/outbox.ts";
import type { SlotRecord } from "../../../relayer/tx/records.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { PROOF_LENGTH_MAX } from "../../../src/base/crypto/merkle.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { contractInterface } from "../../../src/l1/contracts.ts";
import { CommitteeId, Height } from "../../../src/protocol/scalars.ts";
import { TestChain } from "../support/chain.ts";

const DAY = 86_400;

describe("HOUSE-10: L1's state is proven to a client that cannot catch up with certificates alone", () => {
  const own = { epochShift: 1n, isFrozen: false, committee: CommitteeId(2n), height: Height(5n), frozenAt: 0n };
  const l1 = { ...own, height: Height(9n), time: 100n };
  const stalled = { isFrozen: true, keepsCheckpoints: true };

  it.each([
    ["L1 is ahead, and the client works", own, l1, false, false],
    ["L1 is ahead, and the client's committee has expired", own, l1, true, true],
    ["L1 was resumed", own, { ...l1, epochShift: 2n }, false, true],
    ["only L1 is frozen", own, { ...l1, isFrozen: true }, false, true],
    ["only the client has been frozen for a minute", { ...own, isFrozen: true, frozenAt: 40n }, l1, true, false],
    ["only the client has been frozen for a day", { ...own, isFrozen: true }, { ...l1, time: BigInt(DAY) }, true, true],
    [
      "L1 has retired at the client's height",
      { ...own, isRetired: false },
      { ...l1, ...own, isRetired: true },
      false,
      true,
    ],
    ["both have retired", { ...own, isRetired: true }, { ...l1, isRetired: true }, true, false],
    ["L1 has retired, and the client is of release 0.1.0", own, { ...l1, ...own, isRetired: true }, false, false],
    ["both are stalled", { ...own, ...stalled }, { ...l1, ...stalled }, true, false],
    ["L1 has found a fork since the stall", { ...own, ...stalled }, { ...l1, isFrozen: true }, true, true],
    ["the client is ahead", { ...own, height: Height(20n) }, l1, false, false],
    [
      "the client is ahead with an older committee",
      { ...own, height: Height(20n) },
      { ...l1, committee: CommitteeId(3n) },
      false,
      true,
    ],
  ])("%s", (_title, client, onL1, isHalted, expected) => {
    expect(isLeftBehind(client, onL1, isHalted)).toBe(expected);
  });

  it("HOUSE-11: reports a freeze that L1 does not share, and lifts it only if the operator names it", async () => {
    const follow = async (liftFrozenAt: bigint) => {
      const remote = {
        standing: () => Promise.resolve({ ...own, isFrozen: true, frozenAt: 40n }),
        isLearned: () => Promise.resolve(true),
        noted: () => Promise.resolve(undefined),
      };
      const standing = () => Promise.resolve({ ...l1, time: BigInt(2 * DAY), number: 7n });
      const duty = createFollow(new Installation(), { remote, standing, liftFrozenAt } as unknown as FollowSources);
      const state = { client: { frozen: true }, head: { time: 0n }, newestCommittee: 2n, final: [] };
      const error = vi.fn();
      const sources = { contracts: { lightClient: ZeroAddress }, isOpen: () => false, logger: { error } };
      const drafts = await duty(state as unknown as State, sources as unknown as ClientSources);
      return [drafts.map(({ label }) => label), error.mock.calls.length];
    };
    expect(await follow(0n)).toEqual([[], 1]);
    expect(await follow(39n)).toEqual([[], 1]);
    expect(await follow(40n)).toEqual([["note-7"], 0]);
  });
});

describe("FORK-3: the evidence of a freeze on another chain", () => {
  const chain = new TestChain({
    chainId: 1n,
    stakeTable: `0x${"00".repeat(20)}`,
    salt: ZERO_HASH,
    epochLength: 10n,
    l1Number: () => 1n,
    signers: { committee: 2n, secretKeys: [new Uint8Array(32).fill(1)] },
  });
  chain.grow(1);
  const data = encodeFreeze({ lower: chain.newest()!, higher: chain.newest()!, proof: undefined });

  it("is found in a direct, padded or forwarded call", () => {
    const wallet = new Interface(["function execute(address to, bytes data, bytes signature)"]);
    for (const input of [data, `${data}ffff`, wallet.encodeFunctionData("execute", [ZeroAddress, data, "0x01"])]) {
      expect(findFreeze(input)).toEqual({ data, committees: [2n, 2n] });
    }
    for (const input of ["0x", data.slice(0, 200)]) expect(findFreeze(input)).toBeUndefined();
  });

  it("is copied without more of its proof than the contract can use", () => {
    const abi = contractInterface("L1LightClient");
    const args: readonly unknown[] = [...abi.decodeFunctionData("freeze", data)];
    const withProof = (length: number): string =>
      abi.encodeFunctionData("freeze", [...args.slice(0, 3), Array.from({ length }, () => ZERO_HASH)]);
    expect(findFreeze(withProof(PROOF_LENGTH_MAX + 1))?.data).toBe(withProof(PROOF_LENGTH_MAX));
  });

  it("is sent only if this client accepts it, after its committees are installed", async () => {
    const copy = async (name?: string) => {
      const of = (ids: readonly bigint[]) => Promise.resolve({ drafts: [{ data: `install ${ids.join()}` }] });
      const sources = {
        contracts: { lightClient: ZeroAddress },
        logger: silentLogger,
        freezes: [{ call: () => Promise.reject(new Error("down")) }, { call: () => Promise.resolve(findFreeze(data)) }],
        preflight: () => Promise.resolve(name === undefined ? { kind: "ok" } : { kind: "refused", name }),
      };
      const duty = createCopyFreeze({ of } as unknown as Installation);
      const drafts = await duty({ client: { frozen: false } } as State, sources as unknown as ClientSources);
      return drafts.map((draft) => draft.data);
    };
    expect(await copy()).toEqual([data]);
    expect(await copy("LightClientNotInstalled")).toEqual(["install 2,2"]);
    expect(await copy("LightClientMisnumbered")).toEqual([]);
  });
});

describe("the relayer's daily cost", () => {
  const slot = (signedAtMs: number): SlotRecord => ({
    kind: "slot",
    revision: 0,
    nonce: signedAtMs,
    status: "finalized",
    consumedAt: null,
    attempts: [
      { hash: ZERO_HASH, raw: "0x", fees: { maxFeePerGas: 0n, maxPriorityFeePerGas: 0n }, intentId: null, signedAtMs },
    ],
    mined: {
      hash: ZERO_HASH,
      blockNumber: 1,
      blockHash: ZERO_HASH,
      succeeded: true,
      gasUsed: 10n,
      feePerGas: 3n,
      l1Fee: 5n,
    },
  });
  const now = 2 * DAY * 1_000;

  it("sums the last day, including a rollup's data fees", () => {
    const slots = [slot(now - DAY * 1_000), slot(now - 7), slot(now - 3)];
    expect(dailyCost(slots, now)).toEqual({ wei: 70n, gas: 20n, transactions: 2 });
    expect(dailyCost([], now)).toEqual({ wei: 0n, gas: 0n, transactions: 0 });
  });

  it("extrapolates if the outbox covers only part of the day", () => {
    const hour = 3_600_000;
    const slots = Array.from({ length: HISTORY_MAX }, (_, index) => slot(now - hour + index));
    expect(dailyCost(slots, now).transactions).toBe(24 * HISTORY_MAX);
  });
});
