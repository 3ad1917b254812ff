import { chmodSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { join } from "node:path";

import { Transaction, Wallet } from "ethers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";

import { KeyError, SignerUnavailableError } from "../../../relayer/tx/signer.ts";
import { readSecretFile, signerFromKey, signerFromKeystore } from "../../../relayer/keys/localSigner.ts";
import { ANSWER_BYTES_MAX, web3Signer } from "../../../relayer/keys/web3Signer.ts";
import type { Signer } from "../../../relayer/tx/signer.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { temporaryFolder } from "../support/backends.ts";
import { UNSIGNED } from "../support/unsigned.ts";

const WALLET = new Wallet(`0x${"22".repeat(32)}`);

describe("keys", () => {
  let folder: ReturnType<typeof temporaryFolder>;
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
      /^CREMA_RELAYER_KEY does not contain a 0x-prefixed 32-byte private key$/,
    );
  });

  it("a file that others can read is refused", () => {
    expect(() => readSecretFile(secret("key", WALLET.privateKey, 0o644))).toThrow(/can be read by others/);
    expect(readSecretFile(secret("key", WALLET.privateKey))).toBe(WALLET.privateKey);
  });

  it("an encrypted keystore opens with its password only", async () => {
    const json = await WALLET.encrypt("correct", undefined);
    const keystore = secret("keystore.json", json);
    const signer = await signerFromKeystore(keystore, secret("password", "correct\n"));
    expect(signer.address).toBe(WALLET.address);
    await expect(signerFromKeystore(keystore, secret("password", "wrong"))).rejects.toThrow(
      /cannot be opened: wrong password/,
    );
  });

  it.each([
    ["text", "not json"],
    ["other JSON", "{}"],
    ["a keystore without its cipher", '{"version":3,"crypto":{}}'],
  ])("%s is not a keystore", async (_title, content) => {
    const password = secret("password", "correct");
    const failed = await signerFromKeystore(secret("k.json", content), password).catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(KeyError);
    expect(String(failed)).toMatch(/cannot be opened: not a keystore/);
  });

  it("a keystore or password that is missing, or that others can read, is refused", async () => {
    const password = secret("password", "correct");
    await expect(signerFromKeystore(join(folder.path, "none"), password)).rejects.toThrow(/cannot be read/);
    await expect(signerFromKeystore(secret("k.json", "{}", 0o640), password)).rejects.toThrow(/read by others/);
    await expect(signerFromKeystore(secret("k2.json", "{}"), secret("p2", "x", 0o644))).rejects.toThrow(
      /p2 can be read/,
    );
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

/** Serves `eth_signTransaction` like Web3Signer. `tamper` modifies the transaction, as a dishonest signer would. */
async function startSigner(tamper: (transaction: Transaction) => void = () => undefined): Promise<RemoteSigner> {
  const asked: string[] = [];
  const faults: Fault[] = [];
  const server = createServer((incoming, response) => {
    const chunks: Buffer[] = [];
    incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
    incoming.on("end", () => {
      const { method, params } = request.parse(JSON.parse(Buffer.concat(chunks).toString("utf8")));
      asked.push(method);
      const { gas, ...fields } = { ...params[0] };
      delete fields["from"];
      const transaction = Transaction.from({
        ...fields,
        gasLimit: gas ?? "0x0",
        nonce: Number(fields["nonce"]),
        chainId: BigInt(fields["chainId"] ?? 0),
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
  const signer = (over: { readonly account?: string; readonly attempts?: number } = {}): Signer => {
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
    server.faults.push(fault, fault);
    expect(Transaction.from(await signer({ attempts: 3 }).sign(UNSIGNED)).from).toBe(WALLET.address);
    server.faults.push(fault, fault, fault);
    await expect(signer({ attempts: 3 }).sign(UNSIGNED)).rejects.toThrow(SignerUnavailableError);
    expect(server.asked).toHaveLength(6);
  });
});
