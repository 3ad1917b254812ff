import type { Hash } from "../../src/base/crypto/hash.ts";
import {
  adoptArguments,
  learnArguments,
  needsCheckpoint,
  proveClient,
  type ProvenClient,
} from "../../src/l1/lightClient/remoteLightClient.ts";
import type { L1Request } from "../../src/l1/lightClient/storageProof.ts";
import { shouldAdopt, type Standing } from "../../src/protocol/lightclient/adoption.ts";
import * as Checkpoint from "../../src/protocol/lightclient/checkpoint.ts";
import type { CommitteeId } from "../../src/protocol/scalars.ts";
import { isHalted } from "../l1/reader.ts";
import type { RemoteReader } from "../l1/remoteReader.ts";
import { ancestorOf } from "../nodes/nodes.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { ClientDuty, ClientSources, State } from "./duty.ts";
import { encodeCall } from "./encode.ts";
import type { Installation } from "./install.ts";
import { decidePost } from "./post.ts";
import { PROVABLE_BLOCKS } from "./proofProbe.ts";

/** L1, and a client on another chain that follows it. */
export interface FollowSources {
  readonly remote: RemoteReader;
  /** The state of the L1 light client, with the number and timestamp (in seconds) of the newest L1 block. */
  standing(): Promise<Standing & { readonly time: bigint; readonly number: bigint }>;
  /** Number of an L1 block; undefined if L1 does not have it. */
  numberOf(block: Hash): Promise<bigint | undefined>;
  readonly ask: L1Request;
  /** Address of the client on L1. */
  readonly lightClient: string;
  /** The time of a freeze that the operator wants lifted although L1 does not share it, or 0. */
  readonly liftFrozenAt: bigint;
}

/** Whether a fork has frozen this client but not L1's. A new client is frozen too, but its `frozenAt` is 0. */
function isFrozenAlone(own: Standing & { readonly frozenAt: bigint }, l1: Standing): boolean {
  return own.isFrozen && own.frozenAt !== 0n && !l1.isFrozen && l1.epochShift === own.epochShift;
}

/** Whether the client cannot catch up with L1 by certificates alone. */
export function isLeftBehind(
  own: Standing & { readonly frozenAt: bigint },
  l1: Standing & { readonly time: bigint },
  isOwnHalted: boolean,
): boolean {
  const isSameRun = !l1.isFrozen && l1.epochShift === own.epochShift && l1.height > own.height;
  return shouldAdopt(own, l1) && (isOwnHalted || !isSameRun || l1.isRetired === true);
}

/** HOUSE-9 and HOUSE-10: proves L1's committees to another chain, and what L1 decided after a freeze or a halt. */
export function createFollow(installation: Installation, l1: FollowSources): ClientDuty {
  return async (state, sources) => {
    const { remote } = l1;
    const [own, onL1] = await Promise.all([remote.standing(), l1.standing()]);
    // HOUSE-11: `adopt` would restore trust in a committee that is known to have forked.
    if (isFrozenAlone(own, onL1) && own.frozenAt !== l1.liftFrozenAt) {
      sources.logger.error("a fork has frozen this light client, but not the one on L1", { frozenAt: own.frozenAt });
      return [];
    }
    const isBehind = isLeftBehind(own, onL1, isHalted(state.client, state.head.time));
    const needed = new Set(isBehind && takesOver(own, onL1) ? [onL1.committee] : []);
    if (onL1.isRetired !== true)
      for (const id of [state.newestCommittee, ...(await nextCommittee(state, sources))]) needed.add(id);
    const unknown = await missing([...needed], remote);
    if (unknown.length === 0 && !isBehind) return [];

    const block = await remote.noted();
    const number = block && (await l1.numberOf(block));
    const isYoung = number !== undefined && number + PROVABLE_BLOCKS >= onL1.number;
    if (block === undefined || !isYoung) return noteOnce(onL1.number, sources);
    const drafts: Draft[] = [];
    for (const id of unknown) drafts.push(...(await learn(id, { block, number, newest: onL1.number }, l1, sources)));
    if (isBehind) drafts.push(...(await adopt(own, onL1, block, { l1, installation, state, sources })));
    return drafts;
  };
}

/** Whether `adopt` installs L1's committee. A client of release 0.1.0 does not see a retirement, so it still does then. */
function takesOver(own: Standing, l1: Standing): boolean {
  return !l1.isFrozen && !(l1.isRetired === true && own.isRetired === false);
}

