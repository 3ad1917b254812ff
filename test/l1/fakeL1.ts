import { createServer, type Server } from "node:http";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";

import { fromHex, toHex } from "../../src/base/codec/hex.ts";
import { keccak256, keccakHash, toHash, type Hash } from "../../src/base/crypto/hash.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { contractInterface, type ContractName } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { createL1Client, type L1Client, type L1ClientOptions } from "../../src/l1/rpc/l1Client.ts";
import { FakeRevert, viewOf, type FakeEvent } from "./fakeState.ts";

export const CHAIN_ID = 31_337;
/** Like geth, the fake keeps the state of only this many blocks. */
const STATES_KEPT = 128n;
const addressOf = (digit: string): `0x${string}` => `0x${digit.repeat(40)}`;
export const book: AddressBook = {
  chainId: CHAIN_ID,
  stakeTable: addressOf("1"),
  lightClient: addressOf("2"),
  leases: addressOf("3"),
  slasher: addressOf("4"),
  confirmationVerifier: addressOf("5"),
  outages: addressOf("6"),
  token: addressOf("7"),
  swaps: addressOf("8"),
  deployedAtBlock: 1,
  genesisHash: toHash(`0x${"99".repeat(32)}`),
};

interface Log {
  readonly address: string;
  readonly topics: readonly string[];
  readonly data: string;
}

export interface LogFilter {
  readonly fromBlock?: string;
  readonly toBlock?: string;
  readonly blockHash?: string;
  readonly address: readonly string[];
  readonly topics: readonly (readonly string[])[];
}

/** A response that overrides the correct one. */
export interface Reply {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly error?: { readonly code: number; readonly message: string; readonly data?: unknown };
  readonly result?: unknown;
}

export type Behaviour = (method: string, params: readonly unknown[], truth: () => unknown) => Reply | undefined;

/** An endpoint that tests can configure to imitate real providers. */
export interface FakeEndpoint {
  readonly url: string;
  behave: Behaviour;
  delayMs: number;
  /** The number of requests received, by method. */
  readonly asked: Map<string, number>;
}

/** A request over HTTP costs several times as much, which matters to tests that make thousands. */
export type Transport = "HTTP" | "in process";

/** Each event is in a transaction of its own. */
const at = (index: number): object => ({ transactionIndex: hex(index), logIndex: hex(index) });
const hex = (value: bigint | number): string => `0x${value.toString(16)}`;

/** A fake L1 that stores only contract events and no blocks, so years of history are cheap. */
export class FakeL1 {
  readonly #logs = new Map<bigint, Log[]>();
  #events: FakeEvent[] = [];
  readonly #transport: Transport;
  readonly #servers: Server[] = [];
  readonly #inProcess = new Map<string, FakeEndpoint>();
  /** The block numbers at which reorgs started. */
  readonly #forks: bigint[] = [];
  head = 0n;
  /** Blocks between the newest and the finalized one. */
  depth = 0n;

  constructor(transport: Transport = "HTTP") {
    this.#transport = transport;
  }

  /** The finalized block. */
  get final(): bigint {
    return this.head - this.depth;
  }

  mine(blocks: number | bigint = 1): void {
    this.head += BigInt(blocks);
  }

