import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { freePorts } from "../../../localnet/ports.ts";
import { keyHash } from "../../../src/base/crypto/bls.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import { sleep, systemClock } from "../../../src/base/runtime/clock.ts";
import { readFrames, writeFrame } from "../../../src/base/runtime/frames.ts";
import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { createIdentity } from "../../../src/node/network/certificate.ts";
import { openLocalKeys, type LocalKeys } from "../../../src/node/signer/localKeys.ts";
import { CUT_OFF_MS, RemoteKeys } from "../../../src/node/signer/remoteKeys.ts";
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  MESSAGE_BYTES_MAX,
  REQUESTS_MAX,
} from "../../../src/node/signer/remoteMessages.ts";
import type { Signer } from "../../../src/node/signer/signer.ts";
import {
  connectToSigner,
  HANDSHAKES_MAX,
  listenForNodes,
  signerAddress,
  type SignerAddress,
  type SignerListener,
} from "../../../src/node/signer/signerAddress.ts";
import { NODES_MAX, SignerService, UNREADY_MS } from "../../../src/node/signer/signerService.ts";
import { createValidatorKeys } from "../../../src/node/signer/validatorKeys.ts";
import { CommitteeId, Epoch, View } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import { manualClock } from "../../support/manualClock.ts";

const bls = await createNativeBls();
const genesis = keccakHash(Buffer.from("genesis"));
const domain = { chainId: 1n, stakeTable: `0x${"11".repeat(20)}` as const, salt: genesis };
const SECRET = systemRandom.bytes(32);
const [A, B] = [keccakHash(Buffer.from("a")), keccakHash(Buffer.from("b"))] as const;
const notarize = (view: bigint, block = A): Vote.Vote => Vote.notarize(Epoch(1n), View(view), block);
const resume = { kind: "resume", epoch: Epoch(9n), block: A, committee: CommitteeId(2n) } as const;

let directory: string;
let keys: LocalKeys;
let service: SignerService;
let listener: SignerListener;
let isResumeAllowed: boolean;
const nodes: RemoteKeys[] = [];

const freePort = async (): Promise<number> => (await freePorts(1))[0] ?? 0;

/** An in-process stand-in for the signer process. */
async function serve(address: SignerAddress): Promise<void> {
  keys = await openLocalKeys({
    fileSystem: nodeFileSystem,
    directory: join(directory, "keys"),
    password: "pass",
    domain,
    bls,
    clock: systemClock,
    logger: silentLogger,
  });
  service = new SignerService({
    keys,
    genesis,
    clock: systemClock,
    logger: silentLogger,
    isAllowed: () => Promise.resolve(isResumeAllowed),
    onFatal: (error) => {
      throw error;
    },
  });
  listener = await listenForNodes(address, (link) => service.accept(link), silentLogger);
}

async function stop(): Promise<void> {
  service.close();
  await listener.close();
  await keys.close();
}

function node(address: SignerAddress, of = genesis, logger = silentLogger): RemoteKeys {
  const connecting = {
    clock: systemClock,
    random: systemRandom,
    logger,
    genesis: of,
    isReady: () => true,
  };
  const remote = new RemoteKeys({ ...connecting, connect: (events) => connectToSigner(address, events) });
  nodes.push(remote);
  return remote;
}

async function signerOf(remote: RemoteKeys): Promise<Signer> {
  await expect.poll(() => remote.signers().length).toBeGreaterThan(0);
  const [signer] = remote.signers();
  if (signer === undefined) throw new Error("no key");
  return signer;
}

const codeOf = async (signer: Signer, message: Parameters<Signer["sign"]>[0]): Promise<string> => {
  const result = await signer.sign(message);
  return result.ok ? "signed" : result.refusal.code;
};

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "crema-signer-"));
  isResumeAllowed = false;
  await createValidatorKeys({
    fileSystem: nodeFileSystem,
    directory: join(directory, "keys"),
    password: "pass",
    genesis,
    bls,
    random: systemRandom,
    derivation: "pbkdf2",
  });
});

afterEach(async () => {
  for (const remote of nodes.splice(0)) remote.close();
  await stop();
  rmSync(directory, { recursive: true });
});

