import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Wallet } from "ethers";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";

import { deployNetwork } from "../../deploy/deployment.ts";
import { openChain } from "../../localnet/l1Node.ts";
import { networkOf } from "../../page/chain/network.ts";
import { Outbox, type OutboxStore } from "../../relayer/tx/outbox.ts";
import { encodeRecord, recordKey } from "../../relayer/tx/records.ts";
import { dropped, mined, newIntentRecord, newSlot } from "../../relayer/tx/transitions.ts";
import { toHex } from "../../src/base/codec/hex.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { hashBytes, keccakHash } from "../../src/base/crypto/hash.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { readAddressBook, readRemoteBook } from "../../src/l1/deployment/addressBook.ts";
import { encodeEventFile, readEventFile } from "../../src/l1/follower/eventFile.ts";
import { SwapRecords } from "../../src/marketMaker/records.ts";
import { parseRegistrationFile, signRegistration } from "../../src/node/setup/registration.ts";
import { exportKeys, importKeys } from "../../src/node/signer/keyTransfer.ts";
import { createValidatorKeys, openValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import { Checkpoints } from "../../src/opstack/chain/checkpoint.ts";
import * as Draft from "../../src/opstack/chain/draft.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { readNetworkFile } from "../../src/sdk/networkFile.ts";
import { swapId } from "../../src/sdk/swaps/contract.ts";
import { parseSwap, swapToJson } from "../../src/sdk/swaps/quote.ts";
import { header } from "../node/mesh/everyMessage.ts";
import { blockId, CHAIN, keyOf, OWNER, read, settingsEntry, settingsOf } from "../opstack/chain/namespace.ts";
import { settingsOf as deploymentSettingsOf } from "../relayer/support/deployment.ts";
import { CHAIN_ID, FIRST_KEY, startAnvil } from "../support/anvil.ts";
import { createMemoryStore } from "../support/memoryStore.ts";
import { ADDED, extended, extendedText } from "./extended.ts";

const HASH = keccakHash(Uint8Array.of(1));
const ADDRESS = `0x${"11".repeat(20)}` as const;
const addressesOf = (...names: string[]): object => Object.fromEntries(names.map((name) => [name, ADDRESS]));
const COMMON = { chainId: 1, deployedAtBlock: 1, ...addressesOf("lightClient", "confirmationVerifier", "swaps") };
const BOOK = { ...COMMON, genesisHash: HASH, ...addressesOf("stakeTable", "slasher", "outages", "leases", "token") };

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "crema-fields-"));
});
afterEach(() => {
  rmSync(folder, { recursive: true });
});

function fileWith(json: unknown): string {
  writeFileSync(join(folder, "file.json"), JSON.stringify(json));
  return join(folder, "file.json");
}

