import { createPublicKey, verify } from "node:crypto";

import { ed25519, ED25519_TORSION_SUBGROUP } from "@noble/curves/ed25519.js";
import { TypedDataEncoder } from "ethers";
import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { fromHex, toHex } from "../../../src/base/codec/hex.ts";
import { ed25519KeyOf } from "../../../src/base/crypto/ed25519.ts";
import { keccak256 } from "../../../src/base/crypto/hash.ts";
import { addressGroup } from "../../../src/base/http/addressGroup.ts";
import {
  decodeNetworkField,
  encodeNetworkField,
  formatAddress,
  MULTIADDR_TEXT_MAX,
  NETWORK_FIELD_BYTES_MAX,
  NetworkFieldError,
  parseAddress,
  signNetworkField,
  verifyNetworkField,
  type FieldOwner,
} from "../../../src/node/network/networkField.ts";
import { peerIdFromKey } from "../../../src/node/network/transport.ts";

const seed = keccak256(Buffer.from("seed"));
const key = ed25519KeyOf(seed);
const ADDRESS = "/ip4/203.0.113.7/tcp/7000";
const owner: FieldOwner = {
  operator: "0x70997970c51812dc3a010c7d01b50e0d17dc79c8",
  domain: { chainId: 31_337n, stakeTable: "0x5fbdb2315678afecb367f032d93f642f64180aa3" },
};

describe("network field", () => {
  const good = [
    "/ip4/127.0.0.1/tcp/1",
    "/ip4/203.0.113.7/tcp/65535",
    "/ip6/2001:db8::1/tcp/4001",
    "/dns4/validator.example.org/tcp/443",
    "/dns4/localhost/tcp/4001",
    `/dns4/${`${"a".repeat(63)}.`.repeat(3)}${"b".repeat(61)}/tcp/65535`,
  ];
  for (const address of good) {
    it(`NET-7: ${address.slice(0, 60)} round-trips`, () => {
      const bytes = signNetworkField(seed, address, owner);
      expect(bytes.length).toBeLessThanOrEqual(NETWORK_FIELD_BYTES_MAX);
      expect(verifyNetworkField(bytes, owner)).toEqual({
        id: peerIdFromKey(key),
        transportKey: key,
        address,
        signature: bytes.slice(32, 96),
      });
      expect(formatAddress(parseAddress(address))).toBe(address);
    });
  }

  it("NET-7: the longest name makes the longest field, and one byte more is refused", () => {
    const longest = signNetworkField(seed, good.at(-1) ?? "", owner);
    expect(longest.length).toBe(NETWORK_FIELD_BYTES_MAX);
    expect(() => decodeNetworkField(Buffer.concat([longest, Buffer.alloc(1)]))).toThrow(/exceed/);
  });

  it("NET-7: rejects a field that ends before the address", () => {
    const field = signNetworkField(seed, ADDRESS, owner);
    for (const length of [0, 32, 95, 96]) {
      expect(() => decodeNetworkField(field.subarray(0, length))).toThrow(
        /are too few for a transport key, signature and address/,
      );
    }
    expect(() => decodeNetworkField(field.subarray(0, 97))).toThrow(NetworkFieldError);
  });

  it("NET-8: all IPv6 addresses of one customer count as one", () => {
    expect(addressGroup("203.0.113.7")).toBe("203.0.113.7");
    expect(addressGroup("::ffff:203.0.113.7")).toBe("203.0.113.7");
    expect(addressGroup("2001:db8:1:2:3:4:5:6")).toBe("2001:db8:1:2::/64");
    expect(addressGroup("2001:db8:1:2::9")).toBe("2001:db8:1:2::/64");
    expect(addressGroup("2001:db8::9")).toBe("2001:db8:0:0::/64");
    expect(addressGroup("fe80::1%eth0")).toBe("fe80:0:0:0::/64");
    expect(addressGroup("::1")).toBe("0:0:0:0::/64");
  });

  const bad = [
    "",
    "/ip4/127.0.0.1",
    "/ip4/127.0.0.1/udp/1",
    "/ip4/256.0.0.1/tcp/1",
    "/ip4/127.0.0.1/tcp/0",
    "/ip4/127.0.0.1/tcp/65536",
    "/ip4/127.0.0.1/tcp/1/ws",
    "/dns4/-bad-.example/tcp/1",
    `/dns4/${"a".repeat(64)}/tcp/1`,
    "/dns6/example.org/tcp/1",
    "/unix/tmp/socket",
    "127.0.0.1:1",
    `/dns4/${"a.".repeat(MULTIADDR_TEXT_MAX)}a/tcp/1`,
  ];
  for (const address of bad) {
    it(`NET-7: ${address.slice(0, 40)} is refused`, () => {
      expect(() => signNetworkField(seed, address, owner)).toThrow(NetworkFieldError);
    });
  }

  it("NET-7: arbitrary bytes are either rejected cleanly or canonical", () => {
    const field = fc.tuple(fc.uint8Array({ minLength: 96, maxLength: 96 }), fc.uint8Array({ maxLength: 24 }));
    const likely = fc.uint8Array({ minLength: 4, maxLength: 4 }).map((ip) => Uint8Array.of(4, ...ip, 6, 1, 2));
    const mixed = fc.oneof(field, fc.tuple(fc.constant(new Uint8Array(96)), likely));
    fc.assert(
      fc.property(mixed, ([proof, address]) => {
        const bytes = Buffer.concat([proof, address]);
        try {
          expect(Buffer.compare(encodeNetworkField(decodeNetworkField(bytes)), bytes)).toBe(0);
        } catch (error) {
          expect(error).toBeInstanceOf(NetworkFieldError);
        }
      }),
      { numRuns: 2000 },
    );
  });
});