describe("a remote signer", () => {
  it.each(["a Unix socket", "TLS"])(
    "returns valid signatures over %s, and refuses messages that its record forbids",
    async (kind) => {
      const text = kind === "TLS" ? `127.0.0.1:${String(await freePort())}` : join(directory, "signer.sock");
      const address = await signerAddress(text, SECRET);
      await serve(address);
      const signer = await signerOf(node(address));
      const result = await signer.sign(notarize(1n));
      expect(result.ok && bls.verify(signer.publicKey, Vote.digest(notarize(1n), domain), result.signature)).toBe(true);
      expect(await codeOf(signer, notarize(1n))).toBe("signed");
      expect(await codeOf(signer, notarize(1n, B))).toBe("contradiction");
      expect(await signer.observe(notarize(1n))).toBe(true);
      expect(signer.refusalIn(Epoch(1n))).toBeUndefined();
    },
  );

  it("SIGN-8: is disabled by an unrecorded signature, and notifies its nodes", async () => {
    const address = await signerAddress(join(directory, "signer.sock"), undefined);
    await serve(address);
    const signer = await signerOf(node(address));
    expect(await signer.observe(notarize(7n))).toBe(false);
    expect(await codeOf(signer, notarize(8n))).toBe("disabled");
    await expect.poll(() => signer.refusalIn(Epoch(1n))?.code).toBe("disabled");
  });

  it("SIGN-11: signs a resume only once it is allowed at the signer, and re-signs it without asking", async () => {
    const address = await signerAddress(join(directory, "signer.sock"), undefined);
    await serve(address);
    const signer = await signerOf(node(address));
    expect(await codeOf(signer, resume)).toBe("unconfirmed");
    isResumeAllowed = true;
    expect(await codeOf(signer, resume)).toBe("signed");
    isResumeAllowed = false;
    expect(await codeOf(signer, resume)).toBe("signed");
    expect(await codeOf(signer, { ...resume, epoch: Epoch(10n) })).toBe("unconfirmed");
    await expect.poll(() => signer.resumed()?.epoch).toBe(9n);
  });

  it("SIGN-10: has one active node, and fails over immediately when it disconnects", async () => {
    const address = await signerAddress(join(directory, "signer.sock"), undefined);
    await serve(address);
    const first = node(address);
    const one = await signerOf(first);
    const second = node(address);
    const two = await signerOf(second);
    expect([first.isStandby(), second.isStandby()]).toEqual([false, true]);
    expect([await codeOf(one, notarize(1n)), await codeOf(two, notarize(1n))]).toEqual(["signed", "standby"]);
    let changes = 0;
    second.onChange(() => (changes += 1));
    first.close();
    await expect.poll(() => second.isStandby()).toBe(false);
    expect(changes).toBe(1);
    expect([await codeOf(two, notarize(1n, B)), await codeOf(two, notarize(2n))]).toEqual(["contradiction", "signed"]);
  });

  it("SIGN-10: fails over if the active node stays unready for too long", async () => {
    await serve(await signerAddress(join(directory, "signer.sock"), undefined));
    const clock = manualClock();
    const isActive: boolean[] = [];
    const ports = { keys, genesis, clock, logger: silentLogger, isAllowed: () => Promise.resolve(false) };
    const judged = new SignerService({ ...ports, onFatal: () => undefined });
    const [first, second] = [0, 1].map((name) => {
      const send = (bytes: Uint8Array): void => {
        const response = decodeResponse(bytes);
        if (response.type === "status") isActive[name] = response.isActive;
      };
      const { received } = judged.accept({ send, close: () => undefined });
      return (isReady: boolean) => {
        received(encodeRequest({ type: "alive", node: String(name), isReady }));
      };
    });
    const pass = (ms: number, ...areReady: readonly [boolean, boolean]): boolean[] => {
      for (let passed = 0; passed < ms; passed += 1_000) {
        first?.(areReady[0]);
        second?.(areReady[1]);
        clock.advance(1_000);
      }
      return isActive;
    };
    expect(pass(2 * UNREADY_MS, false, false), "nobody is better").toEqual([true, false]);
    expect(pass(1_000, true, true)).toEqual([true, false]);
    expect(pass(UNREADY_MS - 2_000, false, true), "a short outage is tolerated").toEqual([true, false]);
    expect(pass(4_000, false, true)).toEqual([false, true]);
    expect(pass(UNREADY_MS - 4_000, true, false), "the next node gets the same grace period").toEqual([false, true]);
    expect(pass(2 * UNREADY_MS, true, true)).toEqual([false, true]);
  });

  it("can go down: its node stops signing, and resumes when it is back", async () => {
    const address = await signerAddress(join(directory, "signer.sock"), undefined);
    await serve(address);
    const signer = await signerOf(node(address));
    await stop();
    await expect.poll(() => signer.refusalIn(Epoch(1n))?.code).toBe("unreachable");
    expect(await codeOf(signer, notarize(1n))).toBe("unreachable");
    await serve(address);
    await expect.poll(() => signer.refusalIn(Epoch(1n))).toBeUndefined();
    expect(await codeOf(signer, notarize(1n))).toBe("signed");
  });

  it("is rejected if it belongs to a different network", async () => {
    const address = await signerAddress(join(directory, "signer.sock"), undefined);
    await serve(address);
    const reasons: unknown[] = [];
    const remote = node(address, A, {
      ...silentLogger,
      error: (_message, fields) => void reasons.push(fields?.["reason"]),
    });
    await expect.poll(() => reasons).toContainEqual(expect.stringContaining("a different network"));
    expect([remote.signers(), remote.isStandby(), remote.isReachable()]).toEqual([[], true, false]);
  });

  it("cannot block its node by leaving requests unanswered", async () => {
    await serve(await signerAddress(join(directory, "signer.sock"), undefined));
    const clock = manualClock();
    const record = { disabled: null, awaitsPeers: true, epochFloor: Epoch(0n), resumed: null };
    const publicKey = keys.signers()[0]?.publicKey ?? new Uint8Array();
    let isSilent = false;
    let asked = 0;
    const remote = new RemoteKeys({
      clock,
      random: systemRandom,
      logger: silentLogger,
      genesis,
      isReady: () => true,
      connect: ({ received, closed }) => ({
        send: (bytes) => {
          const request = decodeRequest(bytes);
          if (request.type !== "alive") asked += 1;
          else if (!isSilent) {
            received(encodeResponse({ type: "status", genesis, isActive: true, keys: [{ publicKey, record }] }));
          }
        },
        close: closed,
      }),
    });
    nodes.push(remote);
    const pass = (): void => {
      for (let ms = 0; ms < CUT_OFF_MS + 1_000; ms += 250) clock.advance(250);
    };
    clock.advance(1_000);
    const signer = await signerOf(remote);
    const signing = codeOf(signer, notarize(1n));
    const observing = Array.from({ length: 2 * REQUESTS_MAX }, () => signer.observe(notarize(2n)));
    expect(asked, "more requests would close the connection").toBeLessThan(REQUESTS_MAX);
    pass();
    expect([await signing, new Set(await Promise.all(observing))]).toEqual(["unreachable", new Set([true])]);
    expect(remote.isReachable()).toBe(true);
    isSilent = true;
    pass();
    await signer.confirmEpoch(Epoch(1n));
    expect(await signer.observe(notarize(3n))).toBe(true);
  });

  it("SIGN-13: accepts TLS connections only from clients with the same secret", async () => {
    const text = `127.0.0.1:${String(await freePort())}`;
    await serve(await signerAddress(text, SECRET));
    const stranger = node(await signerAddress(text, systemRandom.bytes(32)));
    // A client that has no certificate and does not verify the signer's key.
    const socket = connectTls({ host: "127.0.0.1", port: Number(text.split(":")[1]), rejectUnauthorized: false });
    const closed = new Promise((resolve) => socket.once("close", resolve));
    socket.on("error", () => undefined);
    socket.write("hello");
    await closed;
    expect(stranger.signers()).toEqual([]);
    expect((await signerOf(node(await signerAddress(text, SECRET)))).publicKey).toEqual(keys.signers()[0]?.publicKey);
  });

  it("closes connections that send invalid messages, and limits the number of nodes", async () => {
    const path = join(directory, "signer.sock");
    await serve(await signerAddress(path, undefined));
    const open = () => {
      const socket = connect(path);
      let frames = 0;
      readFrames(socket, MESSAGE_BYTES_MAX, () => {
        frames++;
      });
      socket.on("error", () => undefined);
      return {
        closed: new Promise((resolve) => socket.once("close", resolve)),
        isAnswered: () => frames > 0,
        isOpen: () => !socket.destroyed,
        send: (text: string) => {
          writeFrame(socket, Buffer.from(text));
        },
      };
    };
    const key = keyHash(keys.signers()[0]?.publicKey ?? new Uint8Array());
    const bad = [
      "{}",
      "no JSON",
      JSON.stringify({ type: "sign", number: 0, key, message: { kind: "nullify", epoch: "1", view: 1 } }),
      " ".repeat(MESSAGE_BYTES_MAX + 1),
    ];
    for (const text of bad) {
      const connection = open();
      connection.send(text);
      await connection.closed;
    }
    const many = Array.from({ length: NODES_MAX }, open);
    many.forEach(({ send }, index) => send(JSON.stringify({ type: "alive", node: `node ${index}`, isReady: true })));
    await expect.poll(() => many.every(({ isAnswered }) => isAnswered())).toBe(true);
    await open().closed;
    expect(many.filter(({ isOpen }) => isOpen())).toHaveLength(NODES_MAX);
  });

  it("stays reachable during a flood of unauthenticated connections", async () => {
    const text = `127.0.0.1:${String(await freePort())}`;
    await serve(await signerAddress(text, SECRET));
    const port = Number(text.split(":")[1]);
    const strangers = Array.from({ length: 2 * HANDSHAKES_MAX }, () => {
      return connect(port, "127.0.0.1").on("error", () => undefined);
    });
    await Promise.all(strangers.map((socket) => new Promise((resolve) => socket.once("connect", resolve))));
    const remote = node(await signerAddress(text, SECRET));
    await signerOf(remote);
    expect(remote.isReachable()).toBe(true);
    // The node must not have had to wait for the strangers' handshakes to time out.
    expect(strangers.filter(({ destroyed }) => !destroyed).length).toBeGreaterThanOrEqual(HANDSHAKES_MAX - 1);
    for (const socket of strangers) socket.destroy();
  });

  it("does not buffer without limit for a node that never reads its responses", async () => {
    const path = join(directory, "signer.sock");
    await serve(await signerAddress(path, undefined));
    const socket = connect(path).on("error", () => undefined);
    const closed = new Promise((resolve) => socket.once("close", resolve));
    for (let sent = 0; sent < 20_000 && !socket.destroyed; sent++) {
      writeFrame(socket, Buffer.from('{"type":"alive","node":"a","isReady":true}'));
      if (sent % 100 === 0) await sleep(systemClock, 0);
    }
    await closed;
  });

  it("does not replace an existing file or another signer's socket", async () => {
    const [path, file] = [join(directory, "signer.sock"), join(directory, "addresses.json")];
    writeFileSync(file, "{}");
    await serve(await signerAddress(path, undefined));
    for (const taken of [path, file]) {
      const address = await signerAddress(taken, undefined);
      const listening = listenForNodes(address, (link) => service.accept(link), silentLogger);
      await expect(listening).rejects.toThrow("EADDRINUSE");
    }
    expect(readFileSync(file, "utf8")).toBe("{}");
    await signerOf(node(await signerAddress(path, undefined)));
  });

  it("has an address that is a path, or a host and a port with a secret", async () => {
    await serve(await signerAddress(join(directory, "signer.sock"), undefined));
    const identity = await createIdentity(SECRET);
    expect(await signerAddress("[::1]:7500", SECRET)).toEqual({ host: "::1", port: 7500, identity });
    for (const text of ["signer.example", "signer.example:7500/x", "a b:1", "7500"]) {
      await expect(signerAddress(text, SECRET)).rejects.toThrow("neither the path");
    }
    await expect(signerAddress("signer.example:7500", undefined)).rejects.toThrow("requires a secret");
  });
});
