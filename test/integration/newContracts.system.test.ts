/** Walks through docs/operating/new-contracts.md: one network retires, and its successor starts on the same L1. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { parseEther, type Wallet } from "ethers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { z } from "zod";

import { deployNetwork } from "../../deploy/deployment.ts";
import { contractSettings } from "../../localnet/deployment.ts";
import { createLayout, writeCluster, type Layout } from "../../localnet/layout.ts";
import { localClusterConfig } from "../../localnet/localCluster.ts";
import { freePorts } from "../../localnet/ports.ts";
import { writeNetworkFile } from "../../localnet/savedNetwork.ts";
import { createStakers } from "../../localnet/stakers.ts";
import { PORTS_PER_VALIDATOR, ValidatorSet } from "../../localnet/validatorSet.ts";
import { expectPresent } from "../../src/base/runtime/assert.ts";
import { mined } from "../../src/l1/account.ts";
import { attendanceAt, confirmationVerifierAt, developmentTokenAt } from "../../src/l1/contracts.ts";
import { findAttendance } from "../../src/l1/staking/notices.ts";
import { requestHealth } from "../../src/node/admin/adminClient.ts";
import * as Header from "../../src/protocol/Header.ts";
import type { Confirmation } from "../../src/protocol/lightclient/confirmation.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import type { Client } from "../../src/sdk/client.ts";
import { lightClientCheckpoints } from "../../src/sdk/l1/l1Checkpoints.ts";
import { clientFromNetworkFile } from "../../src/sdk/networkFile.ts";
import { nativeBls } from "../support/nativeBls.ts";
import { runCommand } from "../support/runCommand.ts";
import { startTestNetwork, TIMEOUT_MS, type TestNetwork } from "./testNetwork.ts";

/** The signatures must reach L1 within two epochs, before the nodes reach the last block. */
const EPOCH_LENGTH = 40;
const NAMESPACE = NamespaceId(4242n);
const UNBONDING_SECONDS = 21 * 86_400;
const WAIT = { timeout: 120_000, interval: 250 };
const statusSchema = z.object({ state: z.string(), checkpoint: z.coerce.bigint(), committee: z.coerce.bigint() });

let old: TestNetwork;
let successor: Layout;
let successors: ValidatorSet;
let staker: Wallet;
let client: Client;
let confirmation: Confirmation;
let lastHeight = 0n;
let ticket = "";

const at = (name: string): string => join(old.layout.dataDir, name);

async function json(args: readonly string[]): Promise<Record<string, unknown>> {
  return z.record(z.string(), z.unknown()).parse(JSON.parse((await runCommand([...args, "--json"])).stdout));
}

const on = ({ addressBook }: Layout, ...args: readonly string[]) =>
  json([...args, "--address-book", addressBook, "--l1-url", old.l1Url]);
const status = async () => statusSchema.parse(await on(old.layout, "retire", "status"));

function as(wallet: Wallet): readonly string[] {
  writeFileSync(at(wallet.address), wallet.privateKey, { mode: 0o600 });
  return ["--account-key-file", at(wallet.address), "--yes"];
}

async function confirm(through: Client, text: string): Promise<Confirmation> {
  const { hash } = await through.submit(NAMESPACE, new TextEncoder().encode(text));
  return expectPresent(await through.confirmation(NAMESPACE, hash), "a confirmation");
}

beforeAll(async () => {
  old = await startTestNetwork({ epochLength: EPOCH_LENGTH, clusterChanges: { protocolVersion: 2 }, savesL1: false });
  client = await old.client(0);
  staker = await old.stakers.fundedWallet();
  await mined(developmentTokenAt(old.book.token, staker).mint(staker.address, parseEther("1000")));
}, TIMEOUT_MS);
afterAll(() => old.close());

