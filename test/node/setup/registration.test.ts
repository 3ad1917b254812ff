import { describe, expect, it } from "vitest";

import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { createNativeBls } from "../../../src/base/crypto/blsNative.ts";
import { ed25519KeyOf } from "../../../src/base/crypto/ed25519.ts";
import { keccakHash, toHash } from "../../../src/base/crypto/hash.ts";
import { silentLogger, type Logger } from "../../../src/base/runtime/logger.ts";
import type { ValidatorEntry } from "../../../src/l1/follower/stakeTableFold.ts";
import { watchRegistration } from "../../../src/node/health/registrationWatch.ts";
import { networkDecoder } from "../../../src/node/setup/peerAddress.ts";
import {
  parseRegistrationFile,
  RegistrationFileError,
  signRegistration,
} from "../../../src/node/setup/registration.ts";
import type { TransportKey, ValidatorKeys } from "../../../src/node/signer/validatorKeys.ts";
import { ValidatorId } from "../../../src/protocol/scalars.ts";

const bls = await createNativeBls();
const ADDRESS = "/dns4/v.example/tcp/7000";
const OTHER = "0x3c44cdddb6a900fa2b585dd299e03d12fa4293bc";
const secretKey = new Uint8Array(32).fill(1);

const transportOf = (byte: number): TransportKey => {
  const seed = new Uint8Array(32).fill(byte);
  return { seed, publicKey: ed25519KeyOf(seed) };
};
const keys: ValidatorKeys = {
  voting: { number: 1, secretKey, publicKey: bls.publicKey(secretKey), recordDirectory: "" },
  transport: transportOf(2),
};
const registration = signRegistration(bls, {
  keys,
  operator: "0x70997970c51812dc3a010c7d01b50e0d17dc79c8",
  l1ChainId: 31_337,
  stakeTable: "0x5fbdb2315678afecb367f032d93f642f64180aa3",
  address: ADDRESS,
});

/** The validator's state on L1. */
const entry: ValidatorEntry = {
  id: ValidatorId(1n),
  operator: registration.operator,
  network: fromHex(registration.network),
  keyHash: undefined,
  status: "active",
};

describe("registration file", () => {
  const parse = (value: object): unknown => parseRegistrationFile(JSON.stringify(value), "file.json");

  it("round-trips", () => {
    expect(parse(registration)).toEqual(registration);
  });

  it("is rejected if its network field is invalid, even though L1 would accept it", () => {
    const [key, rest] = [registration.network.slice(0, 66), registration.network.slice(194)];
    const changes = [
      { operator: OTHER },
      { l1ChainId: 1 },
      { stakeTable: OTHER },
      // An unsigned field and a malformed one.
      { network: `${key}${rest}` },
      { network: "0x" },
    ];
    for (const change of changes) {
      const parsing = (): unknown => parse({ ...registration, ...change });
      expect(parsing, JSON.stringify(change)).toThrow(RegistrationFileError);
      expect(parsing).toThrow("file.json is not a valid registration: network: ");
    }
  });
});

describe("network decoder", () => {
  const decode = networkDecoder({ chainId: registration.l1ChainId, stakeTable: registration.stakeTable });

  it("NET-10: returns the key and address only if the field is signed for the validator's operator", () => {
    expect(decode(entry)?.address).toBe(ADDRESS);
    expect(toHex(decode(entry)?.transportKey ?? new Uint8Array())).toBe(registration.network.slice(0, 66));
    expect(decode({ ...entry, operator: OTHER })).toBeUndefined();
    expect(decode({ ...entry, network: new Uint8Array() })).toBeUndefined();
  });

  it("verifies each signature once, however often a committee is requested", () => {
    expect(decode(entry)).toBe(decode(entry));
    expect(decode({ ...entry })).not.toBe(decode(entry));
  });
});

describe("own network field", () => {
  interface Heard {
    readonly said: string[];
    readonly replaced: number;
  }

  /** Returns how a node with these keys reacts as its validator goes through these states on L1. */
  async function heardWhile(
    entries: readonly (ValidatorEntry | undefined)[],
    present = keys.transport,
    next?: TransportKey,
  ): Promise<Heard> {
    const said: string[] = [];
    let replaced = 0;
    const logger: Logger = { ...silentLogger, error: (message) => said.push(message) };
    let now: ValidatorEntry | undefined;
    let onChange = (): void => undefined;
    const follower = {
      validatorOfKey: (hash: string) => (hash === registration.keyHash ? now : undefined),
      onChange: (listener: () => void) => {
        onChange = listener;
        return () => undefined;
      },
    };
    watchRegistration({
      follower,
      logger,
      transportKey: present.publicKey,
      signers: () => [keys.voting],
      nextTransportKey: () => Promise.resolve(next?.publicKey),
      book: { chainId: registration.l1ChainId, stakeTable: registration.stakeTable },
      replaced: () => (replaced += 1),
    });
    for (const entryNow of entries) {
      now = entryNow;
      onChange();
    }
    await new Promise((resolve) => setImmediate(resolve));
    return { said, replaced };
  }
  const unusable = { ...entry, network: new Uint8Array(104) };

  it("warns once for each network field on L1 that makes the validator unreachable", async () => {
    expect((await heardWhile([undefined, unusable, unusable])).said).toEqual([
      expect.stringContaining("network field on L1"),
    ]);
    expect((await heardWhile([entry], transportOf(9))).said.length).toBe(1);
  });

  it("it does not warn while the field is valid, or after the validator has left", async () => {
    expect((await heardWhile([undefined, entry, { ...unusable, status: "exited" }])).said).toEqual([]);
  });

  it("a node that lacks the next voting key warns once", async () => {
    const replaced = { ...entry, keyHash: keccakHash(Uint8Array.of(1)) };
    expect((await heardWhile([replaced, { ...replaced }])).said).toEqual([
      expect.stringContaining("lacks the voting key"),
    ]);
    expect((await heardWhile([{ ...entry, keyHash: toHash(registration.keyHash) }])).said).toEqual([]);
  });

  it("KEYS-5: switches to the next transport key only once L1 lists it", async () => {
    expect(await heardWhile([undefined, entry], keys.transport, transportOf(9))).toEqual({ said: [], replaced: 0 });
    expect(await heardWhile([entry, entry], transportOf(9), keys.transport)).toEqual({ said: [], replaced: 1 });
  });
});
