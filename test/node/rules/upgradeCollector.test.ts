import { afterEach, describe, expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import type { Store } from "../../../src/base/storage/store.ts";
import { encode, messageBytesMax, type Message } from "../../../src/node/mesh/message.ts";
import { SIGNATURES_PER_KEY_MAX } from "../../../src/node/rules/signatures.ts";
import { NUMBER_STEP_MAX, UPGRADE_REPEAT_MS } from "../../../src/node/rules/upgradeCollector.ts";
import type { Signer } from "../../../src/node/signer/signer.ts";
import type { Rules } from "../../../src/protocol/Rules.ts";
import * as Upgrade from "../../../src/protocol/Upgrade.ts";
import { rulesWith } from "../../protocol/upgrades/handovers.ts";
import { fakeBls } from "../../support/fakeBls.ts";
import { createMemoryStore } from "../../support/memoryStore.ts";
import { config, domain, secrets } from "../engine/support/fourMembers.ts";
import { isolatedCore, stopAll, type IsolatedCore } from "../engine/support/isolatedCore.ts";
import { oneKey, plainSigner } from "../engine/support/plainSigner.ts";

afterEach(stopAll);

const secretOf = (seat: number): Uint8Array => secrets[seat] ?? new Uint8Array(32).fill(99);
const numbered = (number: number): Rules => rulesWith({ number, expiresMs: 2 ** 50 });
const rules = numbered(1);

function signedBy(seat: number, signed: Rules): Upgrade.SignedUpgrade {
  const signature = fakeBls.sign(secretOf(seat), Upgrade.digest(Upgrade.of(signed), domain));
  return { rules: signed, key: fakeBls.publicKey(secretOf(seat)), signature };
}

const message = (...signatures: Upgrade.SignedUpgrade[]): Message => ({ type: "upgrades", signatures });
const signersIn = ({ core }: IsolatedCore): unknown[] =>
  core.upgrades().signed.map((each) => [each.rules.number, ...each.signers]);

function signerOf(seat: number): Signer {
  const secret = secretOf(seat);
  return {
    ...plainSigner(fakeBls, secret, domain),
    signUpgrade: (upgrade) =>
      Promise.resolve({ ok: true, signature: fakeBls.sign(secret, Upgrade.digest(upgrade, domain)) }),
  };
}

function member(seat: number, store: Store = createMemoryStore()): Promise<IsolatedCore> {
  const keys = oneKey(signerOf(seat));
  return isolatedCore(seat < secrets.length ? seat : undefined, { ports: { keys, store } });
}

describe("signatures of an upgrade", () => {
  it("UPGRADE-11: are collected, repeated, and still there after a restart", async () => {
    const store = createMemoryStore();
    const node = await member(3, store);
    expect(await node.core.signUpgrade(rules)).toBeUndefined();
    await node.hear(message(signedBy(0, rules), signedBy(1, rules)), 2);
    expect(node.core.upgrades()).toMatchObject({ totalWeight: 4n, threshold: 4n, signed: [{ rules, weight: 3n }] });
    const repeated = (await node.wait(UPGRADE_REPEAT_MS)).flatMap((said) =>
      said.type === "upgrades" ? said.signatures.length : [],
    );
    expect(repeated).toEqual([1, 1, 1, 3]);
    await node.core.stop();
    expect(signersIn(await member(3, store))).toEqual([[1, 1n, 2n, 4n]]);
  });

  it("UPGRADE-11: count only if they are a member's, true, and for valid rules", async () => {
    const node = await member(3);
    await node.hear(message(signedBy(7, rules), signedBy(0, { ...rules, deltaMs: 1 })));
    expect([signersIn(node), node.penalties]).toEqual([[], []]);
    await node.hear(message({ ...signedBy(0, rules), signature: signedBy(1, rules).signature }));
    expect([signersIn(node), node.penalties]).toEqual([[], ["invalid-signature"]]);
  });

  it("UPGRADE-11: of each key, those with the four highest numbers are kept", async () => {
    const node = await member(3);
    const all = Array.from({ length: SIGNATURES_PER_KEY_MAX + 1 }, (_, at) => signedBy(3, numbered(at + 1)));
    await node.hear(message(...all, expectPresent(all[0], "a signature")));
    expect(signersIn(node)).toEqual([5, 4, 3, 2].map((number) => [number, 4n]));
    expect([node.core.checkUpgrade(rules), node.core.checkUpgrade(numbered(2))]).toEqual([
      { code: "too-many-signed" },
      undefined,
    ]);
  });

  it.each([
    [2, 3],
    [3, 2],
  ])("UPGRADE-11: a key that is disabled does not keep the node's other key from signing", async (...seats) => {
    const signers = seats.map((seat): Signer => {
      return seat === 3
        ? signerOf(seat)
        : { ...signerOf(seat), signUpgrade: () => Promise.resolve({ ok: false, refusal: { code: "disabled" } }) };
    });
    const node = await isolatedCore(3, { ports: { keys: { ...oneKey(signerOf(3)), signers: () => signers } } });
    expect(await node.core.signUpgrade(rules)).toBeUndefined();
    expect(signersIn(node)).toEqual([[1, 4n]]);
  });

  it("UPGRADE-9: are not decoded in a message that is longer than the rules allow", async () => {
    const node = await member(3);
    const padded = (length: number): Uint8Array => {
      const bytes = new Uint8Array(length);
      bytes.set(encode(message()));
      return bytes;
    };
    await node.hearBytes(padded(messageBytesMax(config.limits) + 1));
    expect(node.penalties).toEqual([]);
    await node.hearBytes(padded(messageBytesMax(config.limits)));
    expect(node.penalties).toEqual(["malformed-message"]);
  });

  it("UPGRADE-11: a node says why it does not sign", async () => {
    const { core } = await member(3);
    expect(await core.signUpgrade({ ...rules, version: 3 })).toEqual({
      code: "unsupported-version",
      version: 3,
      versionMax: 2,
    });
    expect(core.checkUpgrade(numbered(NUMBER_STEP_MAX))).toBeUndefined();
    expect(await core.signUpgrade({ ...numbered(NUMBER_STEP_MAX + 1), notBeforeMs: 0, expiresMs: 1 })).toEqual({
      code: "invalid-rules",
      problems: ["number must not exceed 100", "expiresMs is in the past"],
    });
    expect(await (await member(7)).core.signUpgrade(rules)).toEqual({ code: "not-a-member" });
    expect(await (await isolatedCore(undefined)).core.signUpgrade(rules)).toEqual({ code: "no-signer" });
    expect(core.upgrades().signed).toEqual([]);
  });
});