describe("a move to new contracts", { timeout: TIMEOUT_MS }, () => {
  it("begins with a network that has stake, a lease, a confirmed transaction and proven attendance", async () => {
    await on(old.layout, "stake", "delegate", "--validator", "1", "--amount", "100", ...as(staker));
    confirmation = await confirm(client, "on the old network");
    const { provider } = old.l1;
    const attendance = attendanceAt(
      expectPresent(await findAttendance(provider, old.book.stakeTable), "Attendance"),
      provider,
    );
    await expect.poll(() => attendance.provenCommittee(), WAIT).toBeGreaterThan(0n);
    const terms = ["--namespace", "4242", "--rate", "10kB/s", "--days", "2", "--out", at("lease.json")];
    expect(await on(old.layout, "lease", "buy", ...terms, ...as(staker))).toHaveProperty("lease");
  });

  it("END-6: three of four operators sign the last block, and a staker posts their signatures", async () => {
    // Without its relayer, L1 keeps the installed committee however long the signing takes.
    await old.relayer.process()?.stop();
    await old.chain.mine(2);
    const { committee } = await status();
    const { height } = await requestHealth(old.layout.nodeDir(expectPresent(old.validators[0], "a validator").name));
    lastHeight = (height / BigInt(EPOCH_LENGTH) + 3n) * BigInt(EPOCH_LENGTH);
    const signed = ["--height", String(lastHeight), "--committee", String(committee), "--yes"];
    const files: string[] = [];
    for (const { name } of old.validators.slice(1)) {
      const out = at(`${name}.retirement`);
      files.push(out);
      const sign = ["retire", "sign", "--data-dir", old.layout.nodeDir(name), ...signed, "--out", out];
      expect((await runCommand(sign)).stderr).toContain(old.book.genesisHash);
    }
    const sent = await on(old.layout, "retire", "send", "--signatures", ...files, ...as(staker));
    expect(sent).toMatchObject({ lastHeight: String(lastHeight) });
    old.relayer.start();
  });

  it("END-5, HOUSE-17: the nodes stop at that block and say why, and the relayer retires the light client", async () => {
    await expect.poll(status, WAIT).toMatchObject({ state: "retired", checkpoint: lastHeight });
    for (const { name } of old.validators) {
      const ended = { height: lastHeight, problems: [{ code: "retired" }] };
      await expect.poll(() => requestHealth(old.layout.nodeDir(name)), WAIT).toMatchObject(ended);
    }
  });

  it("END-2, END-3: the rollup can still prove its transaction, and gets its lease back", async () => {
    const { book, l1 } = old;
    const checkpoints = lightClientCheckpoints({
      provider: l1.provider,
      lightClient: book.lightClient,
      deployedAtBlock: 0,
    });
    const { block, namespace, transaction } = await client.proveTransaction(confirmation, checkpoints);
    const verify = confirmationVerifierAt(book.confirmationVerifier, l1.provider).getFunction("verifyTransaction");
    await expect(verify.staticCall(block, namespace, transaction)).resolves.toBeDefined();
    await on(old.layout, "lease", "refund", "--lease", at("lease.json"), ...as(staker));
    expect(await developmentTokenAt(book.token, l1.provider).balanceOf(staker.address)).toBe(parseEther("900"));
  });

  it("operators exit, and start a successor with the same token that names the last block", async () => {
    const { header } = expectPresent(await client.finalization({ kind: "latest" }), "the last block");
    expect(header.height).toBe(lastHeight);
    ticket = String(
      (await on(old.layout, "stake", "undelegate", "--validator", "1", "--all", ...as(staker)))["ticket"],
    );
    for (const [index, { operator, process }] of old.validators.entries()) {
      await on(old.layout, "validator", "exit", "--validator", String(index + 1), ...as(operator));
      await process?.stop();
    }
    await old.relayer.process()?.stop();

    successor = createLayout(at("next"));
    const predecessor = { genesisHash: old.book.genesisHash, height: Number(lastHeight), block: Header.hash(header) };
    writeCluster(successor, localClusterConfig(Date.now(), EPOCH_LENGTH, { protocolVersion: 2, predecessor }));
    const { cluster, parameters } = contractSettings(successor);
    const settings = { cluster, parameters: { ...parameters, token: old.book.token } };
    const book = await deployNetwork(old.l1, await old.l1.provider.getSigner(0), settings, at("next.plan"));
    writeFileSync(successor.addressBook, JSON.stringify(book));
    successors = new ValidatorSet({
      layout: successor,
      book,
      bls: nativeBls,
      l1Url: old.l1Url,
      processes: old.processes,
      progress: { step: () => undefined, event: () => undefined, note: () => undefined },
      stakers: await createStakers(old.l1.provider, book),
      ports: await freePorts(4 * PORTS_PER_VALIDATOR),
      apiPort: undefined,
    });
    await successors.formFirstCommittee(4);
    await Promise.all(successors.members.map((validator) => successors.start(validator)));
    const urls = { l1Url: old.l1Url, nodeUrls: successors.apiUrls, relayerUrl: undefined };
    writeNetworkFile(successor, { ...urls, epochLength: EPOCH_LENGTH, ...book });

    const moved = await confirm(await clientFromNetworkFile(successor.networkFile), "on the new network");
    expect(moved.header.committee).toBe(1n);
  });

  it("END-3: after 21 days, the stake moves over, and the bonds come back", async () => {
    for (const { process } of successors.members) await process?.stop();
    await old.chain.skip(UNBONDING_SECONDS);
    await old.chain.mine(1);
    expect(await on(old.layout, "stake", "withdraw", "--ticket", ticket, ...as(staker))).toMatchObject({ burned: "0" });
    await on(successor, "stake", "delegate", "--validator", "2", "--amount", "999", ...as(staker));
    expect(await on(successor, "stake", "show", "--owner", staker.address)).toMatchObject({
      stakes: [{ validator: 2 }],
    });
    const bond = await on(old.layout, "validator", "withdraw-bond", "--validator", "1", ...as(staker));
    expect(bond).toMatchObject({ amount: "10", operator: old.validators[0]?.operator.address });
    expect(await status()).toMatchObject({ state: "retired", checkpoint: lastHeight });
  });
});
