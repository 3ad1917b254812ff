import * as z from "zod";

import { fromHex, isHex, toHex } from "../../base/codec/hex.ts";
import { SIGNATURE_BYTES } from "../../base/crypto/bls.ts";
import { PAYLOAD_BYTES_LIMIT } from "../ClusterConfig.ts";
import { bitmapBytes, SEATS_MAX } from "../Committee.ts";
import * as Scalar from "./scalars.ts";
import * as Wire from "./wire.ts";

/**
 * JSON schemas for API data that needs no proof, such as requests, pages and status. See `wire.ts` for the rest.
 * Requests refuse unknown fields. Responses drop them, so that a client can read those of a later release.
 */

/** The maximum number of entries per page. */
export const PAGE_MAX = 100;
const NAMESPACES_MAX = 10_000;
const TRANSACTIONS_MAX = 100_000;
const REASON_LENGTH_MAX = 1024;
/** The maximum number of periods in a participation response. */
export const PERIODS_MAX = 30;

/** The length must also be a multiple of four. Checking that in the pattern would overflow the stack on long input. */
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** Which finalization proves a block: the nearest at or above it, or the newest. */
export const anchor = z.enum(["nearest", "latest"]);
export type Anchor = z.output<typeof anchor>;

const encoding = z.enum(["hex", "base64"]);
const dataText = z.string().max(2 + 2 * PAYLOAD_BYTES_LIMIT);
const dataBytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array, "expected bytes");

function decodeData(text: string, given: "hex" | "base64" | undefined): Uint8Array | undefined {
  if (given !== "base64") return isHex(text) ? fromHex(text) : undefined;
  return text.length % 4 === 0 && BASE64.test(text)
    ? Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
    : undefined;
}

/** A transaction's data: 0x-prefixed hexadecimal by default, or padded standard base64 if `encoding` is "base64". */
export const submission = z.codec(
  z.strictObject({ data: dataText, encoding: encoding.exactOptional() }),
  z.strictObject({ data: dataBytes }),
  {
    decode: ({ data, encoding: given }, context) => {
      const bytes = decodeData(data, given);
      if (bytes !== undefined) return { data: bytes };
      const message =
        given === "base64"
          ? "expected standard base64 with padding"
          : data.startsWith("0x")
            ? "expected two hexadecimal digits for each byte after 0x"
            : 'expected hexadecimal that starts with 0x; for base64, add "encoding": "base64"';
      context.issues.push({ code: "custom", message, path: ["data"], input: data.slice(0, 80) });
      return z.NEVER;
    },
    encode: ({ data }) => ({ data: toHex(data) }),
  },
);

/**
 * `hash` is keccak256(0x00 ‖ envelope), which identifies the transaction within its namespace. `receipt` is present
 * once the transaction is final.
 */
export const submitted = z.object({
  namespace: Scalar.namespaceId,
  hash: Scalar.hash,
  receipt: Wire.receipt.exactOptional(),
});

export const transactionPlace = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("unknown") }),
  z.object({ kind: z.literal("pending") }),
  z.object({ kind: z.literal("finalized"), height: Scalar.height, index: z.int().min(0) }),
]);

/** The first and last blocks that contain transactions for a namespace. Empty if the node has none. */
export const extent = z.object({ first: Scalar.height.exactOptional(), latest: Scalar.height.exactOptional() });

export const block = z.object({
  hash: Scalar.hash,
  header: Wire.header,
  payloadBytes: z.int().min(0).max(PAYLOAD_BYTES_LIMIT),
});

/** `next` is where the next page starts. Absent on the last page. */
export const blockPage = z.object({
  blocks: z.array(block).max(PAGE_MAX).readonly(),
  next: Scalar.height.exactOptional(),
});

const count = z.int().min(0);

/** The number and size of a block's transactions. `namespaces` is absent if the payload was pruned. */
export const summary = z.object({
  height: Scalar.height,
  hash: Scalar.hash,
  timestamp: Scalar.uint64,
  payloadBytes: z.int().min(0).max(PAYLOAD_BYTES_LIMIT),
  finalMs: count.exactOptional(),
  namespaces: z
    .array(z.object({ namespace: Scalar.namespaceId, transactions: count, bytes: count }))
    .max(NAMESPACES_MAX)
    .readonly()
    .exactOptional(),
});

/** `next` is where the next page starts. Absent on the last page. */
export const summaryPage = z.object({
  summaries: z.array(summary).max(PAGE_MAX).readonly(),
  next: Scalar.height.exactOptional(),
});

