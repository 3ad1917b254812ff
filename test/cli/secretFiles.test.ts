import { createCipheriv, pbkdf2Sync } from "node:crypto";
import { basename, dirname } from "node:path";

import { concat, getBytes, keccak256 } from "ethers";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import { signerFromFile, signerFromKey } from "../../relayer/keys/localSigner.ts";
import { toHex } from "../../src/base/codec/hex.ts";
import { readSecretFile } from "../../src/base/program/secretFile.ts";
import { readEngineSecret, readKey } from "../../src/base/program/secrets.ts";
import { messageOf } from "../../src/base/runtime/errors.ts";
import { readKeyFile } from "../../src/cli/opStack/keyFile.ts";
import { openWallet } from "../../src/l1/account.ts";
import { readSignerAddress } from "../../src/node/setup/identity.ts";
import { SAVED_AS } from "../support/savedText.ts";
import { secretFile, unusedPath } from "../support/secretFiles.ts";

/** anvil's second development account. */
const KEY = "0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d";
const ADDRESS = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8";
const DIGITS = KEY.slice(2);

/** Encrypts the key with exactly these bytes, as cast and geth do. */
function keystore(password: string | Buffer, indent?: number): string {
  const [salt, iv] = [Buffer.alloc(32, 1), Buffer.alloc(16, 2)];
  const derived = pbkdf2Sync(password, salt, 1, 32, "sha256");
  const ciphertext = createCipheriv("aes-128-ctr", derived.subarray(0, 16), iv).update(getBytes(KEY));
  const crypto = {
    cipher: "aes-128-ctr",
    cipherparams: { iv: iv.toString("hex") },
    ciphertext: ciphertext.toString("hex"),
    kdf: "pbkdf2",
    kdfparams: { dklen: 32, c: 1, prf: "hmac-sha256", salt: salt.toString("hex") },
    mac: keccak256(concat([derived.subarray(16), ciphertext])).slice(2),
  };
  return JSON.stringify({ crypto, version: 3 }, undefined, indent);
}

/** The account that `crema` and the relayer find, or their messages. */
function accounts(keyFile: string, passwordFile?: string): Promise<string[]> {
  const opening = [openWallet(keyFile, passwordFile), signerFromFile(keyFile, passwordFile)];
  return Promise.all(opening.map((each) => each.then(({ address }) => address, messageOf)));
}

function quietly(): void {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
  });
}

describe("a key in hexadecimal", () => {
  it.each<readonly [string, string | Buffer]>([
    ["without 0x", DIGITS],
    ["in upper case", `0x${DIGITS.toUpperCase()}\n`],
    ["with 0X", `${KEY.toUpperCase()}\n`],
    ["after a blank line", `\n${KEY}\n`],
    ["with a BOM and CRLF", `\uFEFF${KEY}\r\n`],
    ["between spaces", ` \t${KEY} \n\n`],
    ["above a note", `${KEY}\nthe relayer's key\n`],
    ...Object.entries(SAVED_AS).map(([name, save]) => [`in ${name}`, save(`\n${KEY}\n`)] as const),
  ])("is the same for every program %s", async (_title, content) => {
    quietly();
    const path = secretFile(content);
    expect(await accounts(path)).toEqual([ADDRESS, ADDRESS]);
    const seeds = [readEngineSecret(path), readKey(path, "keyFile", "refuse"), (await readKeyFile(path)).seed];
    expect(seeds.map(toHex)).toEqual([KEY, KEY, KEY]);
    const signerAt = (file: string): Promise<unknown> => readSignerAddress("signer", "127.0.0.1:7001", file);
    expect(await signerAt(path)).toEqual(await signerAt(secretFile(DIGITS)));
  });

  it("has the same forms in the environment", () => {
    for (const text of [DIGITS, `${KEY.toUpperCase()}\r`]) expect(signerFromKey(text, "key").address).toBe(ADDRESS);
  });

  it("is found below ~", () => {
    const path = secretFile(KEY);
    vi.stubEnv("HOME", dirname(path));
    onTestFinished(() => {
      vi.unstubAllEnvs();
    });
    expect(readSecretFile(`~/${basename(path)}`)).toBe(KEY);
  });

  it.each([
    ["", "it is empty"],
    ["\uFEFF\r\n", "it is empty"],
    [KEY.slice(0, -1), "expected 64 hexadecimal digits, but found 63"],
    [`${KEY}00`, "expected 64 hexadecimal digits, but found 66"],
    ["correct horse", "expected 64 hexadecimal digits, but found other characters"],
    ["00".repeat(32), "the number is zero or too large"],
  ])("is refused without being quoted: %j", async (content, why) => {
    const path = secretFile(content);
    for (const message of await accounts(path)) {
      expect(message.slice(message.indexOf(path))).toBe(`${path} does not contain a private key: ${why}`);
    }
  });
});

