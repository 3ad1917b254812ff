import { join } from "node:path";

import { getBytes, hexlify, parseEther, toBeHex, Wallet } from "ethers";

import { fromHex, toHex } from "../src/base/codec/hex.ts";
import { cremaCommand, IS_PACKAGE } from "../src/base/program/installation.ts";
import { sleep, systemClock } from "../src/base/runtime/clock.ts";
import { mined } from "../src/l1/account.ts";
import { developmentTokenAt, stakeTableAt } from "../src/l1/contracts.ts";
import { readCompiled } from "../src/l1/deployment/contractCode.ts";
import { writeSecret, type Layout } from "./layout.ts";
import type { Ready } from "./messages.ts";
import type { LocalNetwork } from "./network.ts";
import { StartError, UNBONDING_SECONDS_MAX } from "./options.ts";

/** The default unbonding period of an interactive local network. */
export const UNBONDING_SECONDS = 120;
const VISITOR_TOKENS = parseEther("10000");
const REWARD_MS = 10_000;
/** Each reward is the validator's stake divided by this, which is enough to be visible immediately. */
const REWARD_DIVISOR = 50_000n;

type Network = Pick<LocalNetwork, "book" | "l1" | "stakers">;

/** The keys of anvil's first two accounts. Deriving them from its mnemonic would delay every start. */
const BANK_KEY = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";
const VISITOR_KEY = "0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d";

/** The account that the web page offers as its development wallet. */
export const VISITOR = new Wallet(VISITOR_KEY);

/** Writes the key of `VISITOR` to a file, for the commands that need an account. */
export function saveVisitor({ dataDir }: Layout): Ready["account"] {
  const keyFile = join(dataDir, "visitor.key");
  writeSecret(keyFile, VISITOR.privateKey);
  // `toHex` would drop the address's checksum.
  return { address: `0x${VISITOR.address.slice(2)}`, privateKey: toHex(fromHex(VISITOR.privateKey)), keyFile };
}

/** Returns the getting-started text: funded accounts and commands to copy. */
export function describeFirstSteps({ layout, l1Url, validators }: LocalNetwork): string {
  const { privateKey: bankKey, address: bank } = new Wallet(BANK_KEY);
  const [first, , other] = validators;
  const { keyFile } = saveVisitor(layout);
  const crema = cremaCommand();
  // `npm run` would write its banner into the pipe.
  const piped = crema.replace("npm run", "npm run --silent");
  const script = `
  # Confirm a transaction with the SDK, and verify the confirmation on L1:
  node_modules/.bin/node scripts/confirm.ts ${quoted(layout.networkFile)}`;
  return `
Accounts with ether on L1. Their keys are public, so use them for development only:
  ${bank}  ${bankKey}  deploys the contracts and mints stake tokens
  ${VISITOR.address}  ${VISITOR.privateKey}  has stake tokens, and is the page's development wallet

To try in another terminal, in this directory:
  export CREMA_NETWORK_FILE=${quoted(layout.networkFile)}
  export CREMA_ADDRESS_BOOK=${quoted(layout.addressBook)} CREMA_L1_URL=${l1Url} CREMA_ACCOUNT_KEY_FILE=${quoted(keyFile)}
  # Submit a transaction, read it back, and get a proof for L1:
  ${crema} submit --namespace 4242 --text hello
  ${crema} follow --namespace 4242 --from first --to latest
  ${piped} submit --namespace 4242 --text again --json | ${piped} prove
  # Lease bandwidth, and use it:
  ${crema} lease buy --namespace 4242 --rate 10kB/s --days 7 --out lease.json
  ${crema} submit --lease lease.json --text paid
  # Stake:
  ${crema} validator list
  ${crema} stake delegate --validator 1 --amount 100
  ${crema} stake show --owner ${VISITOR.address}
  ${crema} stake undelegate --validator 1 --amount 50     # prints a ticket to withdraw later
  ${crema} status --api-url ${first?.apiUrl ?? ""}${IS_PACKAGE ? "" : script}
  # Kill a validator. The others keep going, and it restarts after a few seconds:
  kill -9 ${String(other?.process?.pid ?? "")}
`;
}

/** Quotes a path for the shell, if it needs that. */
function quoted(path: string): string {
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}

/**
 * Prepares the staking demo by funding the development wallet and shortening the unbonding period. An earlier run may have
 * done either, so this looks at L1.
 */
export async function prepareStakingDemo({ book, l1 }: Network, unbondingSeconds?: number): Promise<void> {
  const { provider } = l1;
  const token = developmentTokenAt(book.token, await provider.getSigner(0));
  if ((await token.balanceOf(VISITOR.address)) === 0n) await mined(token.mint(VISITOR.address, VISITOR_TOKENS));
  const table = stakeTableAt(book.stakeTable, provider);
  const present = Number(await table.UNBONDING());
  const wanted = unbondingSeconds ?? (present > UNBONDING_SECONDS_MAX ? UNBONDING_SECONDS : present);
  // Patch the period in the bytecode, because the light client rejects anything under two weeks at deployment.
  const code = getBytes(await provider.getCode(book.stakeTable));
  for (const { start, length } of readCompiled("StakeTable").immutables["UNBONDING"] ?? []) {
    code.set(getBytes(toBeHex(wanted, length)), start);
  }
  await provider.send("anvil_setCode", [book.stakeTable, hexlify(code)]);
  if ((await table.UNBONDING()) !== BigInt(wanted)) throw new StartError("could not shorten the unbonding period");
}

/** Pays rewards, as rollups do once a day. */
export async function payRewards({ book, stakers }: Network, signal: AbortSignal): Promise<void> {
  const patron = await stakers.fundedWallet();
  const token = developmentTokenAt(book.token, patron);
  const table = stakeTableAt(book.stakeTable, patron);
  const pay = async (): Promise<void> => {
    const ids = Array.from({ length: Number(await table.validatorCount()) }, (_, index) => BigInt(index + 1));
    const pools = await Promise.all(ids.map((id) => table.validator(id)));
    const amounts = pools.map(({ assets }) => assets / REWARD_DIVISOR);
    const total = amounts.reduce((sum, amount) => sum + amount, 0n);
    await mined(token.mint(patron.address, total));
    await mined(token.approve(book.stakeTable, total));
    await mined(table.reward(ids, amounts));
  };
  while (!signal.aborted) {
    // A failed reward should not stop the network.
    await pay().catch(() => undefined);
    await sleep(systemClock, REWARD_MS);
  }
}