/** See `GatewayQueries.participation`. */
const epochs = z.array(count).max(PERIODS_MAX).readonly();
export const participation = z.object({
  periods: z.array(Scalar.uint64).max(PERIODS_MAX).readonly(),
  members: z
    .array(z.object({ validator: Scalar.validatorId, seated: epochs, active: epochs }))
    .max(SEATS_MAX)
    .readonly(),
});

export const payload = z.object({
  hash: Scalar.hash,
  namespaces: z
    .array(
      z.object({
        namespace: Scalar.namespaceId,
        envelopes: z.array(Scalar.bytes(PAYLOAD_BYTES_LIMIT)).max(TRANSACTIONS_MAX).readonly(),
      }),
    )
    .max(NAMESPACES_MAX)
    .readonly(),
});

/** `next` is the `after` of the next page. Absent on the last page. */
export const handoverPage = z.object({
  handovers: z.array(Wire.finalization).max(PAGE_MAX).readonly(),
  next: Scalar.epoch.exactOptional(),
});

const round = { epoch: Scalar.epoch, view: Scalar.view };
const notarize = z.object({ kind: z.literal("notarize"), ...round, block: Scalar.hash });
const nullify = z.object({ kind: z.literal("nullify"), ...round });
const finalize = z.object({ kind: z.literal("finalize"), ...round, block: Scalar.hash });
const resume = z.object({
  kind: z.literal("resume"),
  epoch: Scalar.epoch,
  block: Scalar.hash,
  committee: Scalar.committeeId,
});
/** A vote or a resume in a request to a signer, which must not sign what it only partly understands. */
export const message = z.discriminatedUnion("kind", [
  notarize.strict(),
  nullify.strict(),
  finalize.strict(),
  resume.strict(),
]);
const signed = z.discriminatedUnion("kind", [notarize, nullify, finalize, resume]);
const signers = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("key"), validator: Scalar.validatorId }),
  z.object({
    kind: z.literal("committee"),
    committee: Scalar.committeeId,
    absent: Scalar.bytes(bitmapBytes(SEATS_MAX)),
  }),
]);
const statement = z.object({ message: signed, signers, signature: Scalar.fixedBytes(SIGNATURE_BYTES) });

export const evidence = z.object({ first: statement, second: statement });

/** `next` is the `from` of the next page, even if this page is empty. */
export const evidencePage = z.object({
  entries: z
    .array(z.object({ number: z.int().min(0), evidence }))
    .max(PAGE_MAX)
    .readonly(),
  next: z.int().min(0),
});

export const limits = z.object({
  transactionBytesMax: count,
  transactionsMax: count,
  namespacesMax: count,
  payloadBytesMax: count,
});

export const status = z.object({
  genesisHash: Scalar.hash,
  l1ChainId: Scalar.uint64,
  stakeTable: Scalar.addressText,
  validator: Scalar.validatorId.exactOptional(),
  height: Scalar.height,
  hash: Scalar.hash,
  timestamp: Scalar.uint64,
  epoch: Scalar.epoch,
  view: Scalar.view,
  committee: Scalar.committeeId,
  oldestHeight: Scalar.height,
  l1Number: Scalar.uint64,
  peers: count,
  mempool: z.object({ transactions: count, bytes: count }),
  notReady: z.string().max(REASON_LENGTH_MAX).exactOptional(),
  epochLength: Scalar.uint64,
  limits,
});

/** Addresses of the network's contracts. Not authenticated: compare them with what the network has published. */
export const network = z.object({
  chainId: z.int().positive(),
  genesisHash: Scalar.hash,
  epochLength: Scalar.uint64,
  stakeTable: Scalar.address,
  lightClient: Scalar.address,
  slasher: Scalar.address,
  confirmationVerifier: Scalar.address,
  outages: Scalar.address,
  leases: Scalar.address,
  swaps: Scalar.address,
  token: Scalar.address,
  deployedAtBlock: count,
  /** An L1 endpoint that browsers can use. */
  l1Url: z.url().exactOptional(),
});

/** One message of the stream: a finalized block, with its own finalization if it has one. */
export const streamed = z.object({
  hash: Scalar.hash,
  header: Wire.header,
  finalization: Wire.certificate.exactOptional(),
});

/** Problem details as defined in RFC 9457. */
export const problem = z.looseObject({
  type: z.string().max(REASON_LENGTH_MAX),
  title: z.string().max(REASON_LENGTH_MAX),
  status: z.int(),
  code: z.string().max(64),
  detail: z.string(),
  values: z.record(z.string(), z.json()),
});
export type Problem = z.output<typeof problem>;
