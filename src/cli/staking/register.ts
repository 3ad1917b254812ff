import { fromHex, toHex, type Hex } from "../../base/codec/hex.ts";
import { ConfigError } from "../../base/config/configTable.ts";
import { readTextFile } from "../../base/config/textFile.ts";
import { busy } from "../../base/program/terminal.ts";
import { writeFileDurably } from "../../base/storage/durableFile.ts";
import { readAddressBook } from "../../l1/deployment/addressBook.ts";
import { decodeNetworkField } from "../../node/network/networkField.ts";
import { readKeys } from "../../node/setup/identity.ts";
import { openBls } from "../../node/setup/openBls.ts";
import { parseRegistrationFile, signRegistration, type RegistrationFile } from "../../node/setup/registration.ts";
import { percent } from "../output/format.ts";
import { report, type ReportOptions } from "../output/report.ts";
import type { Account, AccountOptions } from "./connection.ts";
import { toMultiaddr } from "./nodeAddress.ts";
import type { Plan } from "./plan.ts";
import { unbondingOf } from "./terms.ts";

interface SignOptions extends ReportOptions {
  readonly keyDir: string;
  readonly keyPasswordFile: string;
  readonly operator: Hex;
  readonly address: string;
  readonly addressBook: string;
  readonly out: string;
}

interface SendOptions extends AccountOptions {
  readonly registration: string;
  readonly commission: number;
}

export async function sign(options: SignOptions): Promise<void> {
  const { operator } = options;
  const address = toMultiaddr(options.address);
  const book = readAddressBook(options.addressBook);
  const bls = await openBls();
  const registration = signRegistration(bls, {
    keys: await busy("Opening the keys", readKeys(options, bls), options),
    operator,
    l1ChainId: book.chainId,
    stakeTable: book.stakeTable,
    address,
  });
  writeFileDurably(options.out, `${JSON.stringify(registration, null, 2)}\n`);
  const { keyHash } = registration;
  report(options, {
    text: `registration for key ${keyHash} written to ${options.out}`,
    value: { keyHash, operator, file: options.out },
  });
}

/** Reads a registration. Throws if it was signed for another account or other contracts. */
export function readRegistration(path: string, { address, book }: Account): RegistrationFile {
  const registration = parseRegistrationFile(readTextFile(path), path);
  if (registration.stakeTable !== book.stakeTable || registration.l1ChainId !== book.chainId) {
    throw new ConfigError([`${path} was signed for another stake table or chain`]);
  }
  if (address.toLowerCase() !== registration.operator) {
    throw new ConfigError([`the registration is for ${registration.operator}, but the account is ${address}`]);
  }
  return registration;
}

/** Describes where other nodes will look for the validator, and how they will recognize it. */
export function networkTerms(network: Hex): Plan["terms"] {
  const { address, transportKey } = decodeNetworkField(fromHex(network));
  return [
    ["address", address],
    ["transport key", toHex(transportKey).slice(2)],
  ];
}

export async function planRegistration(account: Account, options: SendOptions): Promise<Plan> {
  const { table, token, stakes, address } = account;
  const { key, keyHash, possession, network } = readRegistration(options.registration, account);
  const terms = await stakes.terms();
  const bond = token.exact(terms.bond);
  const commission = percent(options.commission / 10_000);
  return {
    title: `Register a validator with a bond of ${bond}`,
    terms: [
      ["voting key", `${keyHash} (hash)`],
      ...networkTerms(network),
      ["operator", `${address}: only this account can manage the validator, and gets the bond back`],
      [
        "commission",
        `you keep ${commission} of the rewards. You can lower it immediately, or raise it in ${unbondingOf(terms)}`,
      ],
      ["bond returned", `${unbondingOf(terms)} after \`validator exit\``],
      [
        "you can lose",
        "the whole bond if the validator signs conflicting votes, so never run two nodes with the same key",
      ],
      ["for a seat", `it also needs a stake of ${token.show(terms.minSeatStake)}, which anyone can delegate`],
    ],
    call: await table.register.populateTransaction(key, [...possession], options.commission, network),
    payment: { amount: terms.bond },
    afterCalls: "Afterwards, `validator list --json` shows the validator's number beside its operator.",
    event: "ValidatorRegistered",
    done: (event) => ({
      text: `You have registered validator ${event("id")}.`,
      value: { validator: Number(event("id")), operator: address, keyHash, bond: token.plain(terms.bond), commission },
    }),
  };
}
