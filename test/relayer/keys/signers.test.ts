import { chmodSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { join } from "node:path";

import { encryptKeystoreJsonSync, Transaction, Wallet } from "ethers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";

import { readRelayerConfig, warningsAbout } from "../../../relayer/config.ts";
import type { CheckedSigner } from "../../../relayer/keys/checkedSigner.ts";
import { signerFromFile, signerFromKey } from "../../../relayer/keys/localSigner.ts";
import { openSigner, signerForRemote } from "../../../relayer/keys/openSigner.ts";
import { ANSWER_BYTES_MAX, web3Signer } from "../../../relayer/keys/web3Signer.ts";
import { KeyError, SignerUnavailableError } from "../../../relayer/tx/signer.ts";
import { systemClock } from "../../../src/base/runtime/clock.ts";
import { temporaryFolder, type TemporaryFolder } from "../../support/temporaryFolder.ts";
import { UNSIGNED } from "../support/unsigned.ts";

const WALLET = new Wallet(`0x${"22".repeat(32)}`);

describe("keys", () => {
  let folder: TemporaryFolder;
  beforeEach(() => (folder = temporaryFolder()));
  afterEach(() => {
    folder.remove();
  });
  const secret = (name: string, text: string, mode = 0o600): string => {
    const path = join(folder.path, name);
    writeFileSync(path, text);
    chmodSync(path, mode);
    return path;
  };

  it("a key given as text signs the requested transaction", async () => {
    const signer = signerFromKey(`${WALLET.privateKey}\n`, "test");
    const signed = Transaction.from(await signer.sign(UNSIGNED));
    const rest = { nonce: UNSIGNED.nonce, data: UNSIGNED.data, gasLimit: UNSIGNED.gasLimit, chainId: UNSIGNED.chainId };
    expect(signed).toMatchObject({ ...rest, from: WALLET.address, type: 2 });
    expect(signed.to?.toLowerCase()).toBe(UNSIGNED.to);
  });

  it("an invalid key is refused without being shown", () => {
    expect(() => signerFromKey("0x1234secret", "CREMA_RELAYER_KEY")).toThrow(
      /^CREMA_RELAYER_KEY does not contain a private key: expected 64 hexadecimal digits, but found other characters$/,
    );
  });

  it("an encrypted keystore opens with its password only", async () => {
    // The strength of the encryption is not under test.
    const json = encryptKeystoreJsonSync(WALLET, "correct", { scrypt: { N: 2 } });
    const keystore = secret("keystore.json", json);
    const signer = await signerFromFile(keystore, secret("password", "correct\n"));
    expect(signer.address).toBe(WALLET.address);
    await expect(signerFromFile(keystore, secret("password", "wrong"))).rejects.toThrow(
      /cannot be opened: wrong password/,
    );
  });

  it.each([
    ["broken JSON", "{not json"],
    ["other JSON", "{}"],
    ["a keystore without its cipher", '{"version":3,"crypto":{}}'],
  ])("%s is not a keystore", async (_title, content) => {
    const password = secret("password", "correct");
    const failed = await signerFromFile(secret("k.json", content), password).catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(KeyError);
    expect(String(failed)).toMatch(/cannot be opened: not a keystore/);
  });

  it("a keystore or password that is missing, or that others can read, is refused", async () => {
    const password = secret("password", "correct");
    await expect(signerFromFile(join(folder.path, "none"), password)).rejects.toThrow(/cannot be read/);
    await expect(signerFromFile(secret("k.json", "{}", 0o640), password)).rejects.toThrow(/read by others/);
    await expect(signerFromFile(secret("k2.json", "{}"), secret("p2", "x", 0o644))).rejects.toThrow(/p2 can be read/);
  });
});

const request = z.object({ method: z.string(), params: z.array(z.record(z.string(), z.string())) });

/** A faulty response from the test signer. */
type Fault = (response: ServerResponse, signed: string) => void;

const answer =
  (text: string, status = 200): Fault =>
  (response) =>
    void response.writeHead(status, { "content-type": "application/json" }).end(text);

interface RemoteSigner {
  readonly url: string;
  readonly asked: string[];
  readonly faults: Fault[];
  close(): void;
}

/** Serves `eth_signTransaction` like Web3Signer, for its own chain only. `tamper` modifies the transaction, as a dishonest signer would. */
async function startSigner(
  tamper: (transaction: Transaction) => void = () => undefined,
  chainId = UNSIGNED.chainId,
): Promise<RemoteSigner> {
  const asked: string[] = [];
  const faults: Fault[] = [];
  const server = createServer((incoming, response) => {
    const chunks: Buffer[] = [];
    incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
    incoming.on("end", () => {
      const { method, params } = request.parse(JSON.parse(Buffer.concat(chunks).toString("utf8")));
      asked.push(method);
      if (method !== "eth_signTransaction") {
        const result = method === "eth_accounts" ? [WALLET.address.toLowerCase()] : `0x${chainId.toString(16)}`;
        (faults.shift() ?? answer(JSON.stringify({ result })))(response, "");
        return;
      }
      const { gas, ...fields } = { ...params[0] };
      delete fields["from"];
      const transaction = Transaction.from({
        ...fields,
        gasLimit: gas ?? "0x0",
        nonce: Number(fields["nonce"]),
        chainId,
        to: fields["to"] ?? null,
        type: 2,
      });
      tamper(transaction);
      const fault = faults.shift();
      void WALLET.signTransaction(transaction).then((result) =>
        fault === undefined ? response.end(JSON.stringify({ jsonrpc: "2.0", id: 1, result })) : fault(response, result),
      );
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  const close = (): void => {
    server.closeAllConnections();
    server.close();
  };
  return { url: `http://127.0.0.1:${String(address.port)}/path`, asked, faults, close };
}

describe("KEY-2: a remote signer over eth_signTransaction", () => {
  let server: RemoteSigner;
  afterEach(() => {
    server.close();
  });
  const signer = (over: { readonly account?: string; readonly attempts?: number } = {}): CheckedSigner => {
    return web3Signer({
      url: server.url,
      account: WALLET.address,
      timeoutMs: 2_000,
      attempts: 1,
      clock: systemClock,
      ...over,
    });
  };

  it("signs the requested transaction", async () => {
    server = await startSigner();
    const signed = Transaction.from(await signer().sign(UNSIGNED));
    expect([signed.from, signed.nonce, signed.data]).toEqual([WALLET.address, 3, "0x1234"]);
    expect(server.asked).toEqual(["eth_signTransaction"]);
  });

  it("another chain gets a signer of its own, and the lack of one is a warning and a clear error", async () => {
    server = await startSigner();
    const own = await startSigner(undefined, 8453n);
    const entry = { addressBook: "base.json", urls: "http://127.0.0.1:1" };
    const env = {
      CREMA_L1_URLS: entry.urls,
      CREMA_NODE_URLS: entry.urls,
      CREMA_ADDRESS_BOOK: "book.json",
      CREMA_WEB3SIGNER_URL: server.url,
      CREMA_SIGNER_ADDRESS: WALLET.address,
      CREMA_REMOTE_CLIENTS: JSON.stringify([{ ...entry, web3signerUrl: own.url }, entry]),
    };
    const config = readRelayerConfig({ flags: {}, env });
    expect(warningsAbout(config)).toEqual([expect.stringMatching(/^entry 2 of remoteClients has no web3signerUrl/)]);
    const onL1 = await openSigner(config, systemClock);
    const [first, second] = config.remoteClients.map((remote) => signerForRemote(remote, onL1, systemClock));
    const unsigned = { ...UNSIGNED, chainId: 8453n };
    expect(Transaction.from(await first?.sign(unsigned))).toMatchObject({ chainId: 8453n, from: WALLET.address });
    await first?.check?.(8453n);
    const remedy = /signs for chain \d+, not 8453: .*--chain-id 8453.*web3signerUrl/;
    await expect(second?.sign(unsigned)).rejects.toThrow(remedy);
    await expect(second?.check?.(8453n)).rejects.toThrow(remedy);
    own.close();
  });

  it("its check finds a missing key, a refused login and an outage, but tolerates unsupported methods", async () => {
    server = await startSigner();
    const check = async (account = WALLET.address): Promise<void> => signer({ account }).check?.(UNSIGNED.chainId);
    await expect(check(`0x${"bb".repeat(20)}`)).rejects.toThrow(/has no key for 0xbb/);
    server.faults.push(answer("{}", 401), answer("{}", 400), answer("{}", 502));
    await expect(check()).rejects.toThrow(/HTTP 401/);
    await check();
    expect(server.asked).not.toContain("eth_signTransaction");
    server.close();
    await expect(check()).rejects.toThrow(/is not responding \((ECONN|UND_ERR)/);
  });

  it("is caught if it signs something else", async () => {
    server = await startSigner((transaction) => (transaction.value = 1n));
    await expect(signer().sign(UNSIGNED)).rejects.toThrow(KeyError);
  });

  it("is caught if it signs with another key", async () => {
    server = await startSigner();
    await expect(signer({ account: `0x${"bb".repeat(20)}` }).sign(UNSIGNED)).rejects.toThrow(
      /signed a different transaction/,
    );
  });

  it.each([
    [
      "a refusal",
      answer('{"jsonrpc":"2.0","id":1,"error":{"code":-32000,"message":"no such account"}}'),
      /no such account/,
    ],
    ["a refused login", answer("{}", 401), /HTTP 401/],
    ["a malformed transaction", answer('{"result":"0x02c0"}'), /did not return a signed transaction/],
    [
      "an unsigned transaction",
      (response, signed) => {
        const unsigned = Transaction.from(signed).unsignedSerialized;
        response.end(JSON.stringify({ result: unsigned }));
      },
      /signed a different transaction/,
    ],
  ] satisfies readonly (readonly [string, Fault, RegExp])[])("%s is a KeyError", async (_title, fault, message) => {
    server = await startSigner();
    server.faults.push(fault);
    const failed = await signer({ attempts: 3 })
      .sign(UNSIGNED)
      .catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(KeyError);
    expect(String(failed)).toMatch(message);
    expect(server.asked).toHaveLength(1);
  });

  it.each([
    ["an internal error", answer("oops", 500)],
    ["too many requests", answer("slow down", 429)],
    ["a page that is not JSON", answer("<html>")],
    ["an empty answer", answer("")],
    ["an answer without a result", answer("{}")],
    ["an endless answer", answer(`"${"0".repeat(ANSWER_BYTES_MAX)}"`)],
    ["a dropped connection", (response) => void response.destroy()],
    ["no answer", () => undefined],
  ] satisfies readonly (readonly [string, Fault])[])("%s is a SignerUnavailableError", async (_title, fault) => {
    server = await startSigner();
    server.faults.push(fault);
    const failed = await signer()
      .sign(UNSIGNED)
      .catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(SignerUnavailableError);
    expect(String(failed)).not.toContain("path");
  });

  it("retries up to the maximum", async () => {
    server = await startSigner();
    const fault = answer("oops", 500);
    server.faults.push(fault, answer('{"error":"upstream busy"}'));
    expect(Transaction.from(await signer({ attempts: 3 }).sign(UNSIGNED)).from).toBe(WALLET.address);
    server.faults.push(fault, fault, fault);
    await expect(signer({ attempts: 3 }).sign(UNSIGNED)).rejects.toThrow(SignerUnavailableError);
    expect(server.asked).toHaveLength(6);
  });
});
