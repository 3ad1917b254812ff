import { getAddress, Transaction } from "ethers";
import { z } from "zod";

import { readBoundedText } from "../../src/runtime/boundedBody.ts";
import { sleep, type Clock } from "../../src/runtime/clock.ts";
import { requestTo, withoutSecrets } from "../../src/runtime/httpAddress.ts";
import { KeyError, SignerUnavailableError, type Signer, type UnsignedTransaction } from "../tx/signer.ts";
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
const RETRY_FIRST_MS = 100;

const answerSchema = z.union([
  z.object({ result: z.string().regex(/^0x([0-9a-fA-F]{2})+$/) }),
  z.object({ error: z.object({ message: z.string() }) }),
]);

/**
 * KEY-2: a remote signer that speaks Ethereum JSON-RPC `eth_signTransaction` (Web3Signer, clef, Consensys EthSigner).
 * The response must be the requested transaction, signed by the expected account, so the signer cannot substitute
 * another. Rejects with `KeyError` if the signer refuses or signs something else, and with `SignerUnavailableError` if
 * it does not respond.
 */
export function web3Signer(options: Web3SignerOptions): Signer {
  const address = getAddress(options.account);
  const { origin } = new URL(options.url);
  return {
    address,
    sign: async (unsigned) => {
      const params = [toRpc(address, unsigned)];
      const raw = await askWithRetries(options, { jsonrpc: "2.0", id: 1, method: "eth_signTransaction", params });
      const signed = parseSigned(raw);
      const asked = toTransaction(unsigned);
      if (signed === undefined) throw new KeyError(`the signer at ${origin} did not return a signed transaction`);
      if (signed.unsignedHash !== asked.unsignedHash || signed.from !== address) {
        throw new KeyError(`the signer at ${origin} signed a different transaction from the one requested`);
      }
      return raw;
    },
  };
}

function parseSigned(raw: string): Transaction | undefined {
  try {
    return Transaction.from(raw);
  } catch {
    return undefined;
  }
}

/** Retrying is safe, because it signs the same transaction with the same nonce. */
async function askWithRetries(options: Web3SignerOptions, body: object): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask(options, body);
    } catch (error) {
      if (!(error instanceof SignerUnavailableError) || attempt >= options.attempts) throw error;
    }
    await sleep(options.clock, RETRY_FIRST_MS * 2 ** (attempt - 1));
  }
}

async function ask({ url, timeoutMs }: Web3SignerOptions, body: object): Promise<string> {
  const { origin } = new URL(url);
  const answer = answerSchema.safeParse(await post(url, body, timeoutMs));
  if (!answer.success) throw new SignerUnavailableError(`the signer at ${origin} returned a malformed response`);
  if ("result" in answer.data) return answer.data.result;
  throw new KeyError(
    `the signer at ${origin} refused: ${withoutSecrets(answer.data.error.message, url).slice(0, 300)}`,
  );
}

/** Returns the parsed response body. HTTP 429 and 5xx mean that the signer is unavailable. */
async function post(url: string, body: object, timeoutMs: number): Promise<unknown> {
  const { origin } = new URL(url);
  try {
    const target = requestTo(url);
    const response = await fetch(target.url, {
      method: "POST",
      headers: { "content-type": "application/json", ...target.headers },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(timeoutMs),
    });
    const text = await readBoundedText(response, ANSWER_BYTES_MAX);
    if (text === undefined) throw new SignerUnavailableError(`the signer at ${origin} returned an oversized response`);
    if (response.ok) return JSON.parse(text);
    if (response.status < 500 && response.status !== 429) {
      throw new KeyError(`the signer at ${origin} refused: HTTP ${String(response.status)}`);
    }
    throw new SignerUnavailableError(`the signer at ${origin} returned HTTP ${String(response.status)}`);
  } catch (error) {
    if (error instanceof KeyError || error instanceof SignerUnavailableError) throw error;
    // The cause may contain the full URL with credentials, so report only its name.
    const kind = error instanceof Error ? error.name : "unknown";
    throw new SignerUnavailableError(`the signer at ${origin} is not responding (${kind})`);
  }
}

function toRpc(from: string, unsigned: UnsignedTransaction): Record<string, string> {
  const quantity = (value: bigint | number): string => `0x${value.toString(16)}`;
  return {
    from,
    to: unsigned.to,
    data: unsigned.data,
    value: quantity(unsigned.value),
    gas: quantity(unsigned.gasLimit),
    nonce: quantity(unsigned.nonce),
    chainId: quantity(unsigned.chainId),
    maxFeePerGas: quantity(unsigned.maxFeePerGas),
    maxPriorityFeePerGas: quantity(unsigned.maxPriorityFeePerGas),
  };
}
