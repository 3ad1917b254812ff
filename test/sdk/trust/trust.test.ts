import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { keccakHash } from "../../../src/base/crypto/hash.ts";
import * as Certificate from "../../../src/protocol/Certificate.ts";
import * as Header from "../../../src/protocol/Header.ts";
import type { FinalizedHeader } from "../../../src/protocol/lightclient/finalizedHeader.ts";
import { CommitteeId, Epoch, Height, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { isUnverified } from "../../../src/sdk/errors.ts";
import {
  pinnedCommittees,
  type CommitteeSource,
  type TrustFault,
  type VerificationFault,
} from "../../../src/sdk/index.ts";
import { NamespaceId } from "../../../src/sdk/index.ts";
import { createTrust, HEADER_DRIFT_SECONDS, type TrustOptions } from "../../../src/sdk/trust/trust.ts";
import { bls, Chain, certify, domain, EPOCH_LENGTH, finalize, GENESIS_MS, makeCommittee } from "../../support/chain.ts";
import { clock, startCluster, tampering, TRUST_SECONDS, type Cluster } from "../cluster.ts";

const first = makeCommittee(1);
const second = makeCommittee(2);
const NAMESPACE = NamespaceId(4242n);

/** Endpoints that have these handovers. */
function endpointsWith(...handovers: readonly FinalizedHeader[]): TrustOptions["ask"] {
  return {
    committee: () => Promise.reject(new Error("pinned committees must not be fetched")),
    handovers: (after, check) =>
      check(
        handovers.filter(({ header }) => header.epoch > after),
        "endpoint",
      ),
  };
}

function trustOf(committees: CommitteeSource, nowMs = GENESIS_MS + 60_000, ask = endpointsWith()) {
  return createTrust({ domain, epochLength: BigInt(EPOCH_LENGTH), committees, ask, bls, nowMs: () => nowMs });
}
const source = pinnedCommittees([first.committee], TRUST_SECONDS);

async function faultOf(
  given: FinalizedHeader,
  trust = trustOf(source),
): Promise<VerificationFault | TrustFault | undefined> {
  try {
    await trust.finalized(given, "endpoint");
    return undefined;
  } catch (error) {
    if (isUnverified(error)) return error.fault;
    throw error;
  }
}

function block(change: Partial<Header.Header> = {}): Header.Header {
  const chain = new Chain([first, second]);
  return { ...chain.append().header, ...change };
}

function signed(header: Header.Header, vote: Vote.Vote, signers?: readonly number[]): FinalizedHeader {
  const certificate = certify(vote, first, signers);
  if (!Certificate.isFinalization(certificate)) throw new Error("a finalization is needed");
  return { header, certificate };
}

describe("SDK-3: a finalized header is valid if and only if a trusted committee's quorum signed it", () => {
  it("LC-2: accepts three of four, and all four", async () => {
    const header = block();
    const vote = Vote.finalize(header.epoch, header.viewNumber, Header.hash(header));
    expect(await faultOf(signed(header, vote))).toBeUndefined();
    expect(await faultOf(signed(header, vote, [0, 1, 2, 3]))).toBeUndefined();
  });

  it("LC-2: rejects two of four", async () => {
    const header = block();
    const vote = Vote.finalize(header.epoch, header.viewNumber, Header.hash(header));
    expect(await faultOf(signed(header, vote, [1, 2]))).toEqual({ code: "below-quorum", weight: 200n, quorum: 267n });
  });

  it("rejects a bitmap that claims a signer who did not sign, and one of the wrong length", async () => {
    const { header, certificate } = finalize(block(), first);
    expect(await faultOf({ header, certificate: { ...certificate, absent: Uint8Array.of(0) } })).toEqual({
      code: "bad-signature",
    });
    const long = { ...certificate, absent: Uint8Array.of(8, 0) };
    expect(await faultOf({ header, certificate: long })).toMatchObject({ code: "malformed-bitmap", bytes: 2 });
    const beyond = { ...certificate, absent: Uint8Array.of(0x18) };
    expect(await faultOf({ header, certificate: beyond })).toMatchObject({ code: "malformed-bitmap" });
  });

  it("LC-1: rejects a block, epoch or view that differs from the header's", async () => {
    const header = block();
    const hash = Header.hash(header);
    const cases = [
      [Vote.finalize(header.epoch, header.viewNumber, keccakHash(Uint8Array.of(1))), "wrong-block"],
      [Vote.finalize(Epoch(2n), header.viewNumber, hash), "wrong-epoch"],
      [Vote.finalize(header.epoch, View(header.viewNumber + 1n), hash), "wrong-view"],
    ] as const;
    for (const [vote, code] of cases) expect(await faultOf(signed(header, vote))).toMatchObject({ code });
  });

  it("accepts a handover finalized in a later view, but not in an earlier one", async () => {
    const chain = new Chain([first, second]);
    for (let i = 0; i < EPOCH_LENGTH; i++) chain.append();
    const { header } = chain.tip;
    expect(Header.isHandover(header)).toBe(true);
    expect(await faultOf(finalize(header, first, View(header.viewNumber + 5n)))).toBeUndefined();
    expect(await faultOf(finalize(header, first, View(header.viewNumber - 1n)))).toMatchObject({ code: "wrong-view" });
  });

  it("LC-1: rejects a handover that is not at the end of an epoch", async () => {
    const early = block({ nextCommittee: CommitteeId(2n) });
    expect(await faultOf(finalize(early, first))).toMatchObject({ code: "handover-mismatch" });
    const missing = block({ height: Height(10n) });
    expect(await faultOf(finalize(missing, first))).toMatchObject({ code: "handover-mismatch" });
  });

  it("SDK-2: rejects a committee that the source does not know, and one that impersonates another", async () => {
    const strange = block({ committee: CommitteeId(9n) });
    expect(await faultOf(finalize(strange, first))).toEqual({ code: "unknown-committee", committee: 9n });
    const claimed = block();
    expect(await faultOf(finalize(claimed, second))).toEqual({ code: "bad-signature" });
  });

  it("rejects a committee from the second its trust expires", async () => {
    const given = finalize(block(), first);
    const endsAt = Number(first.committee.createdAt + TRUST_SECONDS) * 1000;
    expect(await faultOf(given, trustOf(source, endsAt - 1))).toBeUndefined();
    expect(await faultOf(given, trustOf(source, endsAt))).toMatchObject({ code: "committee-not-trusted" });
  });

  it("accepts a header ahead of the local clock by the maximum drift, but not a second more", async () => {
    const header = block();
    const drift = Number(HEADER_DRIFT_SECONDS) * 1000;
    const now = Number(header.timestamp) - drift;
    expect(await faultOf(finalize(header, first), trustOf(source, now))).toBeUndefined();
    const tooEarly = trustOf(source, now - 1000);
    expect(await faultOf(finalize(header, first), tooEarly)).toMatchObject({ code: "header-from-future" });
  });
});

it("SDK-3: does not accept a certificate just because its header was verified with a different one", async () => {
  const trust = trustOf(source);
  const good = finalize(block(), first);
  expect(await faultOf(good, trust)).toBeUndefined();
  const { certificate } = good;
  const garbage = { ...certificate, signature: new Uint8Array(96).fill(7) };
  expect(await faultOf({ header: { ...good.header }, certificate: garbage }, trust)).toEqual({ code: "bad-signature" });
  const nobody = { ...certificate, absent: Uint8Array.of(0x0f) };
  expect(await faultOf({ ...good, certificate: nobody }, trust)).toMatchObject({ code: "below-quorum" });
});

describe("SDK-10: a committee proves nothing past its own handover", () => {
  const both = pinnedCommittees([first.committee, second.committee], TRUST_SECONDS);
  const length = BigInt(EPOCH_LENGTH);

  /** Ten blocks from the first committee, then a handover and more blocks from the second. */
  function chainOf(blocks: number): Chain {
    const chain = new Chain([first, second]);
    for (let height = 1; height <= blocks; height++) chain.append();
    return chain;
  }
  function handoverOf(chain: Chain, epoch: bigint): FinalizedHeader {
    const found = chain.finalizations.get(epoch * length);
    if (found === undefined) throw new Error(`epoch ${String(epoch)} has no handover`);
    return found;
  }
  const trustWith = (...handovers: readonly FinalizedHeader[]) =>
    trustOf(both, GENESIS_MS + 60_000, endpointsWith(...handovers));

  it("whether it claims the next epoch or stretches its own", async () => {
    const chain = chainOf(EPOCH_LENGTH + 1);
    const { header } = chain.tip;
    const trust = trustWith(handoverOf(chain, 1n));
    const claimed = finalize({ ...header, committee: CommitteeId(1n) }, first);
    expect(await faultOf(claimed, trust)).toEqual({ code: "wrong-committee", given: 1n, expected: 2n });
    const stretched = finalize({ ...header, committee: CommitteeId(1n), epoch: Epoch(1n) }, first);
    expect(await faultOf(stretched, trust)).toEqual({ code: "wrong-epoch", given: 1n, expected: 2n });
    expect(await faultOf(finalize(header, second), trust)).toBeUndefined();
  });

  it("even if endpoints hide or forge the handover", async () => {
    const chain = chainOf(EPOCH_LENGTH + 1);
    const claimed = finalize({ ...chain.tip.header, committee: CommitteeId(1n) }, first);
    expect(await faultOf(claimed, trustWith())).toEqual({ code: "no-handover", epoch: 1n });
    const { header } = handoverOf(chain, 1n);
    const madeUp = { ...handoverOf(chain, 1n), header: { ...header, nextCommittee: CommitteeId(1n) } };
    expect(await faultOf(claimed, trustWith(madeUp))).toMatchObject({ code: "wrong-block" });
  });

  it("across a series of handovers from the epoch known to L1", async () => {
    const chain = chainOf(3 * EPOCH_LENGTH + 1);
    const handovers = [1n, 2n, 3n].map((epoch) => handoverOf(chain, epoch));
    const newest = finalize(chain.tip.header, second);
    expect(await faultOf(newest, trustWith(...handovers))).toBeUndefined();
    expect(await faultOf(newest, trustWith(...handovers.slice(0, 2)))).toEqual({ code: "no-handover", epoch: 3n });
    const active = { epoch: Epoch(3n), committee: CommitteeId(2n), epochShift: 1n };
    const late = pinnedCommittees([first.committee, second.committee], TRUST_SECONDS, active);
    const lateTrust = trustOf(late, GENESIS_MS + 60_000, endpointsWith(...handovers.slice(2)));
    expect(await faultOf(newest, lateTrust)).toBeUndefined();
    expect(await faultOf(finalize(chain.at(1).header, first), lateTrust)).toEqual({ code: "epoch-too-old", epoch: 1n });
  });

  it("and the client does not wait for the handover of an epoch that a resume cut short", async () => {
    const chain = chainOf(EPOCH_LENGTH + 1);
    let active = await both.activeCommittee();
    const source = { ...both, activeCommittee: () => Promise.resolve(active) };
    const trust = trustOf(source, GENESIS_MS + 60_000, endpointsWith());
    expect(await faultOf(finalize(chain.at(1).header, first), trust)).toBeUndefined();
    // The network resumed in epoch 3, and L1 has already reached epoch 5.
    active = { epoch: Epoch(5n), committee: CommitteeId(2n), epochShift: 3n };
    const resumed = finalize({ ...chain.tip.header, epoch: Epoch(4n) }, second);
    // The client then proves the block with the latest finalization.
    expect(await faultOf(resumed, trust)).toEqual({ code: "epoch-too-old", epoch: 4n });
  });
});

describe("lying and honest endpoints together", () => {
  let cluster: Cluster;
  beforeEach(async () => {
    cluster = await startCluster(2);
  });
  afterEach(() => cluster.close());

  it("accepts an honest response after a lie, and reports the lie when there is no honest one", async () => {
    const honest = await cluster.client();
    const { hash } = await honest.enqueue(NAMESPACE, Uint8Array.of(1));
    await cluster.node.finalize();
    const [liar = ""] = cluster.endpoints;
    const lie = (json: unknown) => ({ ...(typeof json === "object" ? json : {}), envelope: "0x00ff" });
    const lying = tampering(/confirmation$/, lie);
    const client = await cluster.client({
      fetch: (url, init) => (url.startsWith(liar) ? lying(url, init) : globalThis.fetch(url, init)),
    });
    expect(await client.confirmation(NAMESPACE, hash)).toMatchObject({ header: { height: 1n } });
    const surrounded = await cluster.client({ fetch: lying });
    await expect(surrounded.confirmation(NAMESPACE, hash)).rejects.toMatchObject({
      name: "VerificationError",
      fault: { code: "wrong-transaction" },
    });
  });

  it("proves an old block with the newest finalization when its own committee is no longer trusted", async () => {
    const client = await cluster.client();
    const { hash } = await client.enqueue(NAMESPACE, Uint8Array.of(1));
    for (let i = 0; i < 12; i++) await cluster.node.finalize();
    const { chain } = cluster.node;
    const committees: CommitteeSource = {
      committee: (id) => {
        const committee = chain.committees.find((each) => each.committee.id === id)?.committee;
        return Promise.resolve(committee && { committee, trustedUntil: id === 1n ? 0n : BigInt(clock.wallMs()) });
      },
      activeCommittee: () => Promise.resolve({ epoch: Epoch(2n), committee: CommitteeId(2n), epochShift: 1n }),
    };
    const late = await cluster.client({ committees });
    expect(await late.confirmation(NAMESPACE, hash)).toMatchObject({
      header: { height: 1n, committee: 1n },
      finalized: { header: { height: 12n, committee: 2n } },
    });
    const following = late.follow(NAMESPACE, { from: Height(1n) });
    expect((await following.next()).value).toMatchObject({ header: { height: 1n }, transactions: [{ hash }] });
    await following.return();
    const watching = late.watch({ from: Height(1n) });
    expect((await watching.next()).value).toMatchObject({ header: { height: 1n } });
    await watching.return();
  });

  it("SDK-1: does not read a response beyond the limit", async () => {
    await cluster.node.finalize();
    const small = await cluster.client({ limits: { answerBytesMax: 100 } });
    await expect(small.status()).rejects.toMatchObject({ name: "EndpointsError" });
    const { length } = await (await fetch(`${cluster.endpoints[0] ?? ""}/v1/status`)).text();
    const exact = await cluster.client({ limits: { answerBytesMax: length } });
    expect(await exact.status()).toMatchObject({ height: 1n });
    const below = await cluster.client({ limits: { answerBytesMax: length - 1 } });
    await expect(below.status()).rejects.toMatchObject({ name: "EndpointsError" });
  });

  it("gives up on an endpoint that does not respond in time", async () => {
    const never = await cluster.client({
      fetch: (_url, { signal }) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener("abort", () => {
            reject(new Error("aborted"));
          });
        }),
      limits: { requestTimeoutMs: 20 },
    });
    await expect(never.status()).rejects.toMatchObject({ name: "EndpointsError", failures: [{}, {}] });
  });
});
