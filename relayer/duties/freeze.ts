import { keccakHash } from "../../src/base/crypto/hash.ts";
import { totalWeight, type Committee } from "../../src/protocol/Committee.ts";
import type { ValidatorId } from "../../src/protocol/scalars.ts";
import { isHalted } from "../l1/reader.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { ClientDuty, ClientSources, Duty, State } from "./duty.ts";
import { committeeArguments, encodeCall, encodeFreeze } from "./encode.ts";
import { findDeepFork, findFork, type Fork } from "./forks.ts";
import type { Installation } from "./install.ts";

/** FORK-1: proves to L1 that a committee contradicted itself. */
export const freeze: ClientDuty = (state, sources) => Promise.resolve(draftsOf(state, sources, findFork(state.final)));

/**
 * FORK-2: like `freeze`, for forks that take more requests to find. Each chain with a light client is treated as one
 * more node, because a dishonest committee may show its other branch to only one of them.
 */
export const freezeByHistory: ClientDuty = async (state, sources) => {
  const { client, final } = state;
  if (client.frozen || final.length === 0) return [];
  // If a posted call cannot be decoded, still compare the nodes' blocks.
  const posted = await Promise.all(sources.posted.map((each) => each.newest().catch(() => undefined)));
  const all = [...final, ...posted.flatMap((block) => block ?? [])];
  all.sort((a, b) => (a.header.height < b.header.height ? 1 : -1));
  const fork = findFork(all) ?? (await findDeepFork(all, sources.nodes));
  return draftsOf(state, sources, fork);
};

/** FORK-3: repeats the call that froze the light client on another chain. No node may ever have seen that fork. */
export function createCopyFreeze(installation: Installation): ClientDuty {
  return async ({ client }, sources) => {
    if (client.frozen) return [];
    // One chain that is down must not hide a freeze on another.
    const skip = (error: unknown): undefined => {
      sources.logger.warn("failed to look for a freeze on another chain", { error });
    };
    const calls = await Promise.all(sources.freezes.map((each) => each.call().catch(skip)));
    const drafts: Draft[] = [];
    for (const { data, committees } of calls.flatMap((call) => call ?? [])) {
      // The evidence is void after a resume, and the other chain may not have adopted that yet.
      const result = await sources.preflight(sources.contracts.lightClient, data);
      if (result.kind === "ok") return [draftOf(data, sources)];
      if (result.name !== "LightClientNotInstalled") continue;
      drafts.push(...(await installation.of(committees, sources)).drafts);
    }
    return drafts;
  };
}

function draftsOf({ client }: State, sources: ClientSources, fork: Fork | undefined): readonly Draft[] {
  return fork === undefined || client.frozen ? [] : [draftOf(encodeFreeze(fork), sources)];
}

function draftOf(data: string, { contracts }: ClientSources): Draft {
  const id = keccakHash(new TextEncoder().encode(data)).slice(2, 18);
  return standalone(`freeze-${id}`, contracts.lightClient, data, "freeze");
}

export function isThirdSlashed(committee: Committee, slashed: ReadonlySet<ValidatorId>): boolean {
  const lost = committee.members.filter(({ validator }) => slashed.has(validator));
  return 3n * lost.reduce((sum, { weight }) => sum + weight, 0n) >= totalWeight(committee);
}

/** HOUSE-3: freezes the client when a third of the committee's weight was slashed. L1 allows it a day later. */
export const freezeSlashed: Duty = async ({ client, head }, { stake, contracts, preflight }) => {
  const committee = stake.committee(client.committee);
  if (committee === undefined || isHalted(client, head.time) || !isThirdSlashed(committee, stake.slashed())) return [];
  const data = encodeCall("L1LightClient", "freezeSlashed", committeeArguments(committee));
  if ((await preflight(contracts.lightClient, data)).kind === "refused") return [];
  return [standalone(`freeze-slashed-${committee.id.toString()}`, contracts.lightClient, data, "freeze")];
};
