import { getAddress, Transaction } from "ethers";
import { z } from "zod";

import { readBoundedText } from "../../src/http/boundedBody.ts";
import { requestTo, withoutSecrets } from "../../src/http/httpAddress.ts";
import { sleep, type Clock } from "../../src/runtime/clock.ts";
import { codeOf } from "../../src/runtime/errors.ts";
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
const RETRY_FIRST_MS = 100;

const answerSchema = z.union([
  z.object({ result: z.string().regex(/^0x([0-9a-fA-F]{2})+$/) }),
  z.object({ error: z.object({ message: z.string() }) }),
]);
const accountsSchema = z.object({ result: z.array(z.string()) });
const chainIdSchema = z.object({ result: z.string().regex(/^0x[0-9a-fA-F]{1,16}$/) });

/**
 * KEY-2: a remote signer that speaks Ethereum JSON-RPC `eth_signTransaction`, such as Web3Signer.
 * The response must be the requested transaction, signed by the expected account, so the signer cannot substitute
 * another. Rejects with `KeyError` if the signer refuses or signs something else, and with `SignerUnavailableError` if
 * it does not respond.
 */
export function web3Signer(options: Web3SignerOptions): CheckedSigner {
  const address = getAddress(options.account);
  const { origin } = new URL(options.url);
  return {
    address,
    check: (chainId) => check(options, chainId),
    sign: async (unsigned) => {
      const params = [toRpc(address, unsigned)];
      const raw = await askWithRetries(options, { jsonrpc: "2.0", id: 1, method: "eth_signTransaction", params });
      const signed = parseSigned(raw);
      const asked = toTransaction(unsigned);
      if (signed === undefined) throw new KeyError(`the signer at ${origin} did not return a signed transaction`);
      if (signed.chainId !== asked.chainId) throw wrongChain(origin, signed.chainId, asked.chainId);
      if (signed.unsignedHash !== asked.unsignedHash || signed.from !== address) {
        throw new KeyError(`the signer at ${origin} signed a different transaction from the one requested`);
      }
      return raw;
    },
  };
}

function wrongChain(origin: string, actual: bigint, wanted: bigint): KeyError {
  return new KeyError(
    `the signer at ${origin} signs for chain ${String(actual)}, not ${String(wanted)}: run a Web3Signer with ` +
      `--chain-id ${String(wanted)} and set that chain's web3signerUrl (each entry of remoteClients has its own)`,
  );
}

/**
 * A signer only has to support `eth_signTransaction`, so it may refuse these questions. The check fails if it is
 * unreachable, or if an answer shows that it cannot sign.
 */
async function check({ url, account, timeoutMs }: Web3SignerOptions, chainId: bigint): Promise<void> {
  const { origin } = new URL(url);
  const call = (method: string): Promise<unknown> =>
    post(url, { jsonrpc: "2.0", id: 1, method, params: [] }, timeoutMs);
  const accounts = accountsSchema.safeParse(
    await call("eth_accounts").catch((error: unknown) => {
      if (!(error instanceof KeyError) || /HTTP 40[14]$/.test(error.message)) throw error;
    }),
  );
  if (accounts.success && !accounts.data.result.some((each) => each.toLowerCase() === account.toLowerCase())) {
    throw new KeyError(`the signer at ${origin} has no key for ${account}`);
  }
  const chain = chainIdSchema.safeParse(await call("eth_chainId").catch(() => undefined));
  const actual = chain.success ? BigInt(chain.data.result) : chainId;
  if (actual !== chainId) throw wrongChain(origin, actual, chainId);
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
    // The cause may contain the full URL with credentials, so report only its code or name.
    const kind = error instanceof Error ? (codeOf(error.cause) ?? error.name) : "unknown";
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
