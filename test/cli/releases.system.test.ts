import { writeFileSync } from "node:fs";
import { createServer } from "node:http";

import { getBytes, toBeHex } from "ethers";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { z } from "zod";

import { formatSignatureFile } from "../../src/cli/retire/signatureFile.ts";
import { genuineCode } from "../../src/l1/deployment/contractCode.ts";
import { requireGenuineContracts } from "../../src/l1/deployment/genuineContracts.ts";
import { findAttendance } from "../../src/l1/staking/notices.ts";
import * as UpgradeViews from "../../src/protocol/api/upgradeViews.ts";
import * as Retire from "../../src/protocol/Retire.ts";
import { CommitteeId, Height } from "../../src/protocol/scalars.ts";
import { keyPair } from "../contracts/support/bls.ts";
import { CAPACITY, Network, PRICE, recordOf } from "../contracts/support/network.ts";
import { create } from "../contracts/support/released.ts";
import { possession, TOKENS } from "../contracts/support/world.ts";
import { failureOf, serveEvm, type ServedEvm } from "../l1/servedEvm.ts";
import { nativeBls } from "../support/nativeBls.ts";
import { nextRules, upgradeStatus } from "../support/upgradeStatus.ts";

/** An address without a key, as a Safe has. */
const SAFE = "0x5afe00000000000000000000000000000000cafe";
const LEASE = ["lease", "buy", "--namespace", "901", "--rate", "10kB/s", "--days", "2"];
const batchSchema = z.object({
  version: z.literal("1.0"),
  chainId: z.literal("31337"),
  meta: z.object({ name: z.string() }),
  transactions: z.array(z.object({ to: z.string(), value: z.literal("0"), data: z.string() })),
});

let network: Network;
let l1: ServedEvm;

/** Has the contract account make the calls that a command prints, and returns how many there were. */
async function asSafe(...args: readonly string[]): Promise<number> {
  const { ethers, helpers } = network.world;
  const { transactions } = batchSchema.parse(await l1.crema(...args, "--calls-for", SAFE));
  await helpers.setBalance(SAFE, TOKENS);
  const safe = await ethers.getImpersonatedSigner(SAFE);
  for (const call of transactions) await safe.sendTransaction(call);
  await helpers.setBalance(SAFE, 0n);
  return transactions.length;
}

describe("with the contracts of release 0.1.0", () => {
  beforeAll(async () => {
    network = await Network.start(undefined, "released");
    const { ethers, stakeTable, lightClient } = network.world;
    const leases = await create(ethers, "released", "Leases", [stakeTable.target, lightClient.target, CAPACITY, PRICE]);
    l1 = await serveEvm(network, { leases });
  });
  afterAll(() => l1.close());

  it("the commands recognize them, and stake and lease as before", async () => {
    const staked = await l1.crema("stake", "delegate", "--validator", "1", "--amount", "5", ...l1.asOperator);
    expect(staked).toMatchObject({ amount: "5" });
    expect(staked).not.toHaveProperty("warnings");
    const { ticket } = await l1.crema("stake", "undelegate", "--validator", "1", "--amount", "2", ...l1.asOperator);
    const owned = await l1.crema("stake", "show", "--owner", network.world.operator.address);
    expect(owned).toMatchObject({ tickets: [{ ticket, amount: "2" }] });
    expect(await l1.crema("validator", "show", "--validator", "1")).toMatchObject({
      payWithheld: "0%",
      newKeyAt: null,
    });
    expect(await l1.crema(...LEASE, "--out", l1.at("lease.json"), ...l1.asOperator)).toMatchObject({ lease: "1" });
  });

  it("a lease whose event is gone is known only by its owner", async () => {
    l1.oldestLog = Infinity;
    const blind = await l1.crema("lease", "list").finally(() => (l1.oldestLog = 0));
    expect(blind["leases"]).toEqual([
      { lease: "1", owner: network.world.operator.address.toLowerCase(), state: "unknown" },
    ]);
    expect(String(blind["warnings"])).toContain("does not have all past events");
  });

  it("a further Leases contract sells beside them", async () => {
    const book = { number: 1, address: (await network.leases.getAddress()).toLowerCase(), deployedAtBlock: 1 };
    writeFileSync(l1.at("leases-1.json"), JSON.stringify(book));
    const further = ["--leases-book", l1.at("leases-1.json")];
    const lease = String(2n ** 32n + 1n);
    expect(await l1.crema(...LEASE, ...further, "--out", l1.at("further.json"), ...l1.asOperator)).toMatchObject({
      lease,
    });
    expect(await l1.crema("lease", "list", ...further)).toMatchObject({ leases: [{ lease }] });
    expect(await failureOf(l1.crema("lease", "refund", "--id", lease, ...l1.asOperator))).toContain("--leases-book");

    const listWith = (changes: object): Promise<string> => {
      writeFileSync(l1.at("leases-1.json"), JSON.stringify({ ...book, ...changes }));
      return failureOf(l1.crema("lease", "list", ...further));
    };
    expect(await listWith({ address: await network.leases.getAddress() })).toBe("it did not fail");
    expect(await listWith({ number: 2 })).toContain("but it is contract 1");
    for (const address of [SAFE, l1.book.leases]) expect(await listWith({ address })).toContain("is not a further");
  });

  it.each([
    [["validator", "answer", "--validator", "1", "--calls-for", SAFE], "removes no seats"],
    [["lease", "refund", "--id", "1", "--calls-for", SAFE], "refunds nothing"],
    [["retire", "status"], "cannot be retired"],
  ])("%j says that they lack it", async (args, reason) => {
    expect(await failureOf(l1.crema(...args))).toContain(reason);
  });
});

