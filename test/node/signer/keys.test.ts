import { chmod, mkdtemp, readdir, readFile, rename, rm, stat, writeFile, cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, describe, expect, it } from "vitest";
import { numberToBytesBE } from "@noble/curves/utils.js";

import { toHex } from "../../../src/base/codec/hex.ts";
import { compressedKey, GROUP_ORDER } from "../../../src/base/crypto/bls.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { keccakHash } from "../../../src/base/crypto/hash.ts";
import {
  decryptKey,
  encryptKey,
  KEYSTORE_BYTES_MAX,
  PASSWORD_BYTES_MAX,
  PBKDF2_ROUNDS_MAX,
  readKeyFile,
  readPasswordFile,
  SCRYPT_PARALLEL_MAX,
  type KeyDerivation,
} from "../../../src/base/program/keystore.ts";
import { systemRandom } from "../../../src/base/runtime/random.ts";
import { nodeFileSystem } from "../../../src/base/storage/nodeFileSystem.ts";
import { openLocalSigner } from "../../../src/node/signer/localSigner.ts";
import {
  addTransportKey,
  addVotingKey,
  createValidatorKeys,
  openValidatorKeys,
  readNextTransportKey,
  readTransportKey,
  replaceTransportKey,
  VOTING_KEYS_MAX,
} from "../../../src/node/signer/validatorKeys.ts";
import { Epoch, View } from "../../../src/protocol/scalars.ts";
import { campaignSize } from "../../support/campaignSize.ts";

const bls = await createNativeBls();
const genesis = keccakHash(Buffer.from("genesis"));
const directories: string[] = [];
async function temporary(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "crema-keys-"));
  directories.push(directory);
  return directory;
}
afterEach(async () => {
  for (const directory of directories.splice(0)) await rm(directory, { recursive: true });
});

/** Each use of scrypt, or of PBKDF2 at its limit, takes about a second. */
const DERIVATIONS = campaignSize<readonly KeyDerivation[]>({ short: ["pbkdf2"], full: ["scrypt", "pbkdf2"] });
const MANY_ROUNDS = campaignSize({ short: 1_000, full: PBKDF2_ROUNDS_MAX });

const quick = { password: "pass", random: systemRandom, derivation: "pbkdf2" } as const;
const common = { fileSystem: nodeFileSystem, genesis, bls, ...quick };

/** The test vectors of EIP-2335: one password, one secret, both derivations. */
const EIP_PASSWORD =
  "\u{1d531}\u{1d522}\u{1d530}\u{1d531}\u{1d52d}\u{1d51e}\u{1d530}\u{1d530}\u{1d534}\u{1d52c}\u{1d52f}\u{1d521}\u{1f511}";
const EIP_SECRET = "000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f";
const SALT = "d4e56740f876aef8c010b86a40d5f56745a118d0906a34e69aec8c0db1cb8fa3";
const IV = "264daa3f303d7259501c93d997d84fe6";
const document = (kdf: object, checksum: string, cipher: string): string =>
  JSON.stringify({
    crypto: {
      kdf: { ...kdf, message: "" },
      checksum: { function: "sha256", params: {}, message: checksum },
      cipher: { function: "aes-128-ctr", params: { iv: IV }, message: cipher },
    },
    description: "",
    pubkey: "",
    path: "m/12381/60/3141592653/589793238",
    uuid: "1d85ae20-35c5-4611-98e8-aa14a633906f",
    version: 4,
  });
const SCRYPT = document(
  { function: "scrypt", params: { dklen: 32, n: 262144, p: 1, r: 8, salt: SALT } },
  "d2217fe5f3e9a1e34581ef8a78f7c9928e436d36dacc5e846690a5581e8ea484",
  "06ae90d55fe0a6e9c5c3bc5b170827b2e5cce3929ed3f116c2811e6366dfe20f",
);
const pbkdf2 = (rounds = 262144): string =>
  document(
    { function: "pbkdf2", params: { dklen: 32, c: rounds, prf: "hmac-sha256", salt: SALT } },
    "8a9f5d9912ed7e75ea794bc5a89bca5f193721d30868ade6f73043c6ea6febf1",
    "cee03fde2af33149775b7223e7845e4fb2c8ae1792e5f99fe9ecf474cc8c16ad",
  );