  /** Replaces the newest blocks and drops their events. */
  reorg(blocks: bigint): void {
    const first = this.head - blocks + 1n;
    this.#forks.push(first);
    for (const number of [...this.#logs.keys()]) if (number >= first) this.#logs.delete(number);
    this.#events = this.#events.filter(({ block }) => block < first);
  }

  /** An event in a new block. */
  emit(contract: ContractName, event: string, values: readonly unknown[], isNew = true): void {
    if (isNew) this.mine();
    const abi = contractInterface(contract);
    const { topics, data } = abi.encodeEventLog(abi.getEvent(event) ?? "", values);
    const address = { StakeTable: book.stakeTable, Leases: book.leases, L1LightClient: book.lightClient }[
      contract as "StakeTable"
    ];
    this.log({ address, topics: topics.map(String), data });
    this.#events.push({ block: this.head, name: event, values });
  }

  /** Adds any log to the newest block. */
  log(log: Log): void {
    this.#logs.set(this.head, [...(this.#logs.get(this.head) ?? []), log]);
  }

  /** Registers a validator with a key of its own, in three events. */
  register(id: number): void {
    const key = new Uint8Array(96).fill(id);
    this.emit("StakeTable", "ValidatorRegistered", [id, `0x${id.toString(16).padStart(40, "0")}`, 0]);
    this.emit("StakeTable", "KeyChanged", [id, keccakHash(key), key], false);
    this.emit("StakeTable", "Announced", [id, Uint8Array.of(id)], false);
  }

  /** Makes the next committee, of validators that are registered. */
  rotate(committee: number, ...ids: readonly number[]): void {
    const digits = (value: number, bytes: number): string => value.toString(16).padStart(2 * bytes, "0");
    const member = (id: number): string =>
      digits(id, 4) + digits(100, 2) + keccakHash(new Uint8Array(96).fill(id)).slice(2);
    this.emit("StakeTable", "CommitteeCreated", [committee, 7n, 1_000n, `0x${ids.map(member).join("")}`]);
  }

  hashAt(number: bigint): Hash {
    return keccakHash(
      new TextEncoder().encode(`${String(number)} ${String(this.#forks.filter((at) => at <= number).length)}`),
    );
  }

  block(number: bigint): unknown {
    if (number < 0n || number > this.head) return null;
    const bloom = new Uint8Array(256);
    for (const { address, topics } of this.#logs.get(number) ?? [])
      for (const value of [address, ...topics]) add(bloom, value);
    const [hash, parentHash] = [this.hashAt(number), this.hashAt(number - 1n)];
    return {
      number: hex(number),
      hash,
      parentHash,
      timestamp: hex(number * 12n),
      mixHash: hash,
      logsBloom: toHex(bloom),
    };
  }

  answer(method: string, params: readonly unknown[]): unknown {
    const [first, second] = params;
    switch (method) {
      case "eth_chainId":
        return hex(CHAIN_ID);
      case "eth_blockNumber":
        return hex(this.head);
      case "eth_getBlockByNumber":
        if (first === "latest") return this.block(this.head);
        return this.block(first === "finalized" || first === "safe" ? this.final : BigInt(String(first)));
      case "eth_getBlockByHash":
        return this.#blockOf(String(first));
      case "eth_getLogs":
        return this.logs(first as LogFilter);
      case "eth_call":
        return this.#call(first as { to: string; data: string }, String(second));
      default:
        return null;
    }
  }

  logs({ fromBlock = "0x0", toBlock = "0x0", blockHash, address, topics }: LogFilter): object[] {
    const found = [...this.#logs].filter(([number]) =>
      blockHash === undefined
        ? number >= BigInt(fromBlock) && number <= BigInt(toBlock)
        : this.hashAt(number) === blockHash,
    );
    return found.flatMap(([number, logs]) =>
      logs.flatMap((log, index) => {
        if (!address.includes(log.address) || topics[0]?.includes(log.topics[0] ?? "") !== true) return [];
        const blockHash = this.hashAt(number);
        return [{ ...log, blockNumber: hex(number), blockHash, transactionHash: blockHash, ...at(index) }];
      }),
    );
  }

  /** Replaces the global `fetch` if the transport is "in process". */
  readonly fetch = async (url: string | URL, { body: request }: { readonly body: string }): Promise<Response> => {
    const endpoint = expectPresent(this.#inProcess.get(new URL(url).href), "an endpoint in this process");
    const { body, ...head } = this.#respond(endpoint, request);
    await (endpoint.delayMs === 0 ? setImmediate() : sleep(endpoint.delayMs));
    return new Response(body, head);
  };

  async endpoint(behave: Behaviour = () => undefined): Promise<FakeEndpoint> {
    const endpoint = { url: "", behave, delayMs: 0, asked: new Map<string, number>() };
    if (this.#transport === "in process") {
      endpoint.url = `http://endpoint-${String(this.#inProcess.size)}.invalid/`;
      this.#inProcess.set(endpoint.url, endpoint);
      return endpoint;
    }
    const server = createServer((request, response) => {
      const chunks: Buffer[] = [];
      request.on("data", (chunk: Buffer) => chunks.push(chunk));
      request.on("end", () => {
        const { status, headers, body } = this.#respond(endpoint, Buffer.concat(chunks).toString());
        setTimeout(() => response.writeHead(status, headers).end(body), endpoint.delayMs);
      });
    });
    this.#servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = server.address();
    if (address === null || typeof address === "string") throw new Error("no port");
    return Object.assign(endpoint, { url: `http://127.0.0.1:${String(address.port)}` });
  }

  close(): void {
    for (const server of this.#servers) {
      server.closeAllConnections();
      server.close();
    }
  }

  #respond(endpoint: FakeEndpoint, request: string): Required<Pick<Reply, "status" | "headers" | "body">> {
    const { id, method, params } = JSON.parse(request) as {
      readonly id: number;
      readonly method: string;
      readonly params: readonly unknown[];
    };
    endpoint.asked.set(method, (endpoint.asked.get(method) ?? 0) + 1);
    const truth = (): unknown => this.answer(method, params);
    let reply: Reply;
    try {
      reply = endpoint.behave(method, params, truth) ?? { result: truth() };
    } catch (error) {
      if (!(error instanceof FakeRevert)) throw error;
      reply = { error: { code: 3, message: error.message } };
    }
    const { status = 200, headers = {}, body, ...answer } = reply;
    return { status, headers, body: body ?? JSON.stringify({ jsonrpc: "2.0", id, ...answer }) };
  }

  #blockOf(hash: string): unknown {
    // Only recent blocks and blocks with events are ever requested by hash.
    const numbers = [...Array.from({ length: 600 }, (_, back) => this.head - BigInt(back)), ...this.#logs.keys()];
    const number = numbers.find((candidate) => this.hashAt(candidate) === hash);
    return number === undefined ? null : this.block(number);
  }

  #call({ to, data }: { readonly to: string; readonly data: string }, at: string): unknown {
    const number = at === "latest" ? this.head : BigInt(at);
    if (number + STATES_KEPT <= this.head) throw new Error(`the state of ${at} is pruned`);
    const abi = contractInterface(
      to === book.stakeTable ? "StakeTable" : to === book.lightClient ? "L1LightClient" : "Leases",
    );
    const { name, args } = abi.parseTransaction({ data })!;
    const events = this.#events.filter(({ block }) => block <= number);
    return abi.encodeFunctionResult(name, viewOf(events, name, args));
  }
}

/** Sets three bits for each value, as L1 does. */
function add(bloom: Uint8Array, value: string): void {
  const hash = keccak256(fromHex(value));
  for (const at of [0, 2, 4]) {
    const bit = (((hash[at] ?? 0) << 8) | (hash[at + 1] ?? 0)) & 2_047;
    const index = 255 - (bit >> 3);
    bloom[index] = (bloom[index] ?? 0) | (1 << (bit & 7));
  }
}

/** Rejects log requests that span more than `blocks` blocks. */
export function rangeLimit(blocks: number, refusal: Reply): Behaviour {
  return (method, [filter]) => {
    if (method !== "eth_getLogs") return undefined;
    const { fromBlock, toBlock } = filter as { readonly fromBlock: string; readonly toBlock: string };
    return Number(toBlock) - Number(fromBlock) >= blocks ? refusal : undefined;
  };
}

export function connectTo(
  endpoints: readonly { readonly url: string }[],
  over: Partial<L1ClientOptions> = {},
): L1Client {
  return createL1Client({
    urls: endpoints.map(({ url }) => url),
    chainId: BigInt(CHAIN_ID),
    finality: { kind: "tag" },
    timeoutMs: 30_000,
    clock: systemClock,
    ...over,
  });
}

/** How an endpoint answers for blocks that it has dropped. */
export type Dropping = "an error" | "empty lists" | "null blocks and empty lists";

/** Has only the blocks from `first` on. */
export function historyFrom(first: bigint, how: Dropping): Behaviour {
  const error = { code: 4444, message: "pruned history unavailable" };
  return (method, [subject], truth) => {
    if (method === "eth_getBlockByNumber" && /^0x/.test(String(subject)) && BigInt(String(subject)) < first) {
      return how === "an error" ? { error } : how === "empty lists" ? undefined : { result: null };
    }
    if (method !== "eth_getLogs" || BigInt((subject as LogFilter).fromBlock ?? first) >= first) return undefined;
    if (how === "an error") return { error };
    return { result: (truth() as { blockNumber: string }[]).filter(({ blockNumber }) => BigInt(blockNumber) >= first) };
  };
}