describe("an account's keystore", () => {
  it.each<readonly [string, string | Buffer, string | Buffer]>([
    ["no line end", "correct horse", "correct horse"],
    ["a second line", "correct horse", "correct horse\nsecond line\n"],
    ["a blank first line", "correct horse", "\ncorrect horse\n"],
    ["a space that belongs to it", "correct horse ", "correct horse \n"],
    ["a space that does not", "correct horse", "correct horse \n"],
    ["spaces that the first relayer trimmed", "correct horse", " correct horse \n"],
    ["two lines that both belong to it", "correct\nhorse", "correct\nhorse\n"],
    ["a line end that belongs to it", "correct horse\n", "correct horse\n"],
    ["a lone CR that belongs to it", "correct\rhorse", "correct\rhorse\n"],
    ["a BOM that belongs to it", "\uFEFFcorrect horse", "\uFEFFcorrect horse\n"],
    ["a BOM that it has lost", "\uFEFFcorrect horse", "correct horse\n"],
    ["nothing", "", ""],
    ["only a line end", "", "\r\n"],
    ["accents, from cast", "café½", "café½\n"],
    ["accents, from ethers", "café½".normalize("NFKC"), "café½\n"],
    ["accents that are typed differently", "café½", "café½\n".normalize("NFD")],
    ["Latin-1", "café", Buffer.from("café\n", "latin1")],
    ["Latin-1 that geth did not decode", Buffer.from("café", "latin1"), Buffer.from("café\r\n", "latin1")],
    ...Object.entries(SAVED_AS).map(([name, save]) => [name, "café horse", save("café horse\n")] as const),
  ])("opens in both programs if the password's file has %s", async (_title, password, file) => {
    expect(await accounts(secretFile(keystore(password)), secretFile(file))).toEqual([ADDRESS, ADDRESS]);
  });

  it.each(Object.entries(SAVED_AS))("opens if it is pretty-printed in %s", async (_name, save) => {
    const path = secretFile(save(`\n${keystore("horse", 4)}\n`));
    expect(await accounts(path, secretFile("horse\n"))).toEqual([ADDRESS, ADDRESS]);
  });

  it("opens with a note below it", async () => {
    const path = secretFile(`${keystore("horse")}\na note\n`);
    expect(await accounts(path, secretFile("horse\n"))).toEqual([ADDRESS, ADDRESS]);
  });

  it.each(["Correct horse\n", "correct\n", ""])("stays closed with the password %j", async (wrong) => {
    const [path, password] = [secretFile(keystore("correct horse")), secretFile(wrong)];
    for (const message of await accounts(path, password)) expect(message).toContain(`wrong password in ${password}`);
  });

  it.each([
    [keystore("horse").slice(0, -9), "not valid JSON"],
    [keystore("horse").replace('"kdf":"pbkdf2"', '"kdf":"password"'), "not a keystore of version 3"],
    ['{"version": 4}', "is a validator's key"],
  ])("does not blame the password for a fault of its own (%#)", async (content, expected) => {
    for (const message of await accounts(secretFile(content), secretFile("horse"))) expect(message).toContain(expected);
  });

  it("names the setting or the file that is missing", async () => {
    const path = secretFile(keystore("horse"));
    const [ofCrema, ofRelayer] = await accounts(path);
    expect(ofCrema).toContain("needs a password file: set --account-password-file");
    expect(ofRelayer).toContain("needs a password file: set keystorePasswordFile");
    await expect(openWallet(path, unusedPath("none"))).rejects.toThrow(/^password file .*none: missing/);
  });
});
