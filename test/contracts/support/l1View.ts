import { concat, encodeRlp, getBytes, hexlify, keccak256, toBeArray, toBeHex, toQuantity, zeroPadValue } from "ethers";

import { word } from "./header.ts";

/** Builds arbitrary Ethereum state for tests, with proofs in the format of `eth_getProof`. */

/** The trie depth of an account on mainnet, and of a slot in a contract with tens of thousands of slots. */
const ACCOUNT_DEPTH = 8;
const STORAGE_DEPTH = 4;

export interface Trie {
  readonly root: string;
  /** Returns the nodes on the path to a key. For an absent key, the path ends early. */
  prove(key: string): string[];
}

/** Builds a trie with hashed keys. Branches that lead to none of the given keys hold placeholder hashes. */
function trieOf(values: ReadonlyMap<string, string>, depthMin: number): Trie {
  const nodes = new Map<string, string>();
  const entries = [...values].map(([key, value]) => ({ path: nibblesOf(key), value }));

  function store(node: (string | Uint8Array)[]): string {
    const encoded = encodeRlp(node);
    const hash = keccak256(encoded);
    nodes.set(hash, encoded);
    return hash;
  }
  function build(below: typeof entries, depth: number): string {
    const [only] = below;
    if (only !== undefined && below.length === 1 && depth >= depthMin) {
      return store([leafPath(only.path.slice(depth)), only.value]);
    }
    const children = Array.from({ length: 16 }, (_, digit) => {
      const inside = below.filter(({ path }) => path[depth] === digit);
      return inside.length === 0 ? word(`other ${String(depth)} ${String(digit)}`) : build(inside, depth + 1);
    });
    return store([...children, "0x"]);
  }

  const root = build(entries, 0);
  return {
    root,
    prove: (key) => {
      const proof: string[] = [];
      const path = nibblesOf(key);
      for (let hash: string | undefined = root; hash !== undefined;) {
        const node = nodes.get(hash);
        if (node === undefined) break;
        // A branch node is a length prefix followed by 16 hashes of 33 bytes each.
        const at = getBytes(node);
        const isBranch = at.length === 532;
        const start = 3 + 33 * (path[proof.length] ?? 0) + 1;
        proof.push(node);
        hash = isBranch ? hexlify(at.slice(start, start + 32)) : undefined;
      }
      return proof;
    },
  };
}

function nibblesOf(key: string): number[] {
  return Array.from({ length: key.length - 2 }, (_, at) => parseInt(key.charAt(at + 2), 16));
}

/** The hex-prefix encoding of a leaf's part of the key. */
function leafPath(path: readonly number[]): string {
  const digits = path.map((digit) => digit.toString(16)).join("");
  return path.length % 2 === 0 ? `0x20${digits}` : `0x3${digits}`;
}

/** Storage of some contracts: values by slot, by address. */
export type L1Storage = ReadonlyMap<string, ReadonlyMap<bigint, bigint>>;

/** An L1 block and the proofs against it. */
export interface L1View {
  readonly header: string;
  readonly hash: string;
  account(address: string): string[];
  slot(address: string, slot: bigint): string[];
  /** Responds to `eth_getBlockByHash` and `eth_getProof` for this block, as an L1 node would. */
  answer(method: string, params: readonly unknown[]): unknown;
}

/** With `writtenIn`, leaves also name the block of their last write, as EIP-8188 proposes. */
export function viewOf(storage: L1Storage, number: bigint, timestamp: bigint, writtenIn?: bigint): L1View {
  const suffix = writtenIn === undefined ? [] : [toBeArray(writtenIn)];
  const leafOf = (value: bigint): string =>
    encodeRlp(suffix.length === 0 ? toBeArray(value) : [toBeArray(value), ...suffix]);
  const tries = new Map<string, Trie>();
  const accounts = new Map<string, string>();
  for (const [address, slots] of storage) {
    const values = [...slots].filter(([, value]) => value !== 0n);
    const trie = trieOf(new Map(values.map(([slot, value]) => [slotKey(slot), leafOf(value)])), STORAGE_DEPTH);
    tries.set(address.toLowerCase(), trie);
    accounts.set(keccak256(address), encodeRlp(["0x01", "0x", trie.root, word("code"), ...suffix]));
  }
  const state = trieOf(accounts, ACCOUNT_DEPTH);
  const fields = headerOf(state.root, number, timestamp);
  const header = encodeRlp(
    Object.values(fields).map((field) => (typeof field === "bigint" ? toBeArray(field) : field)),
  );
  const account = (address: string): string[] => state.prove(keccak256(address));
  const slot = (address: string, index: bigint): string[] =>
    tries.get(address.toLowerCase())?.prove(slotKey(index)) ?? [];
  return {
    header,
    hash: keccak256(header),
    account,
    slot,
    answer: (method, [address, slots]) => {
      if (method !== "eth_getProof") {
        const shown = ([name, field]: [string, string | bigint]) =>
          [name, typeof field === "bigint" ? toQuantity(field) : field] as const;
        return Object.fromEntries(Object.entries(fields).map(shown));
      }
      const values = new Map([...storage].map(([owner, held]) => [owner.toLowerCase(), held]));
      const storageProof = (slots as string[]).map((key) => {
        const value = values.get(String(address).toLowerCase())?.get(BigInt(key)) ?? 0n;
        return { key, value: toQuantity(value), proof: slot(String(address), BigInt(key)) };
      });
      return { accountProof: account(String(address)), storageProof };
    },
  };
}

function slotKey(slot: bigint): string {
  return keccak256(toBeHex(slot, 32));
}

/** Ethereum's header fields as of Prague, in order. */
function headerOf(stateRoot: string, number: bigint, timestamp: bigint): Record<string, string | bigint> {
  const hash = (name: string): string => word(`l1 ${name}`);
  return {
    parentHash: hash("parent"),
    sha3Uncles: hash("uncles"),
    miner: zeroPadValue("0x11", 20),
    stateRoot,
    transactionsRoot: hash("transactions"),
    receiptsRoot: hash("receipts"),
    logsBloom: concat(Array.from({ length: 8 }, () => hash("bloom"))),
    difficulty: 0n,
    number,
    gasLimit: 36_000_000n,
    gasUsed: 12_345_678n,
    timestamp,
    extraData: "0x",
    mixHash: hash("randao"),
    nonce: "0x0000000000000000",
    baseFeePerGas: 7n,
    withdrawalsRoot: hash("withdrawals"),
    blobGasUsed: 131_072n,
    excessBlobGas: 0n,
    parentBeaconBlockRoot: hash("beacon root"),
    requestsHash: hash("requests"),
  };
}
