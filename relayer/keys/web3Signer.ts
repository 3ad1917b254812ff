import { getAddress, toQuantity, Transaction } from "ethers";
import { z } from "zod";

import { hexText, quantity64 } from "../../src/base/codec/schemas.ts";
import { NoResponseError } from "../../src/base/http/request.ts";
import { RpcEndpoint, type Call, type RpcAnswer } from "../../src/base/http/rpcEndpoint.ts";
import type { Clock } from "../../src/base/runtime/clock.ts";
import { retry, type Backoff } from "../../src/base/runtime/retry.ts";
import { KeyError, SignerUnavailableError, type UnsignedTransaction } from "../tx/signer.ts";
import type { CheckedSigner } from "./checkedSigner.ts";
import { toTransaction } from "./localSigner.ts";

export interface Web3SignerOptions {
  readonly url: string;
  readonly account: string;
  /** The timeout for one attempt. */
  readonly timeoutMs: number;
  /** The maximum number of attempts per request, including the first. */
  readonly attempts: number;
  readonly clock: Clock;
}

/** A signed transaction is its calldata plus a few hundred bytes, so a larger response cannot be valid. */
export const ANSWER_BYTES_MAX = 1024 * 1024;
const BACKOFF: Backoff = { firstMs: 100, maxMs: 10_000 };
const REASON_LENGTH_MAX = 300;

const signedSchema = z.object({ result: hexText().refine((raw) => raw !== "0x") });
const accountsSchema = z.object({ result: z.array(z.string()) });
const chainIdSchema = z.object({ result: quantity64 });

/**
 * KEY-2: a remote signer that speaks Ethereum JSON-RPC `eth_signTransaction`, such as Web3Signer.
 * The response must be the requested transaction, signed by the expected account, so the signer cannot substitute
 * another. Rejects with `KeyError` if the signer refuses or signs something else, and with `SignerUnavailableError` if
 * it does not respond.
 */
export function web3Signer(options: Web3SignerOptions): CheckedSigner {
  const signer = new Web3Signer(options);
  // Callers spread a signer to wrap it, which would lose the methods of a class.
  return {
    address: signer.address,
    check: (chainId) => signer.check(chainId),
    sign: (unsigned) => signer.sign(unsigned),
  };
}

class Web3Signer {
  readonly address: string;
  readonly #options: Web3SignerOptions;
  readonly #rpc: RpcEndpoint;
  /** How errors refer to it. The rest of the URL may be secret. */
  readonly #name: string;

  constructor(options: Web3SignerOptions) {
    const { url, account, timeoutMs } = options;
    this.address = getAddress(account);
    this.#options = options;
    this.#rpc = new RpcEndpoint({ url, timeoutMs, answerBytesMax: ANSWER_BYTES_MAX });
    this.#name = `the signer at ${new URL(url).origin}`;
  }

  async sign(unsigned: UnsignedTransaction): Promise<string> {
    const { clock, attempts } = this.#options;
    const isTransient = (error: unknown): boolean => error instanceof SignerUnavailableError;
    // Retrying is safe, because it signs the same transaction with the same nonce.
    const raw = await retry({ clock, backoff: BACKOFF, attemptsMax: attempts, isTransient }, () =>
      this.#askToSign(unsigned),
    );
    const signed = parseSigned(raw);
    const asked = toTransaction(unsigned);
    if (signed === undefined) throw new KeyError(`${this.#name} did not return a signed transaction`);
    if (signed.chainId !== asked.chainId) throw this.#wrongChain(signed.chainId, asked.chainId);
    if (signed.unsignedHash !== asked.unsignedHash || signed.from !== this.address) {
      throw new KeyError(`${this.#name} signed a different transaction from the one requested`);
    }
    return raw;
  }

  /**
   * A signer only has to support `eth_signTransaction`, so it may refuse these questions. The check fails if it is
   * unreachable, or if an answer shows that it cannot sign.
   */
  async check(chainId: bigint): Promise<void> {
    const { account } = this.#options;
    const accounts = accountsSchema.safeParse(
      await this.#call({ method: "eth_accounts", params: [] }).catch((error: unknown) => {
        if (!(error instanceof KeyError) || /HTTP 40[14]$/.test(error.message)) throw error;
      }),
    );
    if (accounts.success && !accounts.data.result.some((each) => each.toLowerCase() === account.toLowerCase())) {
      throw new KeyError(`${this.#name} has no key for ${account}`);
    }
    const chain = chainIdSchema.safeParse(
      await this.#call({ method: "eth_chainId", params: [] }).catch(() => undefined),
    );
    if (chain.success && chain.data.result !== chainId) throw this.#wrongChain(chain.data.result, chainId);
  }

  async #askToSign(unsigned: UnsignedTransaction): Promise<string> {
    const answer = await this.#call({ method: "eth_signTransaction", params: [toRpc(this.address, unsigned)] });
    const signed = signedSchema.safeParse(answer);
    if (signed.success) return signed.data.result;
    if (answer === undefined || !("error" in answer) || answer.error.message === "") throw this.#malformed();
    const reason = answer.error.message.slice(0, REASON_LENGTH_MAX);
    // An error without a code comes from a proxy rather than from the signer, and may pass.
    if (answer.error.code === undefined) throw new SignerUnavailableError(`${this.#name} failed: ${reason}`);
    throw new KeyError(`${this.#name} refused: ${reason}`);
  }

  /** Undefined if the response is JSON, but not JSON-RPC. HTTP 429 and 5xx mean that the signer is unavailable. */
  async #call(call: Call): Promise<RpcAnswer | undefined> {
    const { http, answer } = await this.#rpc.request(call).catch((error: unknown) => {
      throw error instanceof NoResponseError ? this.#unavailable(error) : error;
    });
    if (http.status >= 500 || http.status === 429)
      throw new SignerUnavailableError(`${this.#name} returned HTTP ${http.status}`);
    if (!http.isOk) throw new KeyError(`${this.#name} refused: HTTP ${http.status}`);
    if (answer === undefined && http.json() === undefined) throw this.#malformed();
    return answer;
  }

  #unavailable({ kind, systemCode, message }: NoResponseError): SignerUnavailableError {
    const problem =
      kind === "oversized" ? "returned an oversized response" : `is not responding (${systemCode ?? message})`;
    return new SignerUnavailableError(`${this.#name} ${problem}`);
  }

  #malformed(): SignerUnavailableError {
    return new SignerUnavailableError(`${this.#name} returned a malformed response`);
  }

  #wrongChain(actual: bigint, wanted: bigint): KeyError {
    return new KeyError(
      `${this.#name} signs for chain ${String(actual)}, not ${String(wanted)}: run a Web3Signer with ` +
        `--chain-id ${String(wanted)} and set that chain's web3signerUrl (each entry of remoteClients has its own)`,
    );
  }
}

function parseSigned(raw: string): Transaction | undefined {
  try {
    return Transaction.from(raw);
  } catch {
    return undefined;
  }
}

function toRpc(from: string, unsigned: UnsignedTransaction): Record<string, string> {
  return {
    from,
    to: unsigned.to,
    data: unsigned.data,
    value: toQuantity(unsigned.value),
    gas: toQuantity(unsigned.gasLimit),
    nonce: toQuantity(unsigned.nonce),
    chainId: toQuantity(unsigned.chainId),
    maxFeePerGas: toQuantity(unsigned.maxFeePerGas),
    maxPriorityFeePerGas: toQuantity(unsigned.maxPriorityFeePerGas),
  };
}
