import { multiaddr, type Component } from "@multiformats/multiaddr";

import { concatBytes, equalBytes, toHex, type Hex } from "../../base/codec/hex.ts";
import { ED25519_KEY_BYTES, ED25519_SIGNATURE_BYTES } from "../../base/crypto/ed25519.ts";
import { ed25519KeyOfFast, ed25519SignerOf, verifyEd25519Fast } from "../../base/crypto/ed25519Fast.ts";
import { hashStruct, signingDigest, type StructType } from "../../base/crypto/typedData.ts";
import { messageOf } from "../../base/runtime/errors.ts";
import { separator, type Domain } from "../../protocol/Domain.ts";
import { peerIdFromKey, type PeerId } from "./transport.ts";

/**
 * The network field of a validator in `StakeTable`: `transportKey (32 bytes, ed25519) ‖ signature (64 bytes) ‖ binary multiaddr`. NET-7:
 * a multiaddr has /ip4, /ip6 or /dns4, and then /tcp.
 */

const ADDRESS_AT = ED25519_KEY_BYTES + ED25519_SIGNATURE_BYTES;
/** A DNS name of 253 characters and a port, with their codes and a length. */
const MULTIADDR_BYTES_MAX = 259;
export const NETWORK_FIELD_BYTES_MAX = ADDRESS_AT + MULTIADDR_BYTES_MAX;
export const MULTIADDR_TEXT_MAX = 320;
const DNS_NAME_MAX = 253;
const DNS_NAME =
  /^(?=.{1,253}$)(?:[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)*$/;

export interface Endpoint {
  readonly kind: "ip4" | "ip6" | "dns4";
  readonly host: string;
  readonly port: number;
}

export interface NetworkField {
  readonly id: PeerId;
  /** 32 bytes. */
  readonly transportKey: Uint8Array;
  /** 64 bytes. */
  readonly signature: Uint8Array;
  /** Multiaddr text. */
  readonly address: string;
}

/** The account that registered the field, and the domain without salt, because a field outlives a genesis. */
export interface FieldOwner {
  readonly operator: Hex;
  readonly domain: Omit<Domain, "salt">;
}

export const STRUCT: StructType<"operator" | "multiaddr"> = {
  name: "Network",
  members: [
    { name: "operator", type: "address" },
    { name: "multiaddr", type: "bytes" },
  ],
};

/** The address or network field is invalid. This is expected, because anybody can register one. */
export class NetworkFieldError extends Error {
  override readonly name = "NetworkFieldError";
}

function isHostKind(name: string): name is Endpoint["kind"] {
  return name === "ip4" || name === "ip6" || name === "dns4";
}

function endpointOf(components: readonly Component[], shown: string): Endpoint {
  const [host, tcp, ...rest] = components;
  if (host?.value === undefined || tcp?.value === undefined || tcp.name !== "tcp" || rest.length > 0) {
    throw new NetworkFieldError(`${shown} is not /ip4, /ip6 or /dns4 with /tcp`);
  }
  if (!isHostKind(host.name)) throw new NetworkFieldError(`${shown} has no /ip4, /ip6 or /dns4 host`);
  if (host.name === "dns4" && (host.value.length > DNS_NAME_MAX || !DNS_NAME.test(host.value))) {
    throw new NetworkFieldError(`${shown} has a malformed DNS name`);
  }
  const port = Number(tcp.value);
  if (!Number.isInteger(port) || port < 0 || port > 65_535) throw new NetworkFieldError(`${shown} has no port`);
  return { kind: host.name, host: host.value, port };
}

function parse(input: string | Uint8Array, shown: string): ReturnType<typeof multiaddr> {
  try {
    return multiaddr(input);
  } catch (error) {
    throw new NetworkFieldError(`${shown}: ${messageOf(error)}`);
  }
}

/** Parses `/ip4/…/tcp/…`, `/ip6/…/tcp/…` or `/dns4/…/tcp/…`. Throws `NetworkFieldError`. */
export function parseAddress(text: string): Endpoint {
  const shown = text.slice(0, 80);
  if (text.length > MULTIADDR_TEXT_MAX) throw new NetworkFieldError(`${shown}… is too long to be an address`);
  return endpointOf(parse(text, shown).getComponents(), shown);
}

export function formatAddress(endpoint: Endpoint): string {
  return `/${endpoint.kind}/${endpoint.host}/tcp/${String(endpoint.port)}`;
}

/** Throws `NetworkFieldError` if peers could not dial the address. */
function addressBytes(address: string): Uint8Array {
  if (parseAddress(address).port === 0) throw new NetworkFieldError(`${address} has no port`);
  return parse(address, address).bytes;
}

function digest(address: string, { operator, domain }: FieldOwner): Uint8Array {
  const hash = hashStruct(STRUCT, { operator, multiaddr: toHex(addressBytes(address)) });
  return signingDigest(separator({ ...domain, salt: undefined }), hash);
}

/**
 * Signs a network field with the transport key of `seed`. Throws `NetworkFieldError` if peers could not dial the
 * address.
 */
export function signNetworkField(seed: Uint8Array, address: string, owner: FieldOwner): Uint8Array {
  const signature = ed25519SignerOf(seed)(digest(address, owner));
  return encodeNetworkField({ transportKey: ed25519KeyOfFast(seed), signature, address });
}

/** Decodes a network field, and checks that the transport key signed it for its owner. Throws `NetworkFieldError`. */
export function verifyNetworkField(bytes: Uint8Array, owner: FieldOwner): NetworkField {
  const field = decodeNetworkField(bytes);
  if (!verifyEd25519Fast(field.transportKey, digest(field.address, owner), field.signature)) {
    throw new NetworkFieldError(`transport key ${field.id} did not sign ${field.address} for ${owner.operator}`);
  }
  return field;
}

export function encodeNetworkField({ transportKey: key, signature, address }: Omit<NetworkField, "id">): Uint8Array {
  return concatBytes(key, signature, addressBytes(address));
}

/** Does not check the signature. Throws `NetworkFieldError`. */
export function decodeNetworkField(bytes: Uint8Array): NetworkField {
  if (bytes.length > NETWORK_FIELD_BYTES_MAX) {
    throw new NetworkFieldError(`${String(bytes.length)} bytes exceed ${String(NETWORK_FIELD_BYTES_MAX)}`);
  }
  if (bytes.length <= ADDRESS_AT) {
    throw new NetworkFieldError(`${String(bytes.length)} bytes are too few for a transport key, signature and address`);
  }
  const key = bytes.slice(0, ED25519_KEY_BYTES);
  const signature = bytes.slice(ED25519_KEY_BYTES, ADDRESS_AT);
  const binary = bytes.slice(ADDRESS_AT);
  const endpoint = endpointOf(parse(binary, "network field").getComponents(), "network field");
  const address = formatAddress(endpoint);
  if (!equalBytes(addressBytes(address), binary)) {
    throw new NetworkFieldError("network field is not the canonical form of its address");
  }
  return { id: peerIdFromKey(key), transportKey: key, signature, address };
}
