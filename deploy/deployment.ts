import { existsSync, readFileSync } from "node:fs";

import { formatEther, id, isError, type Signer } from "ethers";
import { z } from "zod";

import type { Hex } from "../src/base/codec/hex.ts";
import { toJson } from "../src/base/codec/json.ts";
import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { writeFileDurably } from "../src/base/storage/durableFile.ts";
import { developmentTokenAt } from "../src/l1/contracts.ts";
import type { AddressBook, RemoteBook } from "../src/l1/deployment/addressBook.ts";
import { readCompiled } from "../src/l1/deployment/contractCode.ts";
import type { LeasesBook } from "../src/l1/deployment/leasesBook.ts";
import type { L1Client } from "../src/l1/rpc/l1Client.ts";
import { awaitReceipt } from "../src/l1/rpc/receipt.ts";
import * as Genesis from "../src/protocol/Genesis.ts";
import { creationCode } from "./compiled.ts";
import {
  constructions,
  plannedBook,
  plannedRemoteBook,
  remoteConstructions,
  type Construction,
  type Origin,
  type OtherChain,
  type Settings,
} from "./constructions.ts";
import { estimateCreation } from "./cost.ts";
import { leasesConstruction, plannedLeasesBook } from "./furtherLeases.ts";

/** The contracts cannot be deployed at their planned addresses. */
export class DeploymentError extends Error {
  override readonly name = "DeploymentError";
}

const TOKEN_DECIMALS = 18n;
const POLL_MS = 1_000;
/** How long to wait for a pending transaction from an interrupted run. */
const PENDING_MS_MAX = 600_000;
/** Probes for the Osaka fork by running its CLZ opcode on 0, which returns 256. */
const OSAKA_CODE = "0x5f1e5f5260205ff3";

const originSchema = z.object({
  deployer: z.string(),
  firstNonce: z.int().nonnegative(),
  deployedAtBlock: z.int().nonnegative(),
  /** Hash of the settings. A resumed run must use the same ones, because deployed contracts are immutable. */
  settings: z.string(),
});

/**
 * Creates every contract that does not exist yet. `planFile` stores the first nonce, which determines all addresses, so
 * that an interrupted run can resume.
 */
export async function deployNetwork(
  client: L1Client,
  signer: Signer,
  settings: Settings,
  planFile: string,
  say: (line: string) => void = () => undefined,
): Promise<AddressBook> {
  if (settings.parameters.token !== "development") await checkToken(client, settings.parameters.token);
  const contractsAt = (origin: Origin): readonly Construction[] =>
    constructions(plannedBook(origin, settings), settings);
  const plan = { settings, planFile, contractsAt, bookOption: "--address-book" };
  const origin = await readOrigin(client, signer, plan);
  await createAll(client, signer, plan, origin, say);
  return plannedBook(origin, settings);
}

/** Like `deployNetwork`, for the contracts on another chain. `book` is the network's L1 address book. */
export async function deployRemote(
  client: L1Client,
  signer: Signer,
  { book, settings, l1Block }: { readonly book: AddressBook; readonly settings: Settings; readonly l1Block: Hex },
  planFile: string,
  say: (line: string) => void = () => undefined,
): Promise<RemoteBook> {
  const chain = { chainId: Number(client.chainId), l1Block };
  await checkChain(client, chain);
  const contractsAt = (origin: Origin): readonly Construction[] =>
    remoteConstructions(plannedRemoteBook(origin, chain), book, settings);
  const plan = { settings: { book, settings, chain }, planFile, contractsAt, bookOption: "--remote-book" };
  const origin = await readOrigin(client, signer, plan);
  await createAll(client, signer, plan, origin, say);
  return plannedRemoteBook(origin, chain);
}

/** Like `deployNetwork`, for a further `Leases` contract of the network in `book`. */
export async function deployLeases(
  client: L1Client,
  signer: Signer,
  { book, settings, number }: { readonly book: AddressBook; readonly settings: Settings; readonly number: number },
  planFile: string,
  say: (line: string) => void = () => undefined,
): Promise<LeasesBook> {
  // The check afterwards would find this too, but only once the gas is spent.
  if (Genesis.hash(settings.cluster) !== book.genesisHash) {
    throw new DeploymentError("nothing was deployed, because --cluster is not the file of the address book's network");
  }
  if ((await client.provider.getCode(book.stakeTable)) === "0x") {
    throw new DeploymentError(`there is no stake table at ${book.stakeTable}: check --address-book and --l1-url`);
  }
  const contractsAt = (origin: Origin): readonly Construction[] => [
    leasesConstruction(plannedLeasesBook(origin, number), book, settings),
  ];
  const plan = { settings: { book, settings, number }, planFile, contractsAt, bookOption: "--leases-book" };
  const origin = await readOrigin(client, signer, plan);
  await createAll(client, signer, plan, origin, say);
  return plannedLeasesBook(origin, number);
}