describe("proof of a transport key", () => {
  const field = signNetworkField(seed, ADDRESS, owner);
  const refused = (bytes: Uint8Array, by: FieldOwner = owner): void => {
    expect(() => verifyNetworkField(bytes, by)).toThrow(NetworkFieldError);
  };
  /** Computes the digest with an independent EIP-712 implementation. */
  const signed = (address: Uint8Array): Uint8Array => {
    const { chainId, stakeTable: verifyingContract } = owner.domain;
    const members = [
      { name: "operator", type: "address" },
      { name: "multiaddr", type: "bytes" },
    ];
    const domain = { name: "Crema", version: "1", chainId, verifyingContract };
    return fromHex(
      TypedDataEncoder.hash(domain, { Network: members }, { operator: owner.operator, multiaddr: address }),
    );
  };

  it("NET-10: is an ed25519 signature over the EIP-712 digest, as independent implementations compute it", () => {
    const spki = Buffer.concat([Buffer.from("302a300506032b6570032100", "hex"), field.subarray(0, 32)]);
    const publicKey = createPublicKey({ key: spki, format: "der", type: "spki" });
    expect(verify(null, signed(field.subarray(96)), publicKey, field.subarray(32, 96))).toBe(true);
    expect(verifyNetworkField(field, owner).address).toBe(ADDRESS);
  });

  it("NET-10: is invalid for another operator", () => {
    refused(field, { ...owner, operator: "0x3c44cdddb6a900fa2b585dd299e03d12fa4293bc" });
  });

  it("NET-10: is invalid on another chain", () => {
    refused(field, { ...owner, domain: { ...owner.domain, chainId: 1n } });
  });

  it("NET-10: is invalid for another stake table", () => {
    refused(field, { ...owner, domain: { ...owner.domain, stakeTable: owner.operator } });
  });

  it("NET-10: is invalid for another address", () => {
    const other = signNetworkField(seed, "/ip4/203.0.113.8/tcp/7000", owner);
    refused(Buffer.concat([field.subarray(0, 96), other.subarray(96)]));
  });

  it("NET-10: is invalid if any byte changes", () => {
    for (const at of field.keys()) refused(field.map((byte, index) => (index === at ? byte ^ 1 : byte)));
  });

  it("NET-10: a key of small order, under which anyone can sign, is refused", () => {
    const address = field.subarray(96);
    // With R = B and S = 1, the key's term drops out of the verification equation.
    const forged = Buffer.concat([ed25519.Point.BASE.toBytes(), Uint8Array.of(1, ...new Uint8Array(31))]);
    for (const small of ED25519_TORSION_SUBGROUP.map((text) => fromHex(`0x${text}`))) {
      expect(ed25519.verify(forged, signed(address), small, { zip215: true }), toHex(small)).toBe(true);
      refused(Buffer.concat([small, forged, address]));
    }
  });

  it("NET-10: signatures are not malleable", () => {
    const scalar = BigInt(toHex(field.slice(64, 96).reverse()));
    const second = fromHex(`0x${(scalar + ed25519.Point.Fn.ORDER).toString(16).padStart(64, "0")}`).reverse();
    refused(Buffer.concat([field.subarray(0, 64), second, field.subarray(96)]));
  });
});
