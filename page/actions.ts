import type { Call } from "./chain/calls.ts";
import { connection } from "./connection.ts";
import { account, type Account } from "./wallets.ts";

/** Shows a progress message to the visitor. */
export type ShowProgress = (text: string) => void;

/** A staking action failed. */
class ActionError extends Error {
  override readonly name = "ActionError";
}

function signer(): Account {
  const connected = account.get();
  if (connected === undefined) throw new ActionError("Connect a wallet first.");
  if (connected.chainId !== connection().network.chainId) throw new ActionError("Your wallet is on another network.");
  return connected;
}

/** Sends a transaction through the wallet and waits until it is mined. */
async function send({ wallet }: Account, call: Call, showProgress: ShowProgress, step = ""): Promise<void> {
  showProgress(`${step}Confirm in your wallet…`);
  const hash = await wallet.provider.request({ method: "eth_sendTransaction", params: [call] });
  showProgress("Waiting for Ethereum…");
  const isDone = await connection().remote.mined(String(hash));
  if (!isDone)
    throw new ActionError("The transaction failed on Ethereum. You paid the gas fee, but nothing else changed.");
}

/** Approves exactly this amount, with a gasless permit if possible, and then delegates it. */
export async function delegate(id: number, amount: bigint, showProgress: ShowProgress): Promise<void> {
  const { remote } = connection();
  const from = signer();
  const approval = await remote.approval(from.address, id, amount);
  if (approval.kind === "call") await send(from, approval.call, showProgress, "1 of 2: ");
  let permit;
  if (approval.kind === "permit") {
    showProgress("1 of 2: Approve in your wallet…");
    const question = { method: "eth_signTypedData_v4", params: [from.address, approval.message] };
    permit = { deadline: approval.deadline, signed: String(await from.wallet.provider.request(question)) };
  }
  try {
    const call = await remote.delegate(from.address, id, amount, permit);
    await send(from, call, showProgress, approval.kind === "given" ? "" : "2 of 2: ");
  } catch (error) {
    // If this fails too, the screen shows the allowance and a button to revoke it.
    if (approval.kind === "call") await undoApproval(from, approval.before, showProgress).catch(() => undefined);
    throw error;
  }
}

async function undoApproval(from: Account, before: bigint, showProgress: ShowProgress): Promise<void> {
  // The visitor may have switched to another chain in the meantime.
  signer();
  await send(from, await connection().remote.approve(from.address, before), showProgress, "Undoing the approval: ");
}

/** Revokes an unused approval. */
export async function revokeApproval(showProgress: ShowProgress): Promise<void> {
  const from = signer();
  await send(from, await connection().remote.approve(from.address, 0n), showProgress);
}

export async function unstake(id: number, amount: bigint | "all", showProgress: ShowProgress): Promise<void> {
  const from = signer();
  await send(from, await connection().remote.unstake(from.address, id, amount), showProgress);
}

export async function withdraw(ticket: bigint, showProgress: ShowProgress): Promise<void> {
  const from = signer();
  await send(from, await connection().remote.withdraw(from.address, ticket), showProgress);
}

export async function transfer(ticket: bigint, to: string, showProgress: ShowProgress): Promise<void> {
  const from = signer();
  await send(from, await connection().remote.transfer(from.address, ticket, to), showProgress);
}

export async function settle(id: number, showProgress: ShowProgress): Promise<void> {
  const from = signer();
  await send(from, await connection().remote.settle(from.address, id), showProgress);
}
