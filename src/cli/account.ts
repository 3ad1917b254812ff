import { isCallException, isError, Wallet, type BaseWallet } from "ethers";

import { ConfigError } from "../config/configTable.ts";
import { createL1Client, type L1Client } from "../l1/l1Client.ts";
import { sleep, systemClock } from "../runtime/clock.ts";
import { silentLogger } from "../runtime/logger.ts";
import { readPasswordFile } from "../signer/keystore.ts";
import { nodeFileSystem } from "../storage/nodeFileSystem.ts";
import { describeRevert, parseRevert } from "./revert.ts";

/** How long a command keeps retrying a request while the endpoint is rate-limiting it. */
const L1_PATIENCE_MS = 120_000;
const L1_TIMEOUT_MS = 30_000;
const RECEIPT_POLL_MS = 250;

/** Connects a command to one endpoint. The caller closes the client. */
export function connectTo(url: string, chainId: bigint): L1Client {
  return createL1Client({
    urls: [url],
    chainId,
    finality: { kind: "tag" },
    timeoutMs: L1_TIMEOUT_MS,
    patienceMs: L1_PATIENCE_MS,
    clock: systemClock,
    logger: silentLogger,
  });
}

/** Reads a private key, or an encrypted keystore. */
export async function openWallet(keyFile: string, passwordFile?: string): Promise<BaseWallet> {
  const secret = (await readPasswordFile(nodeFileSystem, keyFile)).trim();
  try {
    if (!secret.startsWith("{")) return new Wallet(secret);
  } catch {
    throw new ConfigError([`${keyFile} does not contain a private key`]);
  }
  if (passwordFile === undefined) throw new ConfigError([`the encrypted keystore ${keyFile} needs a password file`]);
  const password = await readPasswordFile(nodeFileSystem, passwordFile);
  try {
    return await Wallet.fromEncryptedJson(secret, password);
  } catch {
    throw new ConfigError([`cannot decrypt ${keyFile} with the password in ${passwordFile}`]);
  }
}

/** A transaction was rejected by L1 or reverted. */
export class TransactionError extends Error {
  override readonly name = "TransactionError";
  /** Name of the contract's error. */
  readonly refusal: string | undefined;

  constructor(message: string, refusal?: string) {
    super(message);
    this.refusal = refusal;
  }
}

/**
 * Waits until a transaction is mined. It polls, because the listeners behind ethers' own `wait()` leave a rejection unhandled
 * if L1 goes down, which ends the process.
 */
export async function mined<Receipt>(
  sending: Promise<{ readonly hash: string; wait(confirmations: number): Promise<Receipt | null> }>,
): Promise<Receipt> {
  const sent = await explained(sending);
  const deadlineMs = systemClock.monotonicMs() + L1_PATIENCE_MS;
  while (systemClock.monotonicMs() < deadlineMs) {
    const receipt = await explained(sent.wait(0));
    if (receipt !== null) return receipt;
    await sleep(systemClock, RECEIPT_POLL_MS);
  }
  throw new TransactionError(`L1 transaction ${sent.hash} was not mined in time`);
}

/** Translates a call's errors into readable messages. */
export async function explained<T>(calling: Promise<T>, amount?: (amount: bigint) => string): Promise<T> {
  try {
    return await calling;
  } catch (error) {
    if (isCallException(error)) {
      const refusal = parseRevert(error.data);
      const reason = refusal === undefined ? error.shortMessage : describeRevert(refusal, amount);
      throw new TransactionError(`rejected by Ethereum: ${reason}`, refusal?.name);
    }
    if (isError(error, "INSUFFICIENT_FUNDS")) {
      throw new TransactionError("the account does not have enough ether for the fee");
    }
    if (isError(error, "NONCE_EXPIRED")) throw new TransactionError("another sender is using this account");
    throw error;
  }
}
