import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";

import { parseEther, Wallet } from "ethers";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { z } from "zod";

import { ROOT } from "../../localnet/tools.ts";
import { createNativeBls } from "../../src/base/crypto/blsNative.ts";
import { systemRandom } from "../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../src/base/storage/nodeFileSystem.ts";
import { withAccount } from "../../src/cli/staking/connection.ts";
import { pay } from "../../src/cli/staking/payment.ts";
import { developmentTokenAt, stakeTableAt, type StakeTable } from "../../src/l1/contracts.ts";
import { createValidatorKeys } from "../../src/node/signer/validatorKeys.ts";
import { startDeployedL1, type DeployedL1 } from "../l1/deployedL1.ts";
import { runCommand as run, type Output } from "../support/runCommand.ts";

const UNBONDING_SECONDS = 1_814_400;

let l1: DeployedL1;
let table: StakeTable;
let staker: Wallet;
let operator: Wallet;

function file(name: string, content: string): string {
  const path = join(l1.layout.dataDir, name);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

const where = (): readonly string[] => ["--address-book", l1.layout.addressBook, "--l1-url", l1.url];
const keyOf = (wallet: Wallet): readonly string[] => [
  "--account-key-file",
  file(`${wallet.address}.key`, `${wallet.privateKey}\n`),
];

/** Runs the command as a user of `wallet` who agrees to everything, and returns what it printed. */
async function crema(wallet: Wallet, ...args: readonly string[]): Promise<string> {
  return (await run([...args, ...where(), ...keyOf(wallet), "--yes"])).stdout;
}

async function look(...args: readonly string[]): Promise<string> {
  return (await run([...args, ...where()])).stdout;
}

const parse = (text: string): Record<string, unknown> => z.record(z.string(), z.unknown()).parse(JSON.parse(text));

/** Like `crema`, but returns the result as `--json` prints it. */
async function act(wallet: Wallet, ...args: readonly string[]): Promise<Record<string, unknown>> {
  return parse(await crema(wallet, ...args, "--json"));
}

/** Hides what differs from run to run, so that the rest of a text can be compared with its snapshot. */
function steady(text: string): string {
  return text
    .replaceAll(/\s+/g, " ")
    .replaceAll(/0x[0-9a-f]{40}/gi, "<address>")
    .replaceAll(/\d+ \w+ 20\d\d(,? \d+:\d+( UTC)?)?/g, "<date>")
    .replaceAll(/[\d.]+(%| ether| gwei)/g, "<number>$1")
    .replace(/(?<=which is )[\d.,]+/, "<number>")
    .trim();
}

/** Advances L1's clock. */
async function wait(seconds: number): Promise<void> {
  await l1.client.provider.send("evm_increaseTime", [seconds]);
  await l1.client.provider.send("evm_mine", []);
}

const allowance = (wallet: Wallet): Promise<bigint> =>
  developmentTokenAt(l1.book.token, l1.client.provider).allowance(wallet.address, l1.book.stakeTable);

async function fund(wallet: Wallet, tokens: string): Promise<void> {
  const bank = await l1.client.provider.getSigner(0);
  await (await developmentTokenAt(l1.book.token, bank).mint(wallet.address, parseEther(tokens))).wait();
}

let directories = 0;
async function makeKeys(): Promise<string> {
  directories += 1;
  const directory = join(l1.layout.dataDir, `keys-${String(directories)}`);
  await createValidatorKeys({
    fileSystem: nodeFileSystem,
    directory,
    bls: await createNativeBls(),
    genesis: l1.book.genesisHash,
    random: systemRandom,
    password: "test",
    derivation: "pbkdf2",
  });
  return directory;
}

/** Runs `register sign` offline and returns the file that it wrote. */
async function sign(wallet: Wallet, address: string): Promise<string> {
  const [keyDir, out] = [await makeKeys(), join(l1.layout.dataDir, `registration-${String(directories)}.json`)];
  const keys = ["--key-dir", keyDir, "--key-password-file", file("password", "test\n")];
  const whom = ["--operator", wallet.address, "--address", address, "--address-book", l1.layout.addressBook];
  await run(["register", "sign", ...keys, ...whom, "--out", out]);
  return out;
}

beforeAll(async () => {
  l1 = await startDeployedL1();
  table = stakeTableAt(l1.book.stakeTable, l1.client.provider);
  operator = await l1.stakers.fundedWallet();
  staker = await l1.stakers.fundedWallet();
  await fund(staker, "10000");
});
afterAll(() => l1.close());
afterEach(() => {
  vi.restoreAllMocks();
});

describe("an operator using only the CLI", () => {
  it("registers a validator, and leaves no approval behind", async () => {
    const registration = await sign(operator, "/dns4/v.example/tcp/7000");
    const send = ["register", "send", "--registration", registration];
    await expect(crema(staker, ...send)).rejects.toThrow("the registration is for");
    await expect(crema(operator, ...send)).rejects.toThrow(/this requires [\d,]+ DEVCREMA, but 0x\w+ has 0 DEVCREMA/);
    await fund(operator, "20000");
    expect(await act(operator, ...send, "--commission", "7.5%")).toMatchObject({
      validator: 1,
      operator: operator.address,
    });
    expect(await allowance(operator)).toBe(0n);
    expect((await table.validator(1)).commission).toBe(750n);
    await expect(crema(operator, ...send)).rejects.toThrow("a key can be registered only once");
  });

  it("gets no seat and no rewards without stake", async () => {
    expect(await look("seats")).toMatch(/^newest committee +none yet\nnext one due +now\n$/);
    const take = ["seat", "take", "--validator", "1"];
    await expect(crema(operator, ...take)).rejects.toThrow(
      /requires a stake of [\d,]+ DEVCREMA, but there is only 0 DEVCREMA/,
    );
    const reward = ["stake", "reward", "--validator", "1", "--amount", "1"];
    await expect(crema(staker, ...reward)).rejects.toThrow("gets no rewards");
  });

  it("rejects a key file that others can read, with the configuration exit code", () => {
    const [option = "", path = ""] = keyOf(operator);
    chmodSync(path, 0o644);
    const args = ["seat", "take", "--validator", "1", ...where(), option, path, "--json"];
    const ended = spawnSync(process.execPath, [join(ROOT, "src/cli/main.ts"), ...args], { encoding: "utf8" });
    chmodSync(path, 0o600);
    expect(ended.status).toBe(2);
    expect(JSON.parse(ended.stdout)).toMatchObject({ error: { type: "KeystoreError", fault: "permissions" } });
    expect(ended.stderr).toContain("chmod 600");
  });

  it("changes the commission, address and name, and sees the changes", async () => {
    const id = ["--validator", "1"];
    expect(await act(operator, "validator", "set-commission", ...id, "--commission", "3%")).toMatchObject({
      commission: "3%",
    });
    expect(await act(operator, "validator", "set-commission", ...id, "--commission", "8%")).toMatchObject({
      commission: "8%",
    });
    const moved = await sign(operator, "/dns4/new.example/tcp/7000");
    const announce = ["validator", "announce", ...id, "--registration", moved];
    const { stderr } = await run([...announce, ...where(), ...keyOf(operator), "--yes"]);
    const transportKey = String(parse(readFileSync(moved, "utf8"))["network"]).slice(2, 66);
    expect(stderr).toMatch(new RegExp(`address +/dns4/new.example/tcp/7000\ntransport key +${transportKey}`));
    const profile = ["validator", "set-profile", ...id, "--name", "Old Ferry", "--website"];
    expect(await act(operator, ...profile, "oldferry.example")).toMatchObject({
      name: "Old Ferry",
      website: "oldferry.example",
    });
    await expect(crema(operator, ...profile, "old ferry.example")).rejects.toThrow("is not a domain name");
    await expect(crema(staker, "validator", "exit", ...id)).rejects.toThrow(
      `validator 1 belongs to ${operator.address}, but you are using ${staker.address}`,
    );
    const shown = parse(await look("validator", "show", ...id, "--json"));
    expect(shown).toMatchObject({ operator: operator.address, commission: "3%", nextCommission: { commission: "8%" } });
    expect(await look("validator", "show", ...id)).toMatch(/commission +3%, rising to 8% on \d+ \w+ 20\d\d/);
    await expect(look("validator", "show", "--validator", "77")).rejects.toThrow("there is no validator 77");
  });
});

const delegate = ["stake", "delegate", "--validator", "1", "--amount"];

describe("a staker using only the CLI", () => {
  it("sees the risks, and signs nothing without confirming", async () => {
    const nobody = run([...delegate, "1500.5", ...where(), ...keyOf(staker)]);
    await expect(nobody).rejects.toThrow("there is no terminal to ask for confirmation, so add --yes");
    const { stderr } = await nobody.catch((error: unknown) => (error as { written: Output }).written);
    await expect(`${steady(stderr)}
`).toMatchFileSnapshot("../snapshots/delegation.txt");
    const dry = await run([...delegate, "1500.5", ...where(), ...keyOf(staker), "--dry-run", "--json"]);
    expect(parse(dry.stdout)).toMatchObject({
      dryRun: true,
      title: "Stake 1,500.5 DEVCREMA with Old Ferry (validator 1)",
    });
    expect([await table.sharesOf(staker.address, 1), await allowance(staker)]).toEqual([0n, 0n]);
  });

  it.each([
    ["Sign and send it?", "n", delegate.concat("2"), false],
    ["Sign and send it?", "y", delegate.concat("2"), true],
    ["You cannot undo this.", "y", ["validator", "exit", "--validator", "1"], false],
  ])("is asked: %s %s", async (question, answer, command, isDone) => {
    const terminal = Object.assign(new PassThrough(), { isTTY: true });
    vi.spyOn(process, "stdin", "get").mockReturnValue(terminal as unknown as typeof process.stdin);
    const { isTTY } = process.stderr;
    process.stderr.isTTY = true;
    terminal.write(`${answer}\n`);
    const wallet = command[0] === "stake" ? staker : operator;
    const done = await run([...command, ...where(), ...keyOf(wallet)]).catch((error: unknown) => error as Error);
    process.stderr.isTTY = isTTY;
    if (done instanceof Error) expect(done.message).toBe("nothing was sent: you did not confirm");
    else expect(done.stderr).toContain(question);
    expect(done instanceof Error).toBe(!isDone);
  });

  it("does not send if the account sent another transaction during the prompt", async () => {
    const terminal = Object.assign(new PassThrough(), { isTTY: true });
    vi.spyOn(process, "stdin", "get").mockReturnValue(terminal as unknown as typeof process.stdin);
    const { isTTY } = process.stderr;
    process.stderr.isTTY = true;
    const running = run([...delegate, "3", ...where(), ...keyOf(staker)]).catch((error: unknown) => error as Error);
    await vi.waitFor(() => {
      expect(terminal.listenerCount("data"), "somebody asks").toBe(1);
    }, 60_000);
    await (await staker.sendTransaction({ to: staker.address })).wait();
    terminal.write("y\n");
    const done = await running;
    process.stderr.isTTY = isTTY;
    expect(done).toMatchObject({
      message: expect.stringContaining("has sent another transaction in the meantime") as unknown,
    });
  });

  it("delegates with a permit, and is warned about a repeated payment", async () => {
    const json = [...where(), ...keyOf(staker), "--yes", "--json"];
    const first = parse((await run([...delegate, "100", ...json])).stdout);
    expect(first).toMatchObject({ validator: 1, owner: staker.address, amount: "100" });
    expect(first["transaction"]).toMatch(/^0x[0-9a-f]{64}$/);
    expect(await allowance(staker)).toBe(0n);
    const again = await run([...delegate, "100", ...where(), ...keyOf(staker), "--dry-run"]);
    expect(again.stderr.replace(/\s+/g, " ")).toMatch(
      new RegExp(`you paid 100 DEVCREMA .* ago, in transaction ${String(first["transaction"])}`),
    );
  });

  it("approves the exact amount if the token has no permits, and revokes it if the call fails", async () => {
    const { provider } = l1.client;
    const code = await provider.getCode(l1.book.token);
    // The selector of DOMAIN_SEPARATOR().
    await provider.send("anvil_setCode", [l1.book.token, code.replace("3644e515", "ffffffff")]);
    await crema(staker, ...delegate, "50");
    expect(await allowance(staker)).toBe(0n);
    const sent = await provider.getTransactionCount(staker.address);
    await provider.send("anvil_setCode", [l1.book.token, code]);
    await crema(staker, ...delegate, "51");
    expect(await provider.getTransactionCount(staker.address)).toBe(sent + 1);
    await expect(crema(staker, ...delegate, "999999")).rejects.toThrow("this requires 999,999 DEVCREMA");

    vi.spyOn(process.stderr, "write").mockReturnValue(true);
    const [, accountKeyFile = ""] = keyOf(staker);
    await withAccount({ addressBook: l1.layout.addressBook, l1Url: l1.url, accountKeyFile }, async (account) => {
      const call = await account.table.delegate.populateTransaction(77, 5n, 1n);
      const paying = pay(account, call, { amount: 5n }, { json: true });
      await expect(paying).rejects.toThrow("there is no validator 77");
      // The contract skips the reward for this validator without reverting.
      const reward = await account.table.reward.populateTransaction([77], [5n]);
      const giving = pay(account, reward, { amount: 5n }, { json: true });
      await expect(giving).rejects.toThrow("took no tokens");
    });
    expect(await provider.getTransactionCount(staker.address)).toBe(sent + 6);
    expect(await allowance(staker)).toBe(0n);
  });

  it("pays no more than the quoted fee, and sends nothing after Ctrl-C", async () => {
    const { provider } = l1.client;
    vi.spyOn(process.stderr, "write").mockReturnValue(true);
    const [, accountKeyFile = ""] = keyOf(staker);
    await withAccount({ addressBook: l1.layout.addressBook, l1Url: l1.url, accountKeyFile }, async (account) => {
      const call = await account.table.delegate.populateTransaction(1, 5n, 1n);
      const prices = { type: 2, maxFeePerGas: 7_000_000_001n, maxPriorityFeePerGas: 3n };
      const { hash } = await pay(
        account,
        call,
        { amount: 5n },
        { json: true, fee: { gas: 400_000n, approvalGas: 100_000n, prices } },
      );
      expect(await provider.getTransaction(hash)).toMatchObject(prices);
      const sent = await provider.getTransactionCount(staker.address);
      const dear = pay(
        account,
        call,
        { amount: 5n },
        { json: true, fee: { gas: 30_000n, approvalGas: 10_000n, prices } },
      );
      await expect(dear).rejects.toThrow("higher than quoted");
      const stopped = pay(account, call, { amount: 5n }, { json: true, stop: AbortSignal.abort() });
      await expect(stopped).rejects.toThrow("nothing was sent");
      expect(await provider.getTransactionCount(staker.address)).toBe(sent);
    });
  });

  it("undelegates, waits, and withdraws; a ticket can be given away", async () => {
    const undelegate = ["stake", "undelegate", "--validator", "1"];
    await expect(crema(staker, ...undelegate)).rejects.toThrow("either --amount or --all");
    const { ticket, amount } = await act(staker, ...undelegate, "--amount", "10.25");
    expect([ticket, Number(amount)]).toEqual([1, 10.25]);
    await crema(staker, ...undelegate, "--amount", "3");
    const [other, transfer] = [Wallet.createRandom().address, ["stake", "transfer-ticket", "--ticket", "2"]];
    expect(await act(staker, ...transfer, "--recipient", other)).toMatchObject({ ticket: 2, owner: other });
    await expect(crema(staker, ...transfer, "--recipient", other)).rejects.toThrow(`ticket 2 belongs to ${other}`);
    const shown = parse(await look("stake", "show", "--owner", staker.address, "--json"));
    expect(shown).toMatchObject({ stakes: [{ validator: 1, slash: null }], tickets: [{ ticket: 1, amount }] });
    const withdraw = ["stake", "withdraw", "--ticket", "1"];
    await expect(crema(staker, ...withdraw)).rejects.toThrow(/this is not possible until \d+ \w+ 20\d\d/);
    await wait(UNBONDING_SECONDS);
    expect(await act(staker, ...withdraw)).toMatchObject({ paid: amount, burned: "0" });
    await expect(crema(staker, ...withdraw)).rejects.toThrow("there is no ticket 1");
  });

  it("can stop waiting for a transaction without losing track of it", async () => {
    const { provider } = l1.client;
    await provider.send("evm_setAutomine", [false]);
    const mined = await provider.getTransactionCount(staker.address);
    const running = crema(staker, ...delegate, "7").catch((error: unknown) => error);
    // An earlier signal would cancel the command before it has sent anything.
    await expect
      .poll(() => provider.getTransactionCount(staker.address, "pending"), { timeout: 60_000 })
      .toBeGreaterThan(mined);
    process.emit("SIGINT");
    const stopped = await running;
    expect(stopped).toMatchObject({ name: "NotMinedError", transaction: expect.stringMatching(/^0x/) as unknown });
    await expect(crema(staker, ...delegate, "7")).rejects.toThrow("or you will pay twice");
    await provider.send("evm_setAutomine", [true]);
    await provider.send("evm_mine", []);
  });

  it("names a transaction whose broadcast got no response, and revokes it if it is an approval", async () => {
    const { provider } = l1.client;
    vi.spyOn(process.stderr, "write").mockReturnValue(true);
    const [, accountKeyFile = ""] = keyOf(staker);
    const sent = await provider.getTransactionCount(staker.address);
    await provider.send("evm_setAutomine", [false]);
    const realFetch = fetch;
    let broadcasts = 0;
    vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
      const response = await realFetch(url, init);
      if (typeof init?.body !== "string" || !init.body.includes("eth_sendRawTransaction")) return response;
      broadcasts += 1;
      // The client repeats a broadcast after most failures, but not after this status.
      if (broadcasts === 1) return new Response("", { status: 413 });
      await provider.send("evm_mine", []);
      return response;
    });
    const failure = await withAccount(
      { addressBook: l1.layout.addressBook, l1Url: l1.url, accountKeyFile },
      async (account) => {
        const call = await account.table.delegate.populateTransaction(1, 5n, 1n);
        return pay(account, call, { amount: 5n }, { json: true });
      },
    ).catch((error: unknown) => error);
    await provider.send("evm_setAutomine", [true]);
    await provider.send("evm_mine", []);
    expect(await allowance(staker)).toBe(0n);
    const { transaction } = z.object({ name: z.literal("NotMinedError"), transaction: z.string() }).parse(failure);
    expect(await provider.getTransaction(transaction)).toMatchObject({ nonce: sent });
  });

  it("reads the terms from an L1 node that has no old states", async () => {
    const oldest = Number(await l1.client.provider.send("eth_blockNumber", [])) - 1;
    const realFetch = fetch;
    vi.spyOn(globalThis, "fetch").mockImplementation((url, init) => {
      if (typeof init?.body !== "string") return realFetch(url, init);
      // anvil rejects a future block with the same error as a block whose state it lacks.
      const body = init.body.replace(/(?<=\},")0x[0-9a-f]+(?="\])/g, (tag) =>
        Number(tag) < oldest ? "0xffffff" : tag,
      );
      return realFetch(url, { ...init, body });
    });
    expect(await look("validator", "show", "--validator", "1")).toContain("a slash now");
  });

  it("pays only genuine Crema contracts", async () => {
    const other = "0x00000000000000000000000000000000000000ff";
    const code = await l1.client.provider.getCode(l1.book.stakeTable);
    const forged = (book: object): readonly string[] => [
      ...["--address-book", file("forged.json", JSON.stringify({ ...l1.book, ...book }))],
      ...["--l1-url", l1.url, ...keyOf(staker), "--yes"],
    ];
    const pay = (book: object): Promise<Output> => run([...delegate, "1", ...forged(book)]);
    await expect(pay({ stakeTable: other })).rejects.toThrow(`there is no contract at ${other}`);
    // Change one jump target.
    await l1.client.provider.send("anvil_setCode", [other, code.replace("5b", "00")]);
    await expect(pay({ stakeTable: other })).rejects.toThrow(`${other} is not the StakeTable of this version`);
    await expect(pay({ token: other })).rejects.toThrow("the stake table's token is");
    // The code is correct, but the contracts' history is unknown.
    const { provider } = l1.client;
    const copies = { stakeTable: "ee", slasher: "dd", lightClient: "cc" } as const;
    const copied = Object.entries(copies).map(([name, digits]) => ({
      original: l1.book[name as keyof typeof copies],
      name,
      address: `0x${digits.repeat(20)}`,
    }));
    for (const { original, address } of copied) {
      const own = copied.reduce(
        (all, each) => all.replaceAll(each.original.slice(2), each.address.slice(2)),
        await provider.getCode(original),
      );
      await provider.send("anvil_setCode", [address, own]);
    }
    const book = Object.fromEntries(copied.map(({ name, address }) => [name, address]));
    await expect(pay(book)).rejects.toThrow(`that created 0x${"ee".repeat(20)} with this version's code`);
    expect(await allowance(staker)).toBe(0n);
  });
});

