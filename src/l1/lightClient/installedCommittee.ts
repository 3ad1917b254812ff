import { bytesToNumberBE } from "@noble/curves/utils.js";
import type { Provider } from "ethers";

import { fromHex, toHex } from "../../base/codec/hex.ts";
import { keyHash, PUBLIC_KEY_BYTES } from "../../base/crypto/bls.ts";
import type { Hash } from "../../base/crypto/hash.ts";
import * as Committee from "../../protocol/Committee.ts";
import { ValidatorId, type CommitteeId } from "../../protocol/scalars.ts";
import { lightClientAt, stakeTableAt } from "../contracts.ts";
import type { AddressBook } from "../deployment/addressBook.ts";
import { L1DataError } from "../rpc/l1Errors.ts";
import { mapInBatches, numbersFrom } from "../rpc/ranges.ts";
import { KEY_COUNT_AT, KEYS_AT } from "./installation.ts";

/** The rest of the layout in `CommitteeFile.sol`. */
const CREATED_AT = 1;
const SIZE_AT = 7;
const ADDRESS_BYTES = 20;

/** What the stake table commits to. The members have no addresses. */
export type InstalledCommittee = Pick<Committee.Committee, "createdAt" | "members">;

/**
 * Reads committees from the light client's files, so it needs no events. It remembers the files and the keys' owners, because
 * committees share most of them.
 */
export class InstalledCommittees {
  readonly #provider: Provider;
  readonly #book: Pick<AddressBook, "stakeTable" | "lightClient">;
  readonly #files = new Map<string, Uint8Array>();
  readonly #owners = new Map<Hash, ValidatorId>();

  constructor(provider: Provider, book: Pick<AddressBook, "stakeTable" | "lightClient">) {
    this.#provider = provider;
    this.#book = book;
  }

  /** Undefined if there is no such committee, or if nobody has installed its keys. */
  async read(id: CommitteeId): Promise<InstalledCommittee | undefined> {
    const { commitment } = await stakeTableAt(this.#book.stakeTable, this.#provider).committee(id);
    const account = await lightClientAt(this.#book.lightClient, this.#provider).fileOf(commitment);
    if (BigInt(account) === 0n) return undefined;
    const file = await this.#fileAt(account);
    const members = await mapInBatches(numbersFrom(0, (file[SIZE_AT] ?? 0) - 1), (at) => this.#memberOf(file, at));
    const committee = { createdAt: bytesToNumberBE(file.subarray(CREATED_AT, SIZE_AT)), members };
    if (Committee.commitment(committee) === commitment) return committee;
    throw new L1DataError(`the file of committee ${String(id)} does not match its commitment in the stake table`);
  }

  async #memberOf(file: Uint8Array, index: number): Promise<Committee.Member> {
    const size = file[SIZE_AT] ?? 0;
    const lists = file.subarray(KEYS_AT + (file[KEY_COUNT_AT] ?? 0) * PUBLIC_KEY_BYTES);
    const [source = 0, number = 0] = lists.subarray(2 * (size + index));
    const addressAt = 4 * size + (source - 1) * ADDRESS_BYTES;
    const holder =
      source === 0 ? file : await this.#fileAt(toHex(lists.subarray(addressAt, addressAt + ADDRESS_BYTES)));
    const keyAt = KEYS_AT + number * PUBLIC_KEY_BYTES;
    const key = holder.slice(keyAt, keyAt + PUBLIC_KEY_BYTES);
    const weight = bytesToNumberBE(lists.subarray(2 * index, 2 * index + 2));
    return { validator: await this.#ownerOf(keyHash(key)), weight, key, transportKey: new Uint8Array(), address: "" };
  }

  async #fileAt(account: string): Promise<Uint8Array> {
    const file = this.#files.get(account.toLowerCase()) ?? fromHex(await this.#provider.getCode(account));
    if (file.length < KEYS_AT) throw new L1DataError(`${account} is not a committee file`);
    this.#files.set(account.toLowerCase(), file);
    return file;
  }

  async #ownerOf(hash: Hash): Promise<ValidatorId> {
    const table = stakeTableAt(this.#book.stakeTable, this.#provider);
    const owner = this.#owners.get(hash) ?? ValidatorId((await table.keyOf(hash)).id);
    this.#owners.set(hash, owner);
    return owner;
  }
}
