import { readFileSync } from "node:fs";

import { expect } from "chai";
import { keccak256, toUtf8Bytes, ZeroHash } from "ethers";
import fc from "fast-check";
import { before, describe, it } from "mocha";

import { hashFromBytes } from "../../../src/base/crypto/hash.ts";
import * as Evidence from "../../../src/protocol/Evidence.ts";
import * as Header from "../../../src/protocol/Header.ts";
import * as Registration from "../../../src/protocol/Registration.ts";
import * as Resume from "../../../src/protocol/Resume.ts";
import { CommitteeId, Epoch, View } from "../../../src/protocol/scalars.ts";
import type { TypesHarness } from "../../../types/ethers-contracts/index.js";
import { header as anyHeader } from "../../support/arbitraries.ts";
import { campaignSize } from "../../support/campaignSize.ts";
import attendances from "../../vectors/attendance.json" with { type: "json" };
import retirements from "../../vectors/retire.json" with { type: "json" };
import { createChain } from "../support/chain.ts";
import { structHash, type TestHeader, word } from "../support/header.ts";

/** These vectors are shared with the TypeScript tests. */
interface Row<V> {
  readonly value: V;
  readonly hash: string;
  readonly digest: string;
}

interface VoteValue {
  readonly kind: "notarize" | "nullify" | "finalize";
  readonly epoch: string;
  readonly view: string;
  readonly block: string;
}

interface DomainValue {
  readonly chainId: string;
  readonly stakeTable: string;
  readonly salt?: string;
}

interface PayloadRow {
  readonly entries: readonly { readonly namespace: string; readonly txCount: string; readonly txRoot: string }[];
  readonly namespaces: string;
}

interface HistoryRow {
  readonly appended?: string;
  readonly root: string;
}

interface IndexRow {
  readonly blocks: readonly { readonly envelope: string }[];
  readonly proofs: readonly {
    readonly leaf: { readonly hash: string; readonly next: string; readonly height: string };
    readonly index: string;
    readonly size: string;
    readonly path: string[];
  }[];
}

function readVectors(name: string): unknown {
  return JSON.parse(readFileSync(new URL(`../../vectors/${name}.json`, import.meta.url), "utf8"));
}

const KIND = { notarize: 0, nullify: 1, finalize: 2, resume: 3 } as const;

/** Two values for each field, so that random pairs often contradict. */
const round = { epoch: fc.constantFrom(1n, 2n).map(Epoch), view: fc.constantFrom(1n, 2n).map(View) };
const block = fc.constantFrom(1, 2).map((byte) => hashFromBytes(new Uint8Array(32).fill(byte)));
const message: fc.Arbitrary<Evidence.Message> = fc.oneof(
  fc.record({ kind: fc.constant("notarize"), ...round, block }),
  fc.record({ kind: fc.constant("finalize"), ...round, block }),
  fc.record({ kind: fc.constant("nullify"), ...round }),
  fc.record({
    kind: fc.constant("resume"),
    epoch: round.epoch,
    block,
    committee: fc.constantFrom(1n, 2n).map(CommitteeId),
  }),
);

/** Converts a message to the slasher's format. */
function statementOf(signed: Evidence.Message) {
  return {
    kind: KIND[signed.kind],
    epoch: signed.epoch,
    number: signed.kind === "resume" ? signed.committee : signed.view,
    blockHash: signed.kind === "nullify" ? ZeroHash : signed.block,
  };
}