describe("a network with a committee", () => {
  it("needs four seats to form a committee", async () => {
    await crema(staker, "stake", "delegate", "--validator", "1", "--amount", "1000");
    expect(await act(operator, "seat", "take", "--validator", "1")).toMatchObject({
      validator: 1,
      seat: expect.any(Number) as unknown,
    });
    await expect(crema(staker, "rotate")).rejects.toThrow(
      "a committee needs 4 validators with a seat, but there are only 1",
    );
    for (const port of [7001, 7002, 7003]) await l1.validator(port);
    expect(await act(staker, "rotate")).toMatchObject({ committee: 1, members: 4 });
    const { validators } = parse(await look("validator", "list", "--json")) as { validators: { validator: number }[] };
    expect(validators.map(({ validator }) => validator)).toEqual([1, 2, 3, 4]);
    await crema(operator, "validator", "set-profile", "--validator", "1", "--name", "N0rthwind");
    const similar = await run([...delegate, "1", ...where(), ...keyOf(staker), "--dry-run"]);
    expect(similar.stderr).toContain("its name looks like that of validator 2");
    expect(await look("validator", "list", "--sort", "commission")).toMatch(/^validator +name +stake .*\n\d/);
  });

  it.each(["SIGTERM", "SIGHUP"] as const)("revokes an approval after %s, even without a terminal", async (signal) => {
    const { provider } = l1.client;
    const sent = await provider.getTransactionCount(staker.address);
    await provider.send("evm_setAutomine", [false]);
    const args = ["stake", "reward", "--validator", "2", "--amount", "1", ...where(), ...keyOf(staker), "--yes"];
    const child = spawn(process.execPath, [join(ROOT, "src/cli/main.ts"), ...args]);
    const exited = once(child, "exit");
    const untilSent = (count: number): Promise<void> =>
      vi.waitFor(async () => {
        expect(await provider.getTransactionCount(staker.address, "pending")).toBe(sent + count);
      }, 60_000);
    try {
      await untilSent(1);
      child.stderr.destroy();
      child.kill(signal);
      await untilSent(2);
    } finally {
      await provider.send("evm_setAutomine", [true]);
      await provider.send("evm_mine", []);
    }
    expect(await exited).toEqual([1, null]);
    expect(await allowance(staker)).toBe(0n);
  });

  it("shows a slash until it is settled, and returns the remaining stake", async () => {
    const { provider } = l1.client;
    await provider.send("anvil_impersonateAccount", [l1.book.slasher]);
    await provider.send("anvil_setBalance", [l1.book.slasher, "0xde0b6b3a7640000"]);
    const { keyHash } = await table.validator(1);
    const slasher = stakeTableAt(l1.book.stakeTable, await provider.getSigner(l1.book.slasher));
    const hit = await act(staker, "stake", "undelegate", "--validator", "1", "--amount", "100");
    await (await slasher.slash(keyHash, operator.address)).wait();

    // The penalty is at its cap, which is just over 10%.
    const transfer = ["stake", "transfer-ticket", "--ticket", String(hit["ticket"]), "--recipient", operator.address];
    expect(await crema(staker, ...transfer, "--dry-run", "--json")).toMatch(
      /"you give away":"8\d[.\d]* DEVCREMA.*slashed/,
    );
    await crema(staker, ...transfer);
    expect(await look("stake", "show", "--owner", operator.address)).toMatch(/ticket \d+ +8\d[.\d]* DEVCREMA.*SLASHED/);

    const show = ["stake", "show", "--owner", staker.address];
    expect(await look(...show)).toMatch(/SLASHED: slashed on .*, and loses \d+(\.\d+)?% of its stake/);
    const all = ["stake", "undelegate", "--validator", "1", "--all"];
    await expect(crema(staker, ...all)).rejects.toThrow("after `settle`, its stake can be undelegated");
    await expect(crema(staker, "settle", "--validator", "1")).rejects.toThrow("this is not possible until");
    await wait(UNBONDING_SECONDS);
    expect(await look(...show)).toContain("`settle --validator 1` applies the penalty");
    expect(Number((await act(staker, "settle", "--validator", "1"))["burned"])).toBeGreaterThan(0);
    const { ticket } = await act(staker, ...all);
    expect(await act(staker, "stake", "withdraw", "--ticket", String(ticket))).toMatchObject({ owner: staker.address });
  });

  it("a validator exits, and gets its bond back after the unbonding period", async () => {
    const registration = await sign(operator, "/ip4/127.0.0.1/tcp/7000");
    await crema(operator, "register", "send", "--registration", registration);
    const id = ["--validator", "5"];
    expect(await act(operator, "validator", "exit", ...id)).toMatchObject({ validator: 5 });
    await expect(crema(operator, "validator", "exit", ...id)).rejects.toThrow("exited on");
    await expect(crema(staker, "validator", "withdraw-bond", ...id)).rejects.toThrow("this is not possible until");
    await wait(UNBONDING_SECONDS);
    expect(await crema(staker, "validator", "withdraw-bond", ...id)).toContain(`${operator.address} received`);
  });
});
