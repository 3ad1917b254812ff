import { dirname } from "node:path";

import { describe, expect, it, onTestFinished, vi } from "vitest";

import { describeStatus as describeRelayer } from "../../relayer/describeStatus.ts";
import { describeMembers, showMembers } from "../../src/cli/node/members.ts";
import { showStatus } from "../../src/cli/node/status.ts";
import { showSignerStatus } from "../../src/cli/opStack/status.ts";
import { openAdminSocket } from "../../src/node/admin/adminSocket.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { service } from "../support/programWorld.ts";
import { unusedPath } from "../support/secretFiles.ts";

/** What a command prints to a terminal, or to a pipe. */
async function printed(to: "terminal" | "pipe", command: () => Promise<void>): Promise<string> {
  const { isTTY } = process.stdout;
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  process.stdout.isTTY = to === "terminal";
  try {
    await command();
    return write.mock.calls.map(([text]) => String(text)).join("");
  } finally {
    process.stdout.isTTY = isTTY;
    write.mockRestore();
  }
}

const HASH = `0x${"ab".repeat(32)}`;
const ADDRESS = `0x${"11".repeat(20)}`;

describe("crema status", () => {
  const status = {
    genesisHash: HASH,
    l1ChainId: "1",
    stakeTable: ADDRESS,
    validator: "2",
    height: "700",
    hash: HASH,
    timestamp: String(Date.now() - 600_000),
    epoch: "8",
    view: "3",
    committee: "4",
    oldestHeight: "1",
    l1Number: "90",
    peers: 1,
    mempool: { transactions: 2, bytes: 1_536 },
    notReady: "It is catching up.",
    epochLength: "100",
    limits: {
      transactionBytesMax: 2_097_152,
      transactionsMax: 4_096,
      namespacesMax: 1_024,
      payloadBytesMax: 8_388_608,
    },
  };

  it("speaks to a person, with units and dates", async () => {
    const apiUrl = await service(() => status);
    const text = await printed("terminal", () => showStatus({ apiUrl }));
    expect(text).toMatch(/^The node of validator 2 is not ready\. It is catching up\.\n/);
    expect(text).toMatch(/newest block +700, 10 minutes old \(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\)/);
    expect(text).toMatch(/waiting +2 transactions, 1\.5 KiB\ntransaction limit +2 MiB/);
  });

  it("prints for scripts what the first release did", async () => {
    const apiUrl = await service(() => status);
    expect(await printed("terminal", () => showStatus({ apiUrl, json: true }))).toBe(`${JSON.stringify(status)}\n`);
    const lines = (await printed("pipe", () => showStatus({ apiUrl }))).trimEnd().split("\n");
    expect(lines).toHaveLength(Object.keys(status).length);
    expect(lines).toContain("height           700");
    expect(lines).toContain('mempool          {"transactions":2,"bytes":1536}');
  });

  it("shows the fields as they are if it does not understand them", async () => {
    const apiUrl = await service(() => ({ height: "7" }));
    expect(await printed("terminal", () => showStatus({ apiUrl }))).toBe("height           7\n");
  });
});

describe("crema members", () => {
  const members = [
    { address: null, connected: false, validator: 12 },
    { address: "/dns4/v.example/tcp/7000", connected: true, validator: 3 },
  ];

  it("gives numbers to a person, and to scripts what the first release did", async () => {
    const dataDir = dirname(unusedPath("socket"));
    const socket = await openAdminSocket(dataDir, {
      members: () => members,
      signResume: () => Promise.resolve(undefined),
      health: () => ({ height: Height(7n), duty: "observer", isVoting: false, problems: [] }),
    });
    onTestFinished(() => socket.close());
    expect(await printed("terminal", () => showMembers({ dataDir }))).toMatch(
      /connected to 1 of 2 other members.*\n3 +\/dns4\S+ +connected\n12 +unknown +not connected\n/s,
    );
    expect(await printed("pipe", () => showMembers({ dataDir }))).toBe(
      "unknown                   not connected\n/dns4/v.example/tcp/7000  connected\n",
    );
    expect(await printed("terminal", () => showMembers({ dataDir, json: true }))).toBe(
      '{"members":[{"address":null,"connected":false},{"address":"/dns4/v.example/tcp/7000","connected":true}]}\n',
    );
  });

  it("shows the names that it has", () => {
    expect(describeMembers(members, new Map([[3, "Old Ferry"]]))).toMatch(/\n3 +Old Ferry +\/dns4/);
  });
});

describe("crema op-signer status", () => {
  it("prints a sentence, or JSON", async () => {
    const status = { status: "Signing block 7.", ready: true, signed: "6" };
    const url = await service((route) => (route.endsWith("readyz") ? status : undefined));
    expect(await printed("pipe", () => showSignerStatus({ url }))).toBe("Signing block 7.\n");
    expect(await printed("pipe", () => showSignerStatus({ url, json: true }))).toBe(`${JSON.stringify(status)}\n`);
  });
});

describe("the relayer's status", () => {
  const chain = {
    role: "active",
    draining: false,
    l1: { height: "90", committee: "4" },
    finalized: { height: "97" },
    costPerDay: { ether: "0.001234567", transactions: 12 },
    endpoints: [{ url: "https://l1.example", healthy: false, limited: false, lastError: "timed out" }],
    transactions: { pending: 1, final: 11 },
    jobs: { failed: 0 },
  };

  it("names every problem and every chain", () => {
    const otherChains = { 8453: { ...chain, role: "standby" } };
    const status = { ...chain, ready: false, problems: ["no ether"], address: ADDRESS, queue: "redis", otherChains };
    expect(describeRelayer(status)?.split("\n").slice(0, 12)).toEqual([
      `The relayer is not ready. Its account is ${ADDRESS}, and its queue is redis.`,
      "- no ether",
      "",
      "On L1, it is active.",
      "  posted block  90, with committee 4",
      "  final block   97",
      "  cost per day  0.00123 ether (transactions: 12)",
      "  transactions  1 pending, 11 final",
      "  jobs          none",
      "  endpoint      https://l1.example is failing: timed out",
      "",
      "On chain 8453, it is on standby.",
    ]);
  });

  it("leaves an error as it is", () => {
    expect(describeRelayer({ statusCode: 404 })).toBeUndefined();
  });
});