describe("key file", () => {
  it("KEYS-1: opens the test vectors of EIP-2335", async () => {
    expect(Buffer.from(await decryptKey(SCRYPT, EIP_PASSWORD, "x")).toString("hex")).toBe(EIP_SECRET);
    expect(Buffer.from(await decryptKey(pbkdf2(), EIP_PASSWORD, "x")).toString("hex")).toBe(EIP_SECRET);
  });

  it("KEYS-1: can be decrypted only with its password", async () => {
    const secret = systemRandom.bytes(32);
    for (const derivation of DERIVATIONS) {
      const text = await encryptKey(secret, {
        ...quick,
        derivation,
        description: "test",
        publicKey: secret.slice(0, 4),
      });
      expect(await decryptKey(text, "pass", "x")).toEqual(secret);
      expect(text).not.toContain(Buffer.from(secret).toString("hex"));
      await expect(decryptKey(text, "Pass", "x")).rejects.toMatchObject({ name: "KeystoreError", fault: "password" });
    }
  });

  it("KEYS-1: ignores control characters in a password (EIP-2335)", async () => {
    const secret = systemRandom.bytes(32);
    const text = await encryptKey(secret, { ...quick, password: "a\u0000b\n", description: "", publicKey: secret });
    expect(await decryptKey(text, "ab", "x")).toEqual(secret);
  });

  it("KEYS-2: is rejected before decryption if it needs too much memory or time", async () => {
    expect(Buffer.from(await decryptKey(pbkdf2(), EIP_PASSWORD, "x")).length).toBe(32);
    await expect(decryptKey(pbkdf2(MANY_ROUNDS), EIP_PASSWORD, "x")).rejects.toMatchObject({ fault: "password" });
    await expect(decryptKey(pbkdf2(PBKDF2_ROUNDS_MAX + 1), "", "x")).rejects.toMatchObject({ fault: "unsupported" });
    for (const [from, to] of [
      ['"n":262144', `"n":${String(2 ** 20)}`],
      ['"n":262144', '"n":262143'],
      ['"p":1', `"p":${String(SCRYPT_PARALLEL_MAX + 1)}`],
    ] as const) {
      await expect(decryptKey(SCRYPT.replace(from, to), "", "x")).rejects.toMatchObject({ fault: "unsupported" });
    }
  });

  it("KEYS-2: a file that is not an EIP-2335 keystore is refused", async () => {
    const bad = ["", "{}", "[]", SCRYPT.replace("aes-128-ctr", "aes-128-cbc"), SCRYPT.replace(IV, "00")];
    for (const text of bad) await expect(decryptKey(text, "", "x")).rejects.toMatchObject({ fault: "malformed" });
  });

  it("KEYS-3: is rejected if other users can read it, as is a password file", async () => {
    const path = join(await temporary(), "file");
    await writeFile(path, "secret\nsecond line\n", { mode: 0o600 });
    expect((await readPasswordFile(path)).text).toBe("secret");
    for (const mode of [0o640, 0o604, 0o601]) {
      await chmod(path, mode);
      await expect(readPasswordFile(path)).rejects.toMatchObject({ fault: "permissions" });
      await expect(readKeyFile(path, "")).rejects.toMatchObject({ fault: "permissions" });
    }
    await expect(readKeyFile(`${path}x`, "")).rejects.toMatchObject({ fault: "missing" });
  });

  it("KEYS-2: is accepted at the maximum size, and rejected with one byte more", async () => {
    const path = join(await temporary(), "file");
    for (const [maximum, read] of [
      [PASSWORD_BYTES_MAX, (): Promise<unknown> => readPasswordFile(path)],
      [KEYSTORE_BYTES_MAX, (): Promise<unknown> => readKeyFile(path, EIP_PASSWORD)],
    ] as const) {
      await writeFile(path, pbkdf2().padEnd(maximum, maximum === PASSWORD_BYTES_MAX ? "x" : " "), { mode: 0o600 });
      await expect(read()).resolves.toBeDefined();
      await writeFile(path, pbkdf2().padEnd(maximum + 1, " "), { mode: 0o600 });
      await expect(read()).rejects.toMatchObject({ fault: "malformed" });
    }
  });
});

