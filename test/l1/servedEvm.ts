import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import { z } from "zod";

import { messageOf } from "../../src/base/runtime/errors.ts";
import { connectTo } from "../../src/l1/account.ts";
import { readAddressBook, type AddressBook } from "../../src/l1/deployment/addressBook.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import type { Network } from "../contracts/support/network.ts";
import { GENESIS_HASH } from "../contracts/support/world.ts";
import { runCommand } from "../support/runCommand.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

const requestSchema = z.object({ id: z.number(), method: z.string(), params: z.array(z.unknown()).default([]) });
const errorSchema = z.object({ message: z.string(), data: z.unknown().optional() });
const logsSchema = z.array(z.looseObject({ blockNumber: z.string() }));
/** Hardhat's first account, which operates every validator. */
const OPERATOR_KEY = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";

/** The real contracts on Hardhat's EVM, behind a JSON-RPC endpoint in this process. */
export interface ServedEvm {
  readonly book: AddressBook;
  readonly client: L1Client;
  readonly url: string;
  /** The endpoint silently leaves out the events of older blocks. */
  oldestLog: number;
  /** A path in a temporary folder. */
  readonly at: (name: string) => string;
  /** Runs a command against these contracts, and returns its JSON. */
  readonly crema: (...args: readonly string[]) => Promise<Record<string, unknown>>;
  /** The options with which the operator's account sends a transaction. */
  readonly asOperator: readonly string[];
  readonly close: () => void;
}

/** `changes` replace addresses. Contracts that the fixture does not deploy get the token's. */
export async function serveEvm({ world, leases }: Network, changes: object = {}): Promise<ServedEvm> {
  async function answer(method: string, params: unknown[]): Promise<object> {
    try {
      const result: unknown = await world.ethers.provider.send(method, params);
      if (method !== "eth_getLogs") return { result };
      return { result: logsSchema.parse(result).filter(({ blockNumber }) => Number(blockNumber) >= served.oldestLog) };
    } catch (error) {
      return { error: { code: -32000, ...errorSchema.parse(error) } };
    }
  }
  const server = createServer((request, response) => {
    void text(request).then(async (body) => {
      const { id, method, params } = requestSchema.parse(JSON.parse(body));
      response.end(JSON.stringify({ jsonrpc: "2.0", id, ...(await answer(method, params)) }));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${String(z.object({ port: z.int() }).parse(server.address()).port)}`;

  const folder = temporaryFolder();
  const at = (name: string): string => join(folder.path, name);
  const { stakeTable, lightClient, slasher, token, domain } = world;
  const contracts = { stakeTable, lightClient, slasher, token, leases };
  const unused = { confirmationVerifier: token, outages: token, swaps: token };
  const addresses = Object.entries({ ...contracts, ...unused }).map(([name, { target }]) => [name, target] as const);
  const fixed = { chainId: Number(domain.chainId), deployedAtBlock: 1, genesisHash: GENESIS_HASH };
  writeFileSync(at("addresses.json"), JSON.stringify({ ...Object.fromEntries(addresses), ...fixed, ...changes }));
  writeFileSync(at("operator.key"), OPERATOR_KEY, { mode: 0o600 });
  const client = connectTo(url, domain.chainId);
  const served: ServedEvm = {
    book: readAddressBook(at("addresses.json")),
    client,
    url,
    oldestLog: 0,
    at,
    crema: async (...args) => {
      const { stdout } = await runCommand([...args, "--address-book", at("addresses.json"), "--l1-url", url, "--json"]);
      return z.record(z.string(), z.unknown()).parse(JSON.parse(stdout));
    },
    asOperator: ["--account-key-file", at("operator.key"), "--yes"],
    close: () => {
      client.close();
      server.closeAllConnections();
      server.close();
      folder.remove();
    },
  };
  return served;
}

/** The message with which a promise rejects. Hardhat's Chai plug-in breaks Vitest's `rejects`. */
export function failureOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(() => "it did not fail", messageOf);
}
