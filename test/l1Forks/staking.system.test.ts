import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { hexlify, NonceManager, parseEther, toQuantity, Wallet } from "ethers";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { z } from "zod";

import { constructions } from "../../deploy/constructions.ts";
import { estimateCreation } from "../../deploy/cost.ts";
import { deployNetwork } from "../../deploy/deployment.ts";
import { L1_FORKS } from "../../localnet/options.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { toHash } from "../../src/base/crypto/hash.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { withAccount } from "../../src/cli/staking/connection.ts";
import { quotePayment } from "../../src/cli/staking/gas.ts";
import { pay, spendingOf } from "../../src/cli/staking/payment.ts";
import { connectTo, mined } from "../../src/l1/account.ts";
import { developmentTokenAt } from "../../src/l1/contracts.ts";
import type { AddressBook } from "../../src/l1/deployment/addressBook.ts";
import { readHeader } from "../../src/l1/lightClient/blockHeader.ts";
import type { L1Client } from "../../src/l1/rpc/l1Client.ts";
import { allowanceOf, approvalOf } from "../../src/l1/staking/allowance.ts";
import { createValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import { settingsOf } from "../relayer/support/deployment.ts";
import { startProxy, type Proxy } from "../relayer/support/proxy.ts";
import { runCommand } from "../support/runCommand.ts";
import { BASE_FEE, CHAIN_ID, EvmChain } from "./evmChain.ts";
import { createEvmNode, serve } from "./evmNode.ts";

/** What geth 1.17.11 charges for a contract with 24,000 bytes of code. */
const GETH_CREATION_GAS = { osaka: 4_856_435n, amsterdam: 36_935_535n };
const OUTAGE_MS = 2_500;
const settings = settingsOf({ rotationInterval: 5, epochLength: 100n });

describe.each(L1_FORKS)("under %s", (fork) => {
  const directory = mkdtempSync(join(tmpdir(), "crema-forks-"));
  const [bank, user, poor] = [Wallet.createRandom(), Wallet.createRandom(), Wallet.createRandom()];
  const id = ["--validator", "1"];
  let chain: EvmChain;
  let server: Awaited<ReturnType<typeof serve>>;
  let proxy: Proxy;
  let client: L1Client;
  let book: AddressBook;

  function file(name: string, content: string): string {
    writeFileSync(join(directory, name), content, { mode: 0o600 });
    return join(directory, name);
  }

  /** Runs a command with the user's key file, and checks that all of its transactions together cost no more than it quoted. */
  async function crema(...args: readonly string[]): Promise<Record<string, unknown>> {
    const where = ["--address-book", file("book.json", JSON.stringify(book)), "--l1-url", proxy.url];
    const first = chain.blocks.length;
    const account = ["--account-key-file", file("user.key", user.privateKey), "--yes", "--json"];
    const { stdout, stderr } = await runCommand([...args, ...where, ...account]);
    const sent = chain.blocks.slice(first).flatMap(({ transactions }) => transactions);
    const signedFor = sent.reduce((sum, { transaction }) => sum + transaction.getUpfrontCost(), 0n);
    const quoted = parseEther(/at\s+most\s+([\d.]+)\s+ether/.exec(stderr)?.[1] ?? "0");
    expect(sent).not.toEqual([]);
    // The quote is rounded for display.
    expect(signedFor).toBeLessThanOrEqual(quoted + quoted / 100n);
    return z.record(z.string(), z.unknown()).parse(JSON.parse(stdout));
  }

  async function registration(name: string): Promise<readonly string[]> {
    const [keys, out] = [join(directory, name), join(directory, `${name}.json`)];
    const secrets = { random: systemRandom, password: "test", derivation: "pbkdf2" } as const;
    await createValidatorKeys({
      ...secrets,
      fileSystem: nodeFileSystem,
      directory: keys,
      bls: await createNativeBls(),
      genesis: book.genesisHash,
    });
    const whom = ["--operator", user.address, "--address", "/ip4/127.0.0.1/tcp/7000", "--out", out];
    const files = [
      "--key-password-file",
      file("password", "test\n"),
      "--address-book",
      file("book.json", JSON.stringify(book)),
    ];
    await runCommand(["register", "sign", "--key-dir", keys, ...files, ...whom]);
    return ["--registration", out];
  }

  /** The endpoint answers with HTTP 503 for a while, from the first request for `method` on. */
  function failFrom(method: string): void {
    proxy.refuse = (asked) => {
      if (asked !== method) return undefined;
      proxy.refuse = () => undefined;
      proxy.status = 503;
      setTimeout(() => (proxy.status = undefined), OUTAGE_MS);
      return undefined;
    };
  }

  beforeAll(async () => {
    const balances = new Map([bank, user].map(({ address }) => [address, parseEther("100")]));
    chain = await EvmChain.create(fork, balances);
    server = await serve(createEvmNode(chain, []));
    proxy = await startProxy(server.url);
    client = connectTo(proxy.url, CHAIN_ID);
    if (fork === "amsterdam") failFrom("eth_getTransactionReceipt");
    book = await deployNetwork(client, bank.connect(client.provider), settings, join(directory, "plan"));
    await mined(
      developmentTokenAt(book.token, bank.connect(client.provider)).mint(user.address, parseEther("1000000")),
    );
  });
  afterEach(() => {
    proxy.refuse = () => undefined;
    proxy.lie = () => undefined;
  });
  afterAll(async () => {
    client.close();
    await proxy.close();
    server.close();
    rmSync(directory, { recursive: true, force: true });
  });

  it("the test chain charges what geth charges", async () => {
    const { gasUsed } = await mined(bank.connect(client.provider).sendTransaction({ data: "0x615dc05ff3" }));
    expect(gasUsed).toBe(GETH_CREATION_GAS[fork]);
  });

  it("the deployment's estimate is close to its cost, and an account that lacks it sends nothing", async () => {
    const contracts = constructions(book, settings);
    const creations = chain.blocks.flatMap(({ transactions }) => transactions).slice(0, contracts.length);
    const used = creations.reduce((sum, { result }) => sum + result.totalGasSpent, 0n);
    let estimated = 0n;
    for (const contract of contracts) estimated += await estimateCreation(client.provider, bank.address, contract);
    expect(Math.abs(Number(estimated) / Number(used) - 1)).toBeLessThan(0.03);
    await chain.setBalance(poor.address, (used * BASE_FEE * 9n) / 10n);
    const deploying = deployNetwork(client, poor.connect(client.provider), settings, join(directory, "poor"));
    await expect(deploying).rejects.toThrow("a deployment costs about");
    expect(await client.provider.getTransactionCount(poor.address)).toBe(0);
  });

  it("a block's header is rebuilt from its fields", async () => {
    const { hash, block } = chain.head;
    const header = await readHeader((method, params) => client.provider.send(method, [...params]), toHash(hash));
    expect(header.rlp).toBe(hexlify(block.header.serialize()));
  });

  it("a user registers, delegates, rewards, undelegates, exits and withdraws, within the quoted fees", async () => {
    expect(await crema("register", "send", ...(await registration("first")))).toMatchObject({ validator: 1 });
    if (fork === "amsterdam") failFrom("eth_estimateGas");
    expect(await crema("stake", "delegate", ...id, "--amount", "1000")).toMatchObject({ amount: "1000" });
    await crema("validator", "set-profile", ...id, "--name", "Old Ferry", "--website", "oldferry.example");
    await crema("validator", "set-commission", ...id, "--commission", "8%");
    await crema("seat", "take", ...id);
    expect(await crema("stake", "reward", ...id, "--amount", "5")).toMatchObject({ amount: "5" });
    expect(await crema("stake", "undelegate", ...id, "--amount", "10")).toMatchObject({ ticket: 1 });
    await crema("stake", "transfer-ticket", "--ticket", "1", "--recipient", poor.address);
    await crema("validator", "exit", ...id);
    chain.aheadSeconds += BigInt(settings.parameters.stakeTable.unbonding) + 60n;
    await chain.mine([]);
    expect(await crema("stake", "withdraw", "--ticket", "1")).toMatchObject({ owner: poor.address, burned: "0" });
    await crema("validator", "withdraw-bond", ...id);
    const token = developmentTokenAt(book.token, client.provider);
    expect(await token.balanceOf(poor.address)).toBeGreaterThan(parseEther("9.99"));
    expect(await token.allowance(user.address, book.stakeTable)).toBe(0n);
  });

  it("payments work on a node without eth_simulateV1", async () => {
    proxy.refuse = (method) =>
      method === "eth_simulateV1" ? { code: -32601, message: "method not found" } : undefined;
    expect(await crema("register", "send", ...(await registration("second")))).toMatchObject({ validator: 2 });
    expect(await crema("stake", "delegate", "--validator", "2", "--amount", "150")).toMatchObject({ amount: "150" });
  });

  it.each(["a key file", "a wallet"])("%s revokes an approval that is still pending", async (kind) => {
    const options = { addressBook: file("book.json", JSON.stringify(book)), l1Url: proxy.url };
    await withAccount({ ...options, accountKeyFile: file("user.key", user.privateKey) }, async (account) => {
      const spending = spendingOf(account);
      const revocation = approvalOf(spending, 0n);
      // Nodes estimate at the newest block, where there is nothing to revoke yet.
      const idle = toQuantity(await client.provider.estimateGas({ ...revocation, from: user.address }));
      proxy.lie = (method, params) =>
        method === "eth_estimateGas" && JSON.stringify(params).includes(revocation.data) ? idle : undefined;
      const call = await account.table.delegate.populateTransaction(77, 5n, 1n);
      const { most, approvalMost } = await quotePayment(account, spending, call, 5n);
      const fee = { gas: most, approvalGas: approvalMost, prices: {} };
      // Like a browser wallet, this signer estimates the gas itself unless it is given a limit.
      const signer = kind === "a wallet" ? new NonceManager(account.signer) : account.signer;
      await expect(pay({ ...account, signer }, call, { amount: 5n }, { json: true, fee })).rejects.toThrow(
        "there is no validator 77",
      );
      expect(await allowanceOf(spending)).toBe(0n);
    });
  });
});
