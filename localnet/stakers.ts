import { parseEther, Wallet, type JsonRpcSigner } from "ethers";

import { toHex } from "../src/base/codec/hex.ts";
import { systemClock } from "../src/base/runtime/clock.ts";
import { systemRandom } from "../src/base/runtime/random.ts";
import { retry } from "../src/base/runtime/retry.ts";
import { mined } from "../src/l1/account.ts";
import { developmentTokenAt, stakeTableAt, type StakeTable } from "../src/l1/contracts.ts";
import type { AddressBook } from "../src/l1/deployment/addressBook.ts";
import type { RpcProvider } from "../src/l1/rpc/rpcProvider.ts";
import { writeProfile } from "../src/l1/staking/profile.ts";
import type { RegistrationFile } from "../src/node/setup/registration.ts";
import { fixedPause } from "./retries.ts";
import { oneByOne, type Send } from "./sending.ts";

/** The ether that each account receives, far more than any fork charges it. */
const ACCOUNT_WEI = parseEther("100");
/** Each validator gets a base delegation plus one step per list position, so that the weights differ. */
const DELEGATION = parseEther("1000");
const DELEGATION_STEP = parseEther("100");
/** In total, the retries outlast the local network's rotation interval. */
const ROTATE_ATTEMPTS = 40;
const ROTATE_RETRY_MS = 500;
const COMMISSION_BASIS_POINTS = 500;
const KEY_BYTES = 32;
/** The validators' names, in order of registration. */
const NAMES = ["Old Ferry", "Northwind", "Copper Lane", "Quiet Hill", "Harbour Nine"];

/** `Wallet.createRandom` would also derive a mnemonic, which is slow. */
export function randomWallet(): Wallet {
  return new Wallet(toHex(systemRandom.bytes(KEY_BYTES)));
}

/** Accounts and their stake on the local L1. */
export interface Stakers {
  /** A fresh account without ether. */
  newWallet(): Wallet;
  /** Gives an account ether for gas. */
  fund(wallet: Wallet): Promise<Wallet>;
  fundedWallet(): Promise<Wallet>;
  /** Registers a validator, pays its bond, and returns its id. */
  register(operator: Wallet, registration: RegistrationFile): Promise<bigint>;
  takeSeat(operator: Wallet, id: bigint): Promise<void>;
  /** Delegates to the validators from a new, unrelated account. */
  delegate(ids: readonly bigint[]): Promise<void>;
  /** Creates a new committee from the current seats, unless another account does so first. */
  rotate(): Promise<void>;
  newestCommittee(): Promise<bigint>;
}

export async function createStakers(
  provider: RpcProvider,
  book: AddressBook,
  send: Send = oneByOne(),
): Promise<Stakers> {
  const bank: JsonRpcSigner = await provider.getSigner(0);
  const bankTable = stakeTableAt(book.stakeTable, bank);
  const token = developmentTokenAt(book.token, bank);
  const bond = await bankTable.BOND();

  const newWallet = (): Wallet => randomWallet().connect(provider);
  const fundedWallet = (): Promise<Wallet> => fund(newWallet());

  async function fund(wallet: Wallet): Promise<Wallet> {
    await send(bank, { to: wallet.address, value: ACCOUNT_WEI });
    return wallet;
  }

  /** Gives an account tokens, and lets the stake table take them. */
  async function endow(wallet: Wallet, amount: bigint): Promise<void> {
    const minting = await token.mint.populateTransaction(wallet.address, amount);
    const approval = await token.approve.populateTransaction(book.stakeTable, amount);
    await Promise.all([send(bank, minting), send(wallet, approval)]);
  }

  return {
    newWallet,
    fund,
    fundedWallet,
    register: async (operator, registration) => {
      await endow(operator, bond);
      const { key, possession, network } = registration;
      await send(
        operator,
        await bankTable.register.populateTransaction(key, [...possession], COMMISSION_BASIS_POINTS, network),
      );
      const { id } = await bankTable.keyOf(registration.keyHash);
      const called = NAMES[Number(id) - 1] ?? "";
      const website = called === "" ? "" : `${called.replace(" ", "").toLowerCase()}.example`;
      const profile = writeProfile({ name: called, website });
      await send(operator, await bankTable.setProfile.populateTransaction(id, profile.name, profile.website));
      return id;
    },
    takeSeat: async (operator, id) => {
      await send(operator, await bankTable.takeSeat.populateTransaction(id));
    },
    delegate: async (ids) => {
      const delegator = await fundedWallet();
      const amounts = ids.map((_, index) => DELEGATION + DELEGATION_STEP * BigInt(index + 1));
      const total = amounts.reduce((sum, amount) => sum + amount, 0n);
      await endow(delegator, total);
      await Promise.all(
        ids.map(async (id, index) =>
          send(delegator, await bankTable.delegate.populateTransaction(id, amounts[index] ?? 0n, 1n)),
        ),
      );
    },
    rotate: () => rotate(bankTable),
    newestCommittee: () => bankTable.committeeCount(),
  };
}

async function rotate(table: StakeTable): Promise<void> {
  const before = await table.committeeCount();
  const backoff = fixedPause(ROTATE_RETRY_MS);
  // A rotation fails if it is not due yet, or if another account rotated first.
  await retry({ clock: systemClock, backoff, attemptsMax: ROTATE_ATTEMPTS, isTransient: () => true }, async () => {
    if ((await table.committeeCount()) <= before) await mined(table.rotate());
  });
}