describe("types", () => {
  let harness: TypesHarness;
  let separator: string;

  before(async () => {
    const { ethers } = await createChain();
    harness = await ethers.deployContract("TypesHarness");
    const domains = readVectors("domain") as { value: DomainValue; separator: string }[];
    separator = domains.find(({ value }) => value.salt !== undefined)?.separator ?? "";
  });

  it("domain separators match the vectors", async () => {
    for (const { value, separator: expected } of readVectors("domain") as { value: DomainValue; separator: string }[]) {
      const { chainId, stakeTable, salt } = value;
      const given =
        salt === undefined
          ? harness.registrationSeparator(chainId, stakeTable)
          : harness.domainSeparator(chainId, stakeTable, salt);
      expect(await given).to.equal(expected);
    }
  });

  it("header hashes match the vectors", async () => {
    for (const { value, hash } of readVectors("header") as Row<TestHeader>[]) {
      expect(await harness.hashHeader(value)).to.equal(hash);
    }
  });

  it("vote hashes and digests match the vectors", async () => {
    for (const { value, hash, digest } of readVectors("vote") as Row<VoteValue>[]) {
      const { kind, epoch, view: viewNumber, block: blockHash } = value;
      const vote = { epoch, viewNumber, blockHash };
      const given = {
        notarize: () => harness.hashNotarize(vote),
        finalize: () => harness.hashFinalize(vote),
        nullify: () => harness.hashNullify({ epoch, viewNumber }),
      }[kind];
      expect(await given()).to.equal(hash);
      expect(await harness.digest(separator, hash)).to.equal(digest);
    }
  });

  it("resume and registration hashes match the vectors", async () => {
    for (const { value, hash } of readVectors("resume") as Row<{ epoch: string; block: string; committee: string }>[]) {
      const { epoch, block: blockHash, committee } = value;
      expect(await harness.hashResume({ epoch, blockHash, committee })).to.equal(hash);
    }
    for (const { value, hash } of readVectors("registration") as Row<{ operator: string; keyHash: string }>[]) {
      expect(await harness.hashRegister(value)).to.equal(hash);
    }
  });

  it("retirement hashes match the vectors", async () => {
    for (const { value, hash } of retirements) expect(await harness.hashRetire(value)).to.equal(hash);
  });

  it("attendance totals match the vectors", async () => {
    for (const { value, envelope } of attendances) {
      expect(await harness.fitsTotals(envelope, value.length)).to.equal(true);
      expect(await harness.fitsTotals(envelope, value.length + 1)).to.equal(false);
      for (const [index, { led, produced }] of value.entries()) {
        expect(await harness.totalsAt(envelope, index)).to.deep.equal([BigInt(led), BigInt(produced)]);
      }
    }
  });

  it("namespace leaves and roots, and history roots, match the vectors", async () => {
    for (const { entries, namespaces } of readVectors("payload") as PayloadRow[]) {
      const leaves = await Promise.all(entries.map((entry) => harness.namespaceLeaf(entry)));
      const root = await harness.merkleRootOfAll(leaves);
      expect(await harness.merkleSized(entries.length, root)).to.equal(namespaces);
    }
    const leaves: string[] = [];
    for (const { appended, root } of readVectors("history") as HistoryRow[]) {
      if (appended !== undefined) leaves.push(await harness.merkleLeaf(appended));
      expect(await harness.merkleRootOfAll(leaves)).to.equal(root);
    }
  });

  it("INDEX-3: the leaves of a handover's index hash to the handover's commitment", async () => {
    for (const { blocks, proofs } of readVectors("handoverIndex") as IndexRow[]) {
      for (const { leaf, index, size, path } of proofs) {
        const root = await harness.merkleRootOf(await harness.indexLeaf(leaf), index, size, path);
        expect(await harness.indexEnvelope(size, root)).to.equal(blocks.at(-1)?.envelope);
      }
    }
  });

  it("HASH-5: Solidity, TypeScript and ethers hash any value identically", async () => {
    await fc.assert(
      fc.asyncProperty(anyHeader, async (header) => {
        const { height, epoch, viewNumber, committee, history, parent: blockHash, payload: keyHash } = header;
        expect(await harness.hashHeader(header)).to.equal(Header.hash(header));
        const vote = { epoch, viewNumber, block: blockHash };
        expect(await harness.hashNotarize({ epoch, viewNumber, blockHash })).to.equal(structHash("Notarize", vote));
        expect(await harness.hashFinalize({ epoch, viewNumber, blockHash })).to.equal(structHash("Finalize", vote));
        expect(await harness.hashNullify({ epoch, viewNumber })).to.equal(structHash("Nullify", { epoch, viewNumber }));
        const resume = { epoch, block: blockHash, committee };
        expect(await harness.hashResume({ epoch, blockHash, committee })).to.equal(Resume.hash(resume));
        const registration = { operator: `0x${blockHash.slice(2, 42)}` as const, keyHash };
        expect(await harness.hashRegister(registration)).to.equal(Registration.hash(registration));
        const checkpoint = { history, height };
        expect(await harness.hashCheckpoint({ blockHash, ...checkpoint })).to.equal(
          structHash("Checkpoint", { block: blockHash, ...checkpoint }),
        );
      }),
      { numRuns: campaignSize({ short: 6, full: 30 }) },
    );
  });

  it("CERT-1: the quorum is floor(2W/3) + 1", async () => {
    for (const total of [1n, 2n, 3n, 4n, 99n, 100n, 101n, 6_553_500n]) {
      expect(await harness.quorum(total)).to.equal((2n * total) / 3n + 1n);
    }
  });

  describe("Statement", () => {
    const blockHash = word("block");
    const statement = (kind: keyof typeof KIND, fields: object = {}) => ({
      kind: KIND[kind],
      epoch: 3n,
      number: 7n,
      blockHash,
      ...fields,
    });

    it("hashes as the message of its kind", async () => {
      const vote = { epoch: 3n, viewNumber: 7n, block: blockHash };
      expect(await harness.hashStatement(statement("notarize"))).to.equal(structHash("Notarize", vote));
      expect(await harness.hashStatement(statement("finalize"))).to.equal(structHash("Finalize", vote));
      expect(await harness.hashStatement(statement("nullify"))).to.equal(structHash("Nullify", vote));
      const resume = { epoch: 3n, block: blockHash, committee: 7n };
      expect(await harness.hashStatement(statement("resume"))).to.equal(structHash("Resume", resume));
    });

    it("EVID-1: the slashable pairs are S1 to S5 and no others", async () => {
      const other = { blockHash: word("another block") };
      const pairs: [ReturnType<typeof statement>, ReturnType<typeof statement>, boolean][] = [
        [statement("notarize"), statement("notarize", other), true], // S1
        [statement("finalize"), statement("finalize", other), true], // S2
        [statement("nullify"), statement("finalize"), true], // S3
        [statement("notarize"), statement("finalize", other), true], // S4
        [statement("resume"), statement("resume", other), true], // S5
        [statement("resume"), statement("resume", { ...other, number: 8n }), true], // S5
        [statement("resume"), statement("resume", { number: 8n }), false],
        [statement("notarize"), statement("nullify"), false],
        [statement("notarize"), statement("finalize"), false],
        [statement("notarize"), statement("notarize"), false],
        [statement("nullify"), statement("nullify", other), false],
        [statement("resume"), statement("resume"), false],
        [statement("resume"), statement("finalize", other), false],
        [statement("notarize"), statement("notarize", { ...other, number: 8n }), false],
        [statement("finalize"), statement("finalize", { ...other, number: 8n }), false],
        [statement("finalize"), statement("finalize", { ...other, epoch: 4n }), false],
        [statement("resume"), statement("resume", { ...other, epoch: 4n }), false],
      ];
      for (const [first, second, expected] of pairs) {
        expect(await harness.contradicts(first, second)).to.equal(expected);
        expect(await harness.contradicts(second, first)).to.equal(expected);
      }
    });

    it("EVID-1: both languages agree which pairs are offences", async () => {
      await fc.assert(
        fc.asyncProperty(message, message, async (first, second) => {
          const expected = Evidence.offence(first, second) !== undefined;
          expect(await harness.contradicts(statementOf(first), statementOf(second))).to.equal(expected);
        }),
        { numRuns: campaignSize({ short: 60, full: 300 }) },
      );
    });
  });

  it("the namespace leaf is that of abi.encode(uint64, uint64, bytes32)", async () => {
    const txRoot = keccak256(toUtf8Bytes("root"));
    const data = `0x${[7n, 9n].map((value) => value.toString(16).padStart(64, "0")).join("")}${txRoot.slice(2)}`;
    expect(await harness.namespaceLeaf({ namespace: 7n, txCount: 9n, txRoot })).to.equal(
      await harness.merkleLeaf(data),
    );
  });
});
