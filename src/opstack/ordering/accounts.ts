import * as z from "zod";

import { hexText, quantity } from "../../base/codec/schemas.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import { callFor, RpcResultError, type RpcClient } from "../../base/http/rpcClient.ts";
import { costOf, type Account, type Accounts, type Candidate } from "./order.ts";
import { SENDERS_MAX } from "./rationing.ts";
import { authorizationsIn, type Signed } from "./userTransaction.ts";

/** The precompiled contract that recovers a signer's address. */
const ECRECOVER = "0x0000000000000000000000000000000000000001";
const PARITY_OFFSET = 27n;
const WORD_BYTES = 32;
const WORD_DIGITS = 2 * WORD_BYTES;
const ADDRESS_DIGITS = 40;

/**
 * Returns the balance and the code size of each address in the call data. op-reth has no `eth_getBalance` on its Engine port, and
 * one call for a thousand senders is much cheaper anyway.
 *
 *     i = 0; while (i != calldatasize) { a = calldataload(i); mstore(2i, balance(a)); mstore(2i + 32, extcodesize(a)); i += 32 }
 *     return(0, 2i)
 */
export const BALANCES_CODE = "0x60005b803614601f5780358031828001523b818001602001526020016002565b80016000f3";
/** The code exists at this address only during the call. */
const BALANCES_ADDRESS = "0x00000000000000000000000000000000c4e3a001";
/** This takes less than three million gas, which is far below the clients' limit for a call. */
const BALANCES_PER_CALL = 1_000;
const PROOFS_PER_BATCH = 250;

const proofsSchema = z.array(z.object({ nonce: quantity }));

const word = (value: bigint): string => value.toString(16).padStart(WORD_DIGITS, "0");

/**
 * Recovers each signer. Undefined if the signature is invalid. The execution client does this ten times faster than JavaScript.
 */
export async function recoverSigners(
  rpc: RpcClient,
  all: readonly Signed[],
  signal: AbortSignal,
): Promise<readonly (string | undefined)[]> {
  const calls = all.map(({ digest, signature: { r, s, parity } }) => [
    { to: ECRECOVER, data: digest + [parity + PARITY_OFFSET, r, s].map(word).join("") },
    "latest",
  ]);
  const results = await rpc.callAll("eth_call", calls, { signal });
  return results.map((result) =>
    typeof result === "string" && result.length > ADDRESS_DIGITS ? `0x${result.slice(-ADDRESS_DIGITS)}` : undefined,
  );
}

/** The accounts that signed the delegations in transactions that the execution client has accepted. */
export async function authoritiesOf(
  rpc: RpcClient,
  taken: readonly Candidate[],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const signers = await recoverSigners(rpc, taken.flatMap(authorizationsIn), signal);
  return new Set(signers.flatMap((signer) => signer ?? []));
}

/** What is known about the accounts after one block. */
interface Known {
  readonly block: Hash;
  readonly funds: Map<string, Omit<Account, "nonce">>;
  readonly nonces: Map<string, bigint>;
}

/** Reads senders' accounts. It remembers those of one block, so that a check that timed out continues where it stopped. */
export class AccountReader {
  readonly #rpc: RpcClient;
  #known: Known | undefined;

  constructor(rpc: RpcClient) {
    this.#rpc = rpc;
  }

  /** The accounts after a block, but only of senders that can afford one of their candidates. */
  async after(block: Hash, candidates: readonly Candidate[], signal: AbortSignal): Promise<Accounts> {
    if (this.#known?.block !== block) this.#known = { block, funds: new Map(), nonces: new Map() };
    const known = this.#known;
    const { funds, nonces } = known;
    for (const senders of missing(candidates, funds, BALANCES_PER_CALL)) await this.#readFunds(known, senders, signal);
    const affordable = candidates.filter((each) => costOf(each) <= (funds.get(each.sender)?.balance ?? 0n));
    for (const senders of missing(affordable, nonces, PROOFS_PER_BATCH)) await this.#readNonces(known, senders, signal);
    const accounts = new Map<string, Account>();
    for (const { sender } of affordable) {
      const [own, nonce] = [funds.get(sender), nonces.get(sender)];
      if (own !== undefined && nonce !== undefined) accounts.set(sender, { ...own, nonce });
    }
    // One parent has one window, so this is reached only if blocks with different timestamps are asked about.
    if (funds.size > 2 * SENDERS_MAX) this.#known = undefined;
    return accounts;
  }

  async #readFunds({ block, funds }: Known, senders: readonly string[], signal: AbortSignal): Promise<void> {
    const call = { to: BALANCES_ADDRESS, data: `0x${senders.map((sender) => word(BigInt(sender))).join("")}` };
    const params = [call, { blockHash: block }, { [BALANCES_ADDRESS]: { code: BALANCES_CODE } }];
    const schema = hexText({ bytes: senders.length * 2 * WORD_BYTES });
    const result = await callFor(this.#rpc, schema, "eth_call", params, { signal });
    const wordAt = (place: number): bigint =>
      BigInt(`0x${result.slice(2 + place * WORD_DIGITS, 2 + (place + 1) * WORD_DIGITS)}`);
    for (const [index, sender] of senders.entries()) {
      funds.set(sender, { balance: wordAt(2 * index), hasCode: wordAt(2 * index + 1) > 0n });
    }
  }

  /** `eth_getProof` is the only way to a nonce on op-reth's Engine port. */
  async #readNonces({ block, nonces }: Known, senders: readonly string[], signal: AbortSignal): Promise<void> {
    const params = senders.map((sender) => [sender, [], { blockHash: block }]);
    const { data: proofs } = proofsSchema.safeParse(await this.#rpc.callAll("eth_getProof", params, { signal }));
    if (proofs === undefined) throw new RpcResultError("eth_getProof", "it has no nonce");
    for (const [index, sender] of senders.entries()) nonces.set(sender, proofs[index]?.nonce ?? 0n);
  }
}

/** The senders that are not known yet, in groups. */
function missing(candidates: readonly Candidate[], known: ReadonlyMap<string, unknown>, size: number): string[][] {
  const senders = [...new Set(candidates.map(({ sender }) => sender))].filter((sender) => !known.has(sender));
  return Array.from({ length: Math.ceil(senders.length / size) }, (_, at) => senders.slice(at * size, (at + 1) * size));
}