describe("with today's contracts", () => {
  let reset: () => Promise<Network>;
  beforeAll(async () => {
    reset = await Network.shared();
    l1 = await serveEvm(await reset());
  });
  beforeEach(async () => {
    network = await reset();
    l1.oldestLog = 0;
  });
  afterAll(() => l1.close());

  it("a forged Attendance is refused, because it could remove seats", async () => {
    const check = () => requireGenuineContracts(l1.client.provider, l1.book, genuineCode());
    expect(await check()).toBe("genuine");
    await network.world.helpers.setCode(String(await findAttendance(l1.client.provider, l1.book.stakeTable)), "0x00");
    expect(await failureOf(check())).toContain("is not the Attendance of this deployment");
  });

  it("a contract account gets every call of a step, needs no ether for that, and is left with no allowance", async () => {
    const { token, stakeTable, helpers } = network.world;
    await helpers.setCode(SAFE, "0x00");
    const delegate = ["stake", "delegate", "--validator", "2", "--amount", "7"];
    expect(await failureOf(asSafe(...delegate))).toContain("this requires 7");
    await token.mint(SAFE, 1_000n * TOKENS);
    expect(await asSafe(...delegate)).toBe(2);
    expect(await token.allowance(SAFE, stakeTable)).toBe(0n);
    expect(JSON.stringify(await l1.crema(...delegate, "--calls-for", SAFE, "--dry-run"))).toContain("you paid 7");
    expect(await asSafe("stake", "undelegate", "--validator", "2", "--all")).toBe(1);
    expect(await l1.crema("stake", "show", "--owner", SAFE)).toMatchObject({ stakes: [], tickets: [{ validator: 2 }] });
    expect(await failureOf(asSafe("seat", "leave", "--validator", "2"))).toContain("validator 2 belongs to");

    const buy = [...LEASE, "--out", l1.at("safe.json")];
    expect(await asSafe(...buy)).toBe(2);
    expect(await l1.crema(...buy, "--calls-for", SAFE)).toMatchObject({ lease: "1", owner: SAFE, recovered: true });
  });

  it("a lease that a contract account has bought is refunded, although its file was never completed", async () => {
    await network.world.token.mint(SAFE, 1_000n * TOKENS);
    await asSafe(...LEASE, "--out", l1.at("ordered.json"));
    await network.retire();
    expect(await asSafe("lease", "refund", "--lease", l1.at("ordered.json"))).toBe(1);
    expect(await network.world.token.balanceOf(SAFE)).toBe(1_000n * TOKENS);
  });

  it("LEASE-14: nothing is paid to a contract that the nodes' rules have dropped", async () => {
    const rules = nextRules({ leases: { original: false, added: [] } });
    const body = JSON.stringify(z.encode(UpgradeViews.upgradeStatus, upgradeStatus({ rules })));
    const node = createServer((_, response) => response.end(body));
    await new Promise<void>((resolve) => node.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void node.close());
    const nodeUrls = [`http://127.0.0.1:${String(z.object({ port: z.int() }).parse(node.address()).port)}`];
    writeFileSync(l1.at("network.json"), JSON.stringify({ ...l1.book, l1Url: l1.url, nodeUrls, epochLength: 100 }));
    const buy = [...LEASE, "--network", l1.at("network.json"), "--out", l1.at("dropped.json"), ...l1.asOperator];
    expect(await failureOf(l1.crema(...buy))).toContain("nodes would ignore this lease");
    expect(await network.leases.newest()).toBe(0n);
  });

  it("WORK-7: a silent validator is shown with its date, until its operator answers", async () => {
    await network.beginAttendance();
    const totals = recordOf([
      [10, 10],
      [10, 0],
      [10, 4],
      [10, 10],
    ]);
    await (await network.attendance()).prove(...(await network.endCommittee(totals)));
    const removableAt = new Date(Number((await network.now()) + 7n * 86_400n) * 1_000).toISOString();
    const show = (id: string) => l1.crema("validator", "show", "--validator", id);
    expect(await show("2")).toMatchObject({ payWithheld: "100%", removableAt });
    expect(await show("3")).toMatchObject({ payWithheld: "50%", removableAt: null });
    await l1.crema("validator", "answer", "--validator", "2", ...l1.asOperator);
    expect(await show("2")).toMatchObject({ payWithheld: "100%", removableAt: null });
  });

  it("delegators see a new key while they can still leave", async () => {
    const { world } = network;
    const key = keyPair("a thief's key");
    await world.stakeTable.setKey(1, key.packed, possession(world, key, world.operator.address));
    const owned = async () => JSON.stringify(await l1.crema("stake", "show", "--owner", world.operator.address));
    expect(await owned()).toContain("NEW KEY");
    await world.helpers.time.increase(2 * 86_400);
    expect(await owned()).not.toContain("NEW KEY");
  });

  it("END-6: signatures are collected and posted, and the remaining days of a lease are then refunded", async () => {
    const file = l1.at("retired.json");
    const { cost } = await l1.crema(...LEASE, "--out", file, ...l1.asOperator);
    const refund = () => l1.crema("lease", "refund", "--lease", file, ...l1.asOperator);
    expect(await failureOf(refund())).toContain("nothing to refund");
    // This committee's file refers to the keys in its predecessor's.
    await network.handOver();
    const { chainId, stakeTable, genesisHash } = l1.book;
    const sign = (seat: number, height = 200n, salt = genesisHash): string => {
      const retire = { height: Height(height), committee: CommitteeId(2n) };
      const secret = getBytes(toBeHex(network.committee.members[seat]?.secret ?? 7n, 32));
      const signature = nativeBls.sign(secret, Retire.digest(retire, { chainId: BigInt(chainId), stakeTable, salt }));
      const path = l1.at(`${String(seat)}-${String(height)}-${salt}.json`);
      writeFileSync(path, formatSignatureFile({ ...retire, key: nativeBls.publicKey(secret), signature }));
      return path;
    };
    const send = (...files: string[]) => l1.crema("retire", "send", "--signatures", ...files, ...l1.asOperator);
    const two = [sign(0), sign(3)];
    expect(await l1.crema("retire", "status", "--signatures", ...two)).toMatchObject({
      state: "running",
      signed: { isEnough: false, missing: [2, 3] },
    });
    expect(await failureOf(send(...two, sign(0)))).toContain("more than two thirds");
    expect(await failureOf(send(...two, sign(1, 300n)))).toContain("is for block 300");
    expect(await failureOf(send(...two, sign(9)))).toContain("not in committee 2");
    expect(
      await failureOf(send(...two, sign(1, 200n, Retire.hash({ height: Height(1n), committee: CommitteeId(1n) })))),
    ).toContain("another network");
    await network.world.helpers.time.increase(7_200);
    expect(JSON.stringify(await send(...two, sign(1), "--dry-run"))).toContain("the nodes may have passed block 200");
    expect(await send(...two, sign(1))).toMatchObject({ lastHeight: "200" });
    expect(await l1.crema("retire", "status", "--signatures", ...two)).toMatchObject({
      signed: { obstacle: "the deployment already ends at block 200" },
    });
    expect(await l1.crema("retire", "status")).toMatchObject({ state: "ending", lastHeight: "200" });

    await network.post({ height: 200n, nextCommittee: 2n });
    expect(await l1.crema("retire", "status")).toMatchObject({ state: "retired" });
    expect(await refund()).toMatchObject({ amount: cost, stillOwed: [] });
    expect(await failureOf(l1.crema(...LEASE, "--out", l1.at("late.json"), ...l1.asOperator))).toContain(
      "no leases are sold",
    );
  });

  it("ETH-21: leases are listed although their events are gone", async () => {
    await network.lease(1n, 2n);
    l1.oldestLog = Infinity;
    expect(await l1.crema("lease", "list")).toEqual({
      leases: [expect.objectContaining({ lease: "1", namespace: "4242" })],
    });
  });
});