async function checkChain({ provider }: L1Client, { l1Block }: OtherChain): Promise<void> {
  if ((await provider.getCode(l1Block)) === "0x") {
    throw new DeploymentError(`the chain has no L1Block contract at ${l1Block}: see --l1-block`);
  }
  const counted = await provider.call({ data: OSAKA_CODE }).catch(() => "0x0");
  if (counted === "0x" || BigInt(counted) !== 256n) {
    throw new DeploymentError("the chain has not activated the Osaka fork, which the contracts require");
  }
}

async function createAll(
  client: L1Client,
  signer: Signer,
  { contractsAt, bookOption }: Plan,
  origin: Origin,
  say: (line: string) => void,
): Promise<void> {
  for (const [index, construction] of contractsAt(origin).entries()) {
    await create(client, signer, construction, origin.firstNonce + index, bookOption);
    say(`${construction.name} is at ${construction.address}`);
  }
}

/** The parameters assume 18 decimals, and cannot be changed after deployment. */
async function checkToken({ provider }: L1Client, token: string): Promise<void> {
  if ((await provider.getCode(token)) === "0x") throw new DeploymentError(`there is no token at ${token}`);
  const decimals = await developmentTokenAt(token, provider).decimals();
  if (decimals !== TOKEN_DECIMALS) {
    throw new DeploymentError(
      `the token has ${String(decimals)} decimals; the parameters are for ${String(TOKEN_DECIMALS)}`,
    );
  }
}

interface Plan {
  /** All inputs of the deployment. */
  readonly settings: object;
  readonly planFile: string;
  /** The option that names the file for the new addresses. */
  readonly bookOption: string;
  readonly contractsAt: (origin: Origin) => readonly Construction[];
}

async function readOrigin(
  client: L1Client,
  signer: Signer,
  { settings, planFile, contractsAt, bookOption }: Plan,
): Promise<Origin> {
  const deployer = await signer.getAddress();
  const hash = id(toJson(settings));
  if (existsSync(planFile)) {
    const known = originSchema.parse(JSON.parse(readFileSync(planFile, "utf8")));
    const other =
      known.deployer !== deployer
        ? `by ${known.deployer}, not ${deployer}`
        : known.settings !== hash
          ? "with different parameters or a different cluster config"
          : undefined;
    if (other === undefined) return known;
    throw new DeploymentError(
      `${planFile} belongs to a deployment ${other}: resume it with the same files and account, or start a new one with a different ${bookOption}`,
    );
  }
  const { number } = await client.latestBlock();
  const firstNonce = await signer.getNonce("pending");
  const made = { deployer, firstNonce, deployedAtBlock: Number(number), settings: hash };
  await checkFunds(client, deployer, contractsAt(made));
  writeFileDurably(planFile, JSON.stringify(made));
  return made;
}

/** Checks the balance up front, because a partial deployment is useless. */
async function checkFunds({ provider }: L1Client, deployer: string, contracts: readonly Construction[]): Promise<void> {
  let gas = 0n;
  for (const contract of contracts) {
    gas += await estimateCreation(provider, deployer, contract).catch((error: unknown) => {
      if (!isError(error, "CALL_EXCEPTION")) throw error;
      throw new DeploymentError(
        `${contract.name} cannot be created: it needs more gas than this chain or endpoint allows in one transaction`,
      );
    });
  }
  const [balance, { gasPrice }] = await Promise.all([provider.getBalance(deployer), provider.getFeeData()]);
  const cost = gas * (gasPrice ?? 0n);
  if (balance >= cost) return;
  throw new DeploymentError(
    `the account ${deployer} has ${formatEther(balance)} ether, and a deployment costs about ${formatEther(cost)} now`,
  );
}

async function create(
  client: L1Client,
  signer: Signer,
  construction: Construction,
  nonce: number,
  bookOption: string,
): Promise<void> {
  const { name, address, args } = construction;
  const exists = async (): Promise<boolean> => (await client.provider.getCode(address)) !== "0x";
  if (await exists()) return;
  if ((await signer.getNonce("pending")) <= nonce) {
    const sent = await signer
      .sendTransaction({ data: creationCode(readCompiled(name), args), nonce })
      .catch((error: unknown) => {
        if (!isError(error, "INSUFFICIENT_FUNDS")) throw error;
        throw new DeploymentError(`the account has too little ether to create ${name}: send it some, and deploy again`);
      });
    const outcome = await awaitReceipt(sent, { clock: systemClock });
    if (outcome?.kind === "mined") {
      if (outcome.receipt.status === 1) return;
      throw new DeploymentError(
        `transaction ${outcome.receipt.hash} failed to create ${name}, so its address is no longer available: start over with a different ${bookOption}`,
      );
    }
  }
  // The nonce is taken, either by an interrupted run or by another user of the account.
  const until = systemClock.monotonicMs() + PENDING_MS_MAX;
  while ((await signer.getNonce("latest")) <= nonce) {
    if (systemClock.monotonicMs() > until) throw new DeploymentError(`the transaction for ${name} is still pending`);
    await sleep(systemClock, POLL_MS);
  }
  if (!(await exists())) {
    throw new DeploymentError(
      `another transaction used the nonce planned for ${name}, so its address is no longer available: start over with a different ${bookOption}`,
    );
  }
}
