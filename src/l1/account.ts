import { isCallException, isError, type BaseWallet, type TransactionReceipt } from "ethers";

import { ConfigError } from "../base/config/configTable.ts";
import { openAccount } from "../base/program/accountKeystore.ts";
import { toKeystoreError } from "../base/program/keystore.ts";
import { SecretFileError } from "../base/program/secretFile.ts";
import { systemClock } from "../base/runtime/clock.ts";
import { silentLogger } from "../base/runtime/logger.ts";
import { describeRevert, parseRevert } from "./revert.ts";
import { createL1Client, type L1Client } from "./rpc/l1Client.ts";
import { awaitReceipt, type Outcome, type Sent } from "./rpc/receipt.ts";
import { REPEAT_DELAYS_MS } from "./rpc/repeater.ts";

/** How long a command keeps retrying a request while the endpoint is rate-limiting it. */
const L1_PATIENCE_MS = 120_000;
const L1_TIMEOUT_MS = 30_000;
/** Unlike a service, a command has no next round, so it outlasts an outage of about ten seconds. */
const COMMAND_DELAYS_MS = [...REPEAT_DELAYS_MS, 1_000, 2_000, 2_000, 2_000, 2_000];

/** Connects a command to one endpoint. The caller closes the client. */
export function connectTo(url: string, chainId: bigint): L1Client {
  return createL1Client({
    urls: [url],
    chainId,
    finality: { kind: "tag" },
    timeoutMs: L1_TIMEOUT_MS,
    patienceMs: L1_PATIENCE_MS,
    repeatDelaysMs: COMMAND_DELAYS_MS,
    clock: systemClock,
    logger: silentLogger,
  });
}

/** Reads a private key, or an encrypted keystore. `passwordSetting` is what the program calls its password file. */
export async function openWallet(
  keyFile: string,
  passwordFile?: string,
  passwordSetting = "--account-password-file",
): Promise<BaseWallet> {
  const opened = await openAccount({ keyFile, passwordFile, passwordSetting }).catch((error: unknown) => {
    if (!(error instanceof SecretFileError)) throw error;
    throw toKeystoreError(error, error.path === keyFile ? "key file" : "password file");
  });
  if ("reason" in opened) throw new ConfigError([opened.reason]);
  return opened;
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

/** Waits until a transaction is mined. Throws unless it succeeds. */
export async function mined(sending: Promise<Sent>, patienceMs = L1_PATIENCE_MS): Promise<TransactionReceipt> {
  const sent = await explained(sending);
  const outcome = await awaitReceipt(sent, { clock: systemClock, patienceMs });
  if (outcome === undefined) throw new TransactionError(`L1 transaction ${sent.hash} was not mined in time`);
  return requireSuccess(sent, outcome);
}

/** Returns the receipt, unless the transaction reverted or was replaced. */
export function requireSuccess({ hash }: Sent, { kind, receipt }: Outcome): TransactionReceipt {
  if (kind === "replaced") throw new TransactionError(`transaction ${receipt.hash} has replaced ${hash}`);
  if (receipt.status === 1) return receipt;
  throw new TransactionError(`transaction ${receipt.hash} failed on Ethereum. You only paid its fee`);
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
