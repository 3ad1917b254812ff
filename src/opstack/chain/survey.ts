import { ZERO_HASH } from "../../base/crypto/hash.ts";
import { keepNewest } from "../../base/runtime/keepNewest.ts";
import { U64_MAX, type Height } from "../../protocol/scalars.ts";
import type { Client } from "../../sdk/client.ts";
import {
  apply,
  begin,
  isSigned,
  NO_ASSEMBLIES,
  type Chain,
  type ConfirmedChain,
  type InForce,
} from "./confirmedChain.ts";
import * as Entry from "./entry.ts";
import { LEAD_MS } from "./readChain.ts";
import type { Settings } from "./settings.ts";

/** Only the newest blocks are kept. */
export const BLOCKS_MAX = 200_000;
/** Successive lookback windows in which to search for the settings. */
const LEADS_MS = [LEAD_MS, 2 * 60 * 60_000, 24 * 60 * 60_000];

/** A chain's state according to its namespace. */
export interface Survey {
  readonly settings: InForce | undefined;
  /** The newest confirmed block, or the one that the settings continue from. */
  readonly head: Entry.BlockId | undefined;
  /** The confirmed blocks that were read, by number. */
  readonly blocks: ReadonlyMap<bigint, Entry.BlockId>;
}

/**
 * Reads the namespace up to its latest block, to help the owner decide where the chain continues. Unlike a sidecar, a survey
 * cannot start from a block on L1, because L1 may contradict the namespace. It starts from the parent of the first block that
 * the current checkers signed.
 *
 * @param timeMs Timestamp of the chain's latest block on L1, or the current time.
 */
export async function survey(
  client: Pick<Client, "follow" | "heightAt" | "namespace">,
  chain: Chain,
  timeMs: bigint,
  signal: AbortSignal,
): Promise<Survey> {
  const extent = await client.namespace(chain.namespace, { signal });
  if (extent === undefined) return { settings: undefined, head: undefined, blocks: new Map() };
  for (const leadMs of LEADS_MS) {
    const height = await client.heightAt(timeMs - BigInt(leadMs), { signal });
    if (height <= extent.first) break;
    const found = await read(client, chain, height, signal);
    // Sidecars repeat the settings, so their `continueFrom` may be far below the head of a chain that has stood still.
    const isSure = found.blocks.size > 0 || leadMs === LEADS_MS.at(-1);
    if (found.settings !== undefined && found.head !== undefined && isSure) return found;
  }
  return read(client, chain, extent.first, signal);
}

/** A sentinel with the highest possible number, so that settings cannot move the head before the first block is found. */
const NOWHERE: Entry.BlockId = { number: U64_MAX, hash: ZERO_HASH };

async function read(client: Pick<Client, "follow">, chain: Chain, from: Height, signal: AbortSignal): Promise<Survey> {
  let state = begin(NOWHERE);
  const blocks = new Map<bigint, Entry.BlockId>();
  let named: Settings["continueFrom"];
  for await (const block of client.follow(chain.namespace, { from, signal, skipsEmpty: true })) {
    for (const { data } of block.transactions) {
      const parent = provenParent(chain, state, data);
      if (parent !== undefined) {
        state = { ...state, hasBegun: true, head: parent, assemblies: NO_ASSEMBLIES };
        blocks.clear();
        blocks.set(parent.number, parent);
      }
      const step = apply(chain, state, data, block.header.timestamp);
      ({ state } = step);
      if (step.outcome.kind === "settings") named = step.outcome.inForce.settings.continueFrom ?? named;
      if (step.outcome.kind === "ignored" || step.outcome.kind === "part" || !state.hasBegun) continue;
      // Blocks above the head were abandoned.
      for (let number = state.head.number + 1n; blocks.delete(number); number++);
      blocks.set(state.head.number, state.head);
      keepNewest(blocks, BLOCKS_MAX);
    }
    if (block.isNewest) break;
  }
  const start = named && { number: BigInt(named.number), hash: named.hash };
  return { settings: state.settings, head: state.hasBegun ? state.head : start, blocks };
}

/**
 * Checkers sign only children of the confirmed head, so a signed entry proves that its parent was confirmed. Returns that parent
 * if the survey has missed it. It may have begun between two parts, or with a block that had lost or was replayed.
 */
function provenParent(chain: Chain, state: ConfirmedChain, transaction: Uint8Array): Entry.BlockId | undefined {
  const { settings, hasBegun, head } = state;
  const entry = Entry.decode(transaction);
  if (settings === undefined || entry === undefined || entry.kind === "settings") return undefined;
  const parent = { number: entry.number - 1n, hash: entry.parent };
  const isKnown = hasBegun && (parent.number < head.number || parent.hash === head.hash);
  return isKnown || entry.settings !== settings.hash || !isSigned(chain, settings.settings, entry) ? undefined : parent;
}
