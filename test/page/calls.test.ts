import { ZeroAddress, ZeroHash } from "ethers";
import { expect, it } from "vitest";

import { calls } from "../../page/chain/calls.ts";
import { leasesAbi } from "../../page/chain/contracts.ts";
import { explorer } from "../../page/chain/explorer.ts";
import type { Session } from "../../page/chain/session.ts";

const [OWNER, TABLE, OTHER] = ["0x01", "0x02", "0x03"];

/** A page session backed by an L1 stub with these responses. */
function session(provider: object): Session {
  return { network: { stakeTable: TABLE }, contracts: {}, ethereum: { provider } } as unknown as Session;
}

const sent = { hash: "0xa", from: OWNER, nonce: 7, to: TABLE, data: "0x1234" };

it.each([
  ["a copy that pays a higher fee", { ...sent, hash: "0xb" }, true],
  ["something else", { ...sent, hash: "0xb", to: OWNER, data: "0x" }, undefined],
])("a wallet can replace a transaction with %s", async (_title, other, expected) => {
  const provider = {
    getBlockNumber: () => Promise.resolve(5),
    getTransactionReceipt: (hash: string) => Promise.resolve(hash === "0xb" ? { status: 1 } : null),
    getTransaction: () => Promise.resolve(sent),
    getTransactionCount: () => Promise.resolve(8),
    getBlock: () => Promise.resolve({ prefetchedTransactions: [{ ...sent, from: OTHER }, other] }),
  };
  const mined = calls(session(provider)).mined(sent.hash);
  if (expected === undefined) await expect(mined).rejects.toThrow("replaced this transaction");
  else expect(await mined).toBe(expected);
});

it("a ticket cannot be transferred to one of the network's contracts, or without a checksum", async () => {
  const address = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC";
  const network = { stakeTable: address.toLowerCase() };
  const { transfer } = calls({ ...session({ call: () => Promise.resolve("0x") }), network } as unknown as Session);
  await expect(transfer(OWNER, 1n, address)).rejects.toThrow("A ticket sent there would be lost");
  await expect(transfer(OWNER, 1n, `0x${"ab".repeat(20)}`)).rejects.toThrow("valid checksum");
});

it("reads leases from an endpoint that limits the range of a request", async () => {
  const lease = leasesAbi.encodeEventLog("Leased", [1, 7, ZeroAddress, ZeroHash, 500, 1, 2]);
  const provider = {
    getBlockNumber: () => Promise.resolve(20_000),
    getLogs: ({ fromBlock, toBlock }: { fromBlock: bigint; toBlock: bigint }) =>
      toBlock - fromBlock >= 2_000
        ? Promise.reject(Object.assign(new Error("refused"), { error: { message: "block range is too wide" } }))
        : Promise.resolve(fromBlock <= 12_345 && 12_345 <= toBlock ? [lease] : []),
  };
  const parts = { network: { deployedAtBlock: 0 }, verifier: { clock: { wallMs: () => 0 } } };
  const { leases } = explorer({ ...session(provider), ...parts } as unknown as Session);
  expect(await leases(7n)).toMatchObject([{ bytesPerSecond: 500 }]);
});
