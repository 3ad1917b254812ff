import type { Like } from "../../base/codec/arguments.ts";
import type { Header } from "../../protocol/Header.ts";
import * as Input from "../../protocol/rollup/input.ts";
import * as ChainData from "../arguments/chainData.ts";

/** The position directly after a block, where a rollup can start. L1 entries up to the block's `l1Number` are ignored. */
export function after(header: Like<Header>): Input.Position {
  return Input.after(ChainData.header(header, "header"));
}
