import { encryptKeystoreJsonSync, Wallet } from "ethers";
import { describe, expect, it } from "vitest";

import { decryptAccount } from "../../../src/base/program/accountKeystore.ts";

const { address, privateKey } = new Wallet(`0x${"11".repeat(32)}`);
const json = encryptKeystoreJsonSync({ address, privateKey }, "espresso", { scrypt: { N: 2 } });

describe("an account's keystore", () => {
  it("opens with its password", async () => {
    expect(await decryptAccount(json, "espresso")).toHaveProperty("address", address);
  });

  it("tells a wrong password from a wrong file", async () => {
    expect(await decryptAccount(json, "latte")).toEqual({ reason: "wrong password" });
    expect(await decryptAccount("{}", "espresso")).toEqual({ reason: "not a keystore" });
  });
});
