import { borrowedBytes, integer, list, record } from "../../base/codec/arguments.ts";
import type { CremaBlock, L1Entries, L1Entry, Outage, Position } from "../../protocol/rollup/input.ts";
import type { State } from "../../protocol/rollup/withSequencer.ts";
import { header } from "./chainData.ts";
import { hash, height } from "./values.ts";

/** Converters for the derivation of a rollup's input. It is synchronous, so no data is copied. */

const positionFields = { height, blockHash: hash, l1Number: integer };

export const position = record<Position>(positionFields);
export const state = record<State>({ ...positionFields, number: integer, head: hash });

export const block = record<CremaBlock>(
  { header, transactions: list(record<CremaBlock["transactions"][number]>({ data: borrowedBytes })) },
  "a block, as follow yields it",
);

export const l1Entries = record<L1Entries>(
  { upTo: integer, entries: list(record<L1Entry>({ l1Number: integer, data: borrowedBytes })) },
  "an object such as { upTo, entries: [] }",
);

export const outage = record<Outage>({ blockHash: hash, l1Number: integer });