describe("validator keys", () => {
  it("KEYS-3: are created once, are readable only by their owner, and can be read back", async () => {
    const directory = join(await temporary(), "deep", "keys");
    const keys = await createValidatorKeys({ ...common, directory });
    expect(await openValidatorKeys(nodeFileSystem, directory, "pass", bls)).toEqual(keys);
    const { pubkey } = JSON.parse(await readFile(join(directory, "voting-1.json"), "utf8")) as { pubkey: string };
    expect(`0x${pubkey}`).toBe(toHex(compressedKey(keys.voting.publicKey)));
    for (const name of ["voting-1.json", "transport.json"]) {
      expect((await stat(join(directory, name))).mode & 0o777).toBe(0o600);
      expect(await readFile(join(directory, name), "utf8")).not.toContain(
        Buffer.from(keys.voting.secretKey).toString("hex"),
      );
    }
    expect((await stat(directory)).mode & 0o777).toBe(0o700);
    await expect(createValidatorKeys({ ...common, directory })).rejects.toMatchObject({ fault: "exists" });
  });

  it("KEYS-4: a key out of range is refused", async () => {
    const directory = join(await temporary(), "keys");
    await createValidatorKeys({ ...common, directory });
    const path = join(directory, "voting-1.json");
    for (const bad of [0n, GROUP_ORDER]) {
      const options = { ...quick, description: "", publicKey: new Uint8Array(96) };
      await writeFile(path, await encryptKey(numberToBytesBE(bad, 32), options));
      const opening = openValidatorKeys(nodeFileSystem, directory, "pass", bls);
      await expect(opening).rejects.toMatchObject({ name: "KeystoreError", fault: "malformed", path });
    }
  });

  it.each(["voting-1.json", "transport.json"])("KEYS-1: damage to %s is refused with the remedy", async (name) => {
    const directory = join(await temporary(), "keys");
    await createValidatorKeys({ ...common, directory });
    const path = join(directory, name);
    const text = await readFile(path, "utf8");
    // The file's checksum does not cover the IV.
    const otherIv = text.replace(/(?<="iv": ")./, (digit) => (digit === "0" ? "1" : "0"));
    for (const damaged of ["", "\0".repeat(text.length), text.slice(0, 100), otherIv]) {
      await writeFile(path, damaged);
      const opening = openValidatorKeys(nodeFileSystem, directory, "pass", bls);
      await expect(opening).rejects.toMatchObject({ fault: "malformed", path });
      await expect(opening).rejects.toThrow("Restore this file from a backup");
    }
  });

  it("KEYS-5: can each have a successor, which new registrations use", async () => {
    const directory = join(await temporary(), "keys");
    const first = await createValidatorKeys({ ...common, directory });
    await expect(addVotingKey({ ...common, directory, password: "Pass" })).rejects.toMatchObject({ fault: "password" });
    const voting = await addVotingKey({ ...common, directory });
    expect(voting.number).toBe(2);
    expect(await openValidatorKeys(nodeFileSystem, directory, "pass", bls)).toEqual({ ...first, voting });
    const transport = await addTransportKey({ ...common, directory });
    await expect(addTransportKey({ ...common, directory })).rejects.toMatchObject({ fault: "exists" });
    expect(await openValidatorKeys(nodeFileSystem, directory, "pass", bls)).toEqual({ voting, transport });
    await replaceTransportKey(nodeFileSystem, directory);
    expect(await readTransportKey(directory, "pass")).toEqual(transport);
    expect(await readNextTransportKey(directory, "pass")).toBeUndefined();
    for (let number = 3; number <= VOTING_KEYS_MAX; number++) await addVotingKey({ ...common, directory });
    await expect(addVotingKey({ ...common, directory })).rejects.toMatchObject({ fault: "exists" });
  });

  it("SIGN-9: sign only with their original record, not with a copy, a restored backup or no record", async () => {
    const base = await temporary();
    const directory = join(base, "keys");
    const keys = await createValidatorKeys({ ...common, directory });
    const open = () =>
      openLocalSigner({
        fileSystem: nodeFileSystem,
        directory: keys.voting.recordDirectory,
        secretKey: keys.voting.secretKey,
        domain: { chainId: 1n, stakeTable: `0x${"11".repeat(20)}`, salt: genesis },
        bls,
      });
    const vote = { kind: "nullify", epoch: Epoch(1n), view: View(1n) } as const;
    for (let start = 0; start < 3; start++) {
      const signer = await open();
      expect((await signer.sign(vote)).ok).toBe(true);
      await signer.close();
    }
    // A rename preserves the files' identity, so this is still the original record.
    await rename(directory, join(base, "renamed"));
    await rename(join(base, "renamed"), directory);
    await (await open()).close();
    await cp(keys.voting.recordDirectory, join(base, "backup"), { recursive: true });
    await rm(keys.voting.recordDirectory, { recursive: true });
    await expect(open()).rejects.toMatchObject({ name: "ProtectionRecordError", fault: "missing" });
    await cp(join(base, "backup"), keys.voting.recordDirectory, { recursive: true });
    await expect(open()).rejects.toMatchObject({ name: "ProtectionRecordError", fault: "copied" });
    expect((await readdir(directory)).length).toBe(3);
  });

  it("SIGN-9: detect a recreated file, even if it reuses the deleted file's inode", async () => {
    const path = join(await temporary(), "marker");
    const make = async (): Promise<string> => {
      const file = await nodeFileSystem.open(path, "create");
      await file.write(Buffer.from("content"), 0);
      await file.close();
      return nodeFileSystem.identity(path);
    };
    const known = await make();
    expect(await nodeFileSystem.matchesIdentity(path, known)).toBe(true);
    for (let restored = 0; restored < 5; restored++) {
      await nodeFileSystem.remove(path);
      await make();
      expect(await nodeFileSystem.matchesIdentity(path, known)).toBe(false);
    }
  });
});