describe("unknown fields are ignored", () => {
  it("in address books", () => {
    expect(readAddressBook(fileWith(extended(BOOK)))).toEqual(BOOK);
    const remote = { ...COMMON, l1Block: ADDRESS };
    expect(readRemoteBook(fileWith(extended(remote)))).toEqual(remote);
    expect(() => readRemoteBook(fileWith(BOOK))).toThrow("l1Block");
  });

  it("in network.json, however long they are", () => {
    const network = { ...BOOK, l1Url: "http://l1.example", nodeUrls: ["http://node.example"], epochLength: 10 };
    expect(readNetworkFile(fileWith({ ...network, ...ADDED, notes: "x".repeat(100_000) }))).toEqual(network);
  });

  it("by the page, in a node's description of its network and in the visitor's address book", () => {
    const described = JSON.stringify(extended({ ...BOOK, epochLength: "10" }));
    const choices = { addressBook: JSON.stringify(extended(BOOK)), l1Url: "" };
    expect(networkOf(described, choices)).toEqual({ ...BOOK, epochLength: 10n });
  });

  it("in a cache or a snapshot of L1's events", async () => {
    const book = readAddressBook(fileWith(BOOK));
    const place = { blockNumber: 2n, blockHash: HASH, transactionHash: HASH, logIndex: 0 };
    const log = { address: ADDRESS, topics: [HASH], data: "0x", ...place };
    const events = { number: 3n, hash: HASH, height: Height(4n), logs: [log] };
    const later = { ...events, ...ADDED, logs: [{ ...log, ...ADDED }] };
    const file = join(folder, "l1-events");
    writeFileSync(file, encodeEventFile(book, later));
    expect(readFileSync(file, "utf8")).toContain("addedLater");
    expect(await readEventFile(file, book)).toEqual(events);
  });

  it("in a deployment's progress file", async () => {
    const anvil = await startAnvil();
    const client = openChain(anvil.url, CHAIN_ID);
    onTestFinished(async () => {
      client.close();
      await anvil.stop();
    });
    const plan = join(folder, "plan.json");
    const settings = deploymentSettingsOf({ epochLength: 10n, rotationInterval: 60 });
    const deploy = (): Promise<unknown> => deployNetwork(client, new Wallet(FIRST_KEY, anvil.provider), settings, plan);
    const book = await deploy();
    writeFileSync(plan, extendedText(readFileSync(plan, "utf8")));
    expect(await deploy()).toEqual(book);
  });

  it("in a key export with its keystores and records, and in a registration", async () => {
    const bls = await createNativeBls();
    const common = { fileSystem: nodeFileSystem, password: "pass", genesis: HASH, bls };
    const [from, to] = [join(folder, "from"), join(folder, "to")];
    const keys = await createValidatorKeys({ ...common, directory: from, random: systemRandom, derivation: "pbkdf2" });
    await importKeys({ ...common, directory: to }, extendedText(await exportKeys({ ...common, directory: from })));
    const imported = await openValidatorKeys(nodeFileSystem, to, common.password, bls);
    expect([imported.voting.secretKey, imported.transport]).toEqual([keys.voting.secretKey, keys.transport]);

    const place = { l1ChainId: 1, stakeTable: ADDRESS, address: "/dns4/v.example/tcp/7000" };
    const registration = signRegistration(bls, { keys, operator: ADDRESS, ...place });
    expect(parseRegistrationFile(JSON.stringify(extended(registration)), "file")).toEqual(registration);
  });

  it("in a swap's terms, and in the market maker's records", async () => {
    const secret = new Uint8Array(32).fill(7);
    const leg = { chainId: 1n, escrow: ADDRESS, payer: ADDRESS, payee: ADDRESS, token: ADDRESS, amount: 5n };
    const swap = { legs: [leg, leg] as const, key: keccakHash(secret), until: Height(9n) };
    expect(parseSwap(extended(swapToJson(swap)))).toEqual(swap);

    const store = createMemoryStore();
    const stored = extended({ swap: swapToJson(swap), secret: toHex(secret), nonce: 3, quotedAtMs: 4 });
    const value = Buffer.from(JSON.stringify(stored));
    await store.batch([{ kind: "put", key: hashBytes(swapId(swap)), value }], { sync: true });
    expect(await new SwapRecords(store).all()).toEqual([{ id: swapId(swap), swap, secret, nonce: 3, quotedAtMs: 4 }]);
  });

  it("in a sidecar's checkpoints", async () => {
    const file = join(folder, "checkpoints");
    const { checkpoints } = await Checkpoints.open(file, CHAIN);
    const { state } = read([5n, settingsEntry(settingsOf([keyOf(1), keyOf(2)]))]);
    for (const number of [99n, 100n]) {
      await checkpoints.take({ state: { ...state, head: blockId(number) }, outcome: undefined, header });
    }
    const body = extendedText(readFileSync(file, "utf8").split("\n")[1]!);
    writeFileSync(file, `${keccakHash(Buffer.from(body))}\n${body}\n`);
    const opened = await Checkpoints.open(file, CHAIN);
    expect(opened.ignored).toBeUndefined();
    expect(opened.checkpoints.newestNotAbove(100n)).toEqual(checkpoints.newestNotAbove(100n));
  });

  it("in a draft, but not in its settings, which the owner signs and every sidecar must read alike", () => {
    const settings = settingsOf([keyOf(1), keyOf(2)]);
    const draft = Draft.sign(
      { chain: CHAIN, present: undefined, settings, notes: [], signature: undefined },
      OWNER.seed,
    );
    expect(Draft.fromJson(extendedText(Draft.toJson(draft), ["settings"]))).toEqual(draft);
    expect(() => Draft.fromJson(extendedText(Draft.toJson(draft), ["forks"]))).toThrow("addedLater");
  });
});

it("the relayer's outbox keeps unknown fields in every store, even when it changes a record", async () => {
  const intent = {
    id: HASH,
    label: "a",
    group: "",
    rank: 1n,
    priority: 0,
    to: "0x00",
    data: "0x",
    gasMax: 1n,
    urgentAtMs: 0,
  };
  const fees = { maxFeePerGas: 2n, maxPriorityFeePerGas: 1n };
  const slot = { ...newSlot(0), attempts: [{ hash: HASH, raw: "0x02", fees, intentId: HASH, signedAtMs: 1 }] };
  const written = [newIntentRecord(intent, 0), slot].map(
    (each) => [recordKey(each), extendedText(encodeRecord(each))] as const,
  );
  const contents = [new Map(written), new Map<string, string>()];
  const stores = contents.map((content): OutboxStore => ({
    load: () => Promise.resolve(content),
    commit: (puts) => {
      for (const [key, text] of puts) content.set(key, text);
      return Promise.resolve();
    },
  }));
  const outbox = await Outbox.open(stores);
  const receipt = { hash: HASH, blockNumber: 1, blockHash: HASH, succeeded: true, gasUsed: 1n, feePerGas: 1n };
  await outbox.commit([dropped(outbox.intents()[0]!, "done"), mined(outbox.slots()[0]!, receipt)]);
  for (const content of contents) {
    expect([...content.values()].map((text): unknown => JSON.parse(text))).toMatchObject([
      { ...ADDED, state: "dropped", intent: ADDED },
      { ...ADDED, status: "mined", attempts: [{ ...ADDED, fees: ADDED }] },
    ]);
  }
});
