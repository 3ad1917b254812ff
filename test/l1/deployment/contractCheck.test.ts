import { createServer } from "node:http";

import { expect, it } from "vitest";

import { ConfigError } from "../../../src/base/config/configTable.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import type { AddressBook } from "../../../src/l1/deployment/addressBook.ts";
import { checkContracts } from "../../../src/l1/deployment/contractCheck.ts";
import { createL1Client } from "../../../src/l1/rpc/l1Client.ts";
import { config } from "../../support/chain.ts";

const DEPLOYED_AT = 100;
const book: AddressBook = {
  chainId: config.l1ChainId,
  stakeTable: "0x1111111111111111111111111111111111111111",
  lightClient: "0x2222222222222222222222222222222222222222",
  slasher: "0x3333333333333333333333333333333333333333",
  confirmationVerifier: "0x4444444444444444444444444444444444444444",
  token: "0x5555555555555555555555555555555555555555",
  outages: "0x6666666666666666666666666666666666666666",
  leases: "0x7777777777777777777777777777777777777777",
  swaps: "0x8888888888888888888888888888888888888888",
  deployedAtBlock: DEPLOYED_AT,
  genesisHash: keccakHash(new Uint8Array()),
};

/** Checks against an L1 that has this many blocks and no contracts. */
async function checkAt(height: number, syncing: object | false = false): Promise<void> {
  const quantity = (value: number): string => `0x${value.toString(16)}`;
  const hash = `0x${"ab".repeat(32)}`;
  const results: Readonly<Record<string, unknown>> = {
    eth_chainId: quantity(config.l1ChainId),
    eth_call: "0x",
    eth_syncing: syncing,
    eth_getBlockByNumber: { number: quantity(height), hash, parentHash: hash, timestamp: "0x1", mixHash: hash },
  };
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      const { id, method } = JSON.parse(Buffer.concat(chunks).toString()) as { id: number; method: string };
      response.end(JSON.stringify({ jsonrpc: "2.0", id, result: results[method] }));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = address === null || typeof address === "string" ? 0 : address.port;
  const client = createL1Client({
    urls: [`http://127.0.0.1:${String(port)}`],
    chainId: BigInt(config.l1ChainId),
    finality: { kind: "tag" },
    timeoutMs: 5_000,
    clock: systemClock,
    logger: silentLogger,
  });
  try {
    await checkContracts(client, book, config, silentLogger);
  } finally {
    client.close();
    server.closeAllConnections();
    server.close();
  }
}

it("the node starts even if its L1 node has not synced up to the contracts yet", async () => {
  await checkAt(0);
  await checkAt(DEPLOYED_AT - 1);
  await checkAt(DEPLOYED_AT + 1, { currentBlock: "0x65", highestBlock: "0x1000" });
  await expect(checkAt(DEPLOYED_AT)).rejects.toBeInstanceOf(ConfigError);
});
