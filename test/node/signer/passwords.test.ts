import { readFileSync, writeFileSync } from "node:fs";

import { describe, expect, it } from "vitest";

import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { decryptKey, encryptKey, readNewPassword, readPasswordFile } from "../../../src/base/program/keystore.ts";
import {
  accountReadings,
  doubtsAbout,
  parsePassword,
  READINGS_MAX,
  validatorReadings,
} from "../../../src/base/program/password.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import {
  addTransportKey,
  addVotingKey,
  createValidatorKeys,
  openValidatorKeys,
  readTransportKey,
} from "../../../src/node/signer/validatorKeys.ts";
import { SAVED_AS } from "../../support/savedText.ts";
import { secretFile, unusedPath } from "../../support/secretFiles.ts";

const bls = await createNativeBls();
const quick = { random: systemRandom, derivation: "pbkdf2" } as const;
const common = { ...quick, fileSystem: nodeFileSystem, genesis: ZERO_HASH, bls };
const SECRET = new Uint8Array(32).fill(7);

/** Encrypts a key with a password file as the first release did. */
function releasedKey(file: Buffer): Promise<string> {
  const [password = ""] = file.toString("utf8").split(/\r?\n/);
  return encryptKey(SECRET, { ...quick, password, description: "", publicKey: SECRET });
}

async function open(key: string, file: string | Buffer): Promise<Uint8Array> {
  return decryptKey(key, await readPasswordFile(secretFile(file)), "key");
}

describe("KEYS-6: the password of a validator's keys", () => {
  describe.each(["correct horse", "café½ пароль"])("%s", (typed) => {
    it.each(Object.entries(SAVED_AS))("opens a key that the first release made from %s", async (_name, save) => {
      const key = await releasedKey(save(`${typed}\n`));
      for (const file of [save(`${typed}\n`), `${typed}\n`]) expect(await open(key, file)).toEqual(SECRET);
      await expect(open(key, save(`${typed}!\n`))).rejects.toMatchObject({ fault: "password" });
    });

    it.each(Object.entries(SAVED_AS))("is clean for new keys, if it was saved as %s", async (_name, save) => {
      expect(await readNewPassword(secretFile(save(`\n${typed}\n\n`)))).toBe(typed);
    });
  });

  it.each<readonly [string, Buffer, string]>([
    ["Latin-1", Buffer.from("café\n", "latin1"), "café"],
    ["a CR in the middle", Buffer.from("correct\rhorse\r"), "correcthorse"],
    ["a space at the end", Buffer.from("horse \n"), "horse "],
    ["only a space", Buffer.from(" \nhorse\n"), " "],
    ["only a BOM", Buffer.from("\uFEFF\n"), "\uFEFF"],
    ["random bytes", Buffer.from([0xc3, 0x41, 0, 0xff, 0x0d, 0x42]), "\uFFFDA\uFFFDB"],
  ])("opens a key that the first release made from %s", async (_title, file, typed) => {
    const key = await releasedKey(file);
    for (const each of [file, `${typed}\n`]) expect(await open(key, each)).toEqual(SECRET);
  });

  it("is the same for a key that is added to an old directory", async () => {
    const directory = unusedPath("keys");
    const old = "\uFEFFhorse";
    await createValidatorKeys({ ...common, directory, password: old });
    const adding = { ...common, directory, password: await readPasswordFile(secretFile("horse \n")) };
    const added = { voting: await addVotingKey(adding), transport: await addTransportKey(adding) };
    const files = await Promise.all([`${old}\n`, "horse"].map((text) => readPasswordFile(secretFile(text))));
    for (const password of [old, ...files]) {
      expect(await openValidatorKeys(nodeFileSystem, directory, password, bls)).toEqual(added);
    }
  });

  it("opens a key file that an editor has saved again", async () => {
    const directory = unusedPath("keys");
    const { transport } = await createValidatorKeys({ ...common, directory, password: "horse" });
    const text = readFileSync(`${directory}/transport.json`, "utf8");
    for (const save of Object.values(SAVED_AS)) {
      writeFileSync(`${directory}/transport.json`, save(text));
      expect(await readTransportKey(directory, "horse")).toEqual(transport);
    }
  });

  it.each(["", "\r\n", "\uFEFF\n"])("must not be %j for new keys", async (text) => {
    await expect(readNewPassword(secretFile(text))).rejects.toThrow(/^password file .* it is empty/);
  });

  it.each<readonly [Buffer, readonly string[]]>([
    [Buffer.from("\uFEFF\nhorse\r\n"), []],
    [Buffer.from("horse \n"), ["the password begins or ends with a space, which is part of it"]],
    [Buffer.from("correct\rhorse"), ["only the first line is the password"]],
    [Buffer.from("café", "latin1"), ["it is neither UTF-8 nor UTF-16, so keep the file itself"]],
  ])("gets a warning if it may be hard to type again (%#)", (file, doubts) => {
    expect(doubtsAbout(parsePassword(file))).toEqual(doubts);
  });

  it("has few readings, without repeats, and the typed one first", () => {
    const plain = parsePassword(Buffer.from("horse\n"));
    expect(validatorReadings(plain).map(String)).toEqual(["horse", "\uFEFFhorse", "\uFFFD\uFFFDhorse"]);
    expect(accountReadings(plain).map(String)).toEqual(["horse", "\uFEFFhorse", "horse\n"]);
    const awkward = parsePassword(Buffer.from("\uFEFF café½ e\u0301 \r\n½ \n"));
    for (const readings of [validatorReadings(awkward), accountReadings(awkward)]) {
      expect(new Set(readings.map((each) => each.toString("hex"))).size).toBe(readings.length);
      expect(readings.length).toBeLessThanOrEqual(READINGS_MAX);
    }
    expect(accountReadings(awkward)).toHaveLength(READINGS_MAX);
  });
});