/** The committee that the client's next handover names. After an outage of the relayer, it need not be the newest. */
async function nextCommittee(state: State, sources: ClientSources): Promise<readonly CommitteeId[]> {
  // `adopt` must not depend on the nodes. The duty "post" reports their failures.
  const post = await decidePost(state, sources).catch(() => undefined);
  return post?.kind === "handover" ? [post.finalized.header.nextCommittee] : [];
}

async function missing(ids: readonly CommitteeId[], remote: RemoteReader): Promise<readonly CommitteeId[]> {
  const learned = await Promise.all(ids.map((id) => remote.isLearned(id)));
  return ids.filter((id, index) => id !== 0n && learned[index] === false);
}

/** Every `note` call has the same calldata, so the label includes the L1 block number to tell them apart. */
function noteOnce(l1Number: bigint, { contracts, isOpen }: ClientSources): readonly Draft[] {
  if (isOpen("note")) return [];
  const data = encodeCall("RemoteLightClient", "note");
  const draft = standalone(`note-${l1Number.toString()}`, contracts.lightClient, data, "note");
  return [{ ...draft, group: "note", rank: l1Number }];
}

async function learn(
  id: CommitteeId,
  { block, number, newest }: { readonly block: Hash; readonly number: bigint; readonly newest: bigint },
  l1: FollowSources,
  sources: ClientSources,
): Promise<readonly Draft[]> {
  const { contracts, stake, isOpen } = sources;
  const label = `learn-${id.toString()}`;
  const committee = stake.committee(id);
  if (committee === undefined || isOpen(label)) return [];
  // The noted block is older than the committee.
  if (committee.createdNumber > number) return noteOnce(newest, sources);
  const args = await learnArguments(l1.ask, block, contracts.stakeTable, id);
  const data = encodeCall("RemoteLightClient", "learn", args);
  return [{ ...standalone(label, contracts.lightClient, data, "learn"), group: label }];
}

interface Adoption {
  readonly l1: FollowSources;
  readonly installation: Installation;
  readonly state: State;
  readonly sources: ClientSources;
}

async function adopt(
  own: Standing & { readonly frozenAt: bigint },
  onL1: Standing & { readonly number: bigint },
  block: Hash,
  { l1, installation, state, sources }: Adoption,
): Promise<readonly Draft[]> {
  const { contracts, isOpen } = sources;
  if (isOpen("adopt")) return [];
  if (takesOver(own, onL1)) {
    const { drafts, isComplete } = await installation.of([onL1.committee], sources);
    if (!isComplete) return drafts;
  }
  const proven = await proveClient(l1.ask, block, l1.lightClient);
  const latest = needsCheckpoint(proven) ? await findCheckpoint(proven, state, sources) : undefined;
  // L1 has changed since that block, so a newer one has to be noted.
  const hasChanged = needsCheckpoint(proven)
    ? latest === undefined || proven.committee !== onL1.committee
    : !onL1.isFrozen;
  const isOld = hasChanged || (onL1.isRetired === true && proven.isRetired !== true);
  if (isOld || !shouldAdopt(own, proven)) return noteOnce(onL1.number, sources);
  const data = encodeCall("RemoteLightClient", "adopt", adoptArguments(proven, latest));
  // REMOTE-3: only a recent block can lift a freeze, or bring a resume.
  const outcome = await sources.preflight(contracts.lightClient, data);
  if (outcome.kind === "refused" && outcome.name === "LightClientL1BlockTooOld") return noteOnce(onL1.number, sources);
  const label = `adopt-${proven.epochShift.toString()}-${proven.height.toString()}`;
  return [{ ...standalone(label, contracts.lightClient, data, "adopt"), group: "adopt", rank: proven.time }];
}

/** The block of L1's latest checkpoint, from L1 itself or from a node. */
async function findCheckpoint(
  { lastHash, height }: ProvenClient,
  { final }: State,
  { posted, nodes }: ClientSources,
): Promise<Checkpoint.Checkpoint | undefined> {
  const blocks = await Promise.all(posted.map((each) => each.newest().catch(() => undefined)));
  const [newest] = final;
  const ancestor = newest && (await ancestorOf(newest.header, height, nodes));
  const headers = [...blocks, ancestor].flatMap((each) => each?.header ?? []);
  return headers.map(Checkpoint.of).find((checkpoint) => Checkpoint.hash(checkpoint) === lastHash);
}
