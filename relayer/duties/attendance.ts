import { hashBytes } from "../../src/base/crypto/hash.ts";
import * as Merkle from "../../src/base/crypto/merkle.ts";
import * as HandoverIndex from "../../src/protocol/HandoverIndex.ts";
import * as HandoverRecord from "../../src/protocol/HandoverRecord.ts";
import type { Header } from "../../src/protocol/Header.ts";
import * as Checkpoint from "../../src/protocol/lightclient/checkpoint.ts";
import * as L1Proofs from "../../src/protocol/lightclient/l1Proofs.ts";
import { proveTransaction } from "../../src/protocol/lightclient/proofs.ts";
import { Height } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import type { Proven } from "../l1/attendanceReader.ts";
import { DAY_SECONDS, isHalted } from "../l1/reader.ts";
import { ancestorOf } from "../nodes/nodes.ts";
import { standalone, type Draft } from "./drafts.ts";
import type { Duty, Sources, State } from "./duty.ts";
import { committeeArguments, encodeCall } from "./encode.ts";
import { unlessUnreadable, type LeaseContracts } from "./leaseContracts.ts";

/** Totals that nobody has proven for this long are skipped. They would be replaced before they could affect pay or a seat. */
const BACKLOG_SECONDS = 8n * DAY_SECONDS;
/** How many handovers one round skips because no node has their payload. */
const SKIPS_MAX = 16;
/** How soon a duty that found nothing to do looks again, unless the light client enters a new epoch. */
const REST_SECONDS = 600n;

/** HOUSE-14: proves that version 2 is in force, and then the totals of each committee that has ended. */
export function createTotals(leases: LeaseContracts): Duty {
  return resting("totals", async (state, sources) => {
    if (!sources.policy.pay || state.final.length === 0) return [];
    const contracts = await leases.all(state, sources);
    const found = await Promise.all(
      contracts.map((each) => unlessUnreadable(each, sources, sources.attendance.attendanceOf(each.address))),
    );
    const drafts: Draft[] = [];
    for (const address of new Set(found.filter((each) => each !== undefined))) {
      const proven = await sources.attendance.proven(address);
      const call = await (proven.begunAt === 0n ? begin(state, sources) : nextTotals(proven, state, sources));
      // After a fork, the light client has no checkpoints until it is resumed.
      if (call === undefined || (await sources.preflight(address, call.data)).kind === "refused") continue;
      drafts.push(standalone(call.label, address, call.data, "totals"));
    }
    return drafts;
  });
}

/** HOUSE-15: frees dead seats. L1 refuses if the others could not form a committee. */
export function createUnseat(): Duty {
  return resting("unseat", async ({ newestCommittee }, { attendance, contracts, stake, policy, preflight }) => {
    const address = policy.rotate ? await attendance.attendanceOf(contracts.leases) : undefined;
    const members = stake.newestCommittees(1)[0]?.members.map(({ validator }) => validator);
    if (address === undefined || members === undefined) return [];
    for (const id of await attendance.removable(address, members)) {
      const data = encodeCall("Attendance", "unseat", [id]);
      // One at a time, because the first may take the last seat that can be spared.
      if ((await preflight(address, data)).kind === "refused") continue;
      return [standalone(`unseat-${String(id)}-${String(newestCommittee)}`, address, data, "unseat")];
    }
    return [];
  });
}

/** These duties make many requests, and are due once a day. */
function resting(group: string, duty: Duty): Duty {
  let idleAt: string | undefined;
  return async (state, sources) => {
    const { client, head, final } = state;
    const now = [client.epoch, isHalted(client, head.time), final.length > 0, head.time / REST_SECONDS].join();
    // A second proof might use another checkpoint, and would then be sent as well.
    if (now === idleAt || sources.isOpen(group)) return [];
    const drafts = await duty(state, sources);
    idleAt = drafts.length === 0 ? now : undefined;
    return drafts;
  };
}

interface Call {
  readonly label: string;
  readonly data: string;
}

/** ATTEND-4: the first block of an epoch has the version mark. The ring lags, so the previous epoch's is tried too. */
async function begin(state: State, sources: Sources): Promise<Call | undefined> {
  const { nodes, attendance } = sources;
  const [length, head] = [await attendance.epochLength(), state.final[0]?.header];
  const newest = state.client.height - ((state.client.height + length - 1n) % length);
  for (const height of [newest - length, newest].filter((each) => each > 0n)) {
    // The nodes are asked first, so that a network of version 1 costs no search of the ring.
    const first = head && (await ancestorOf(head, Height(height), nodes));
    const mark = first && (await nodes.namespaceIn(first.header, HandoverIndex.NAMESPACE));
    if (mark?.proof.kind !== "present") continue;
    const block = await blockProof(Height(height), state, sources);
    if (block === undefined) continue;
    const data = encodeCall("Attendance", "begin", [block, L1Proofs.namespaceProof(mark.proof)]);
    return { label: `totals-begin-${String(height)}`, data };
  }
  return undefined;
}

/** The oldest totals that L1 lacks, because a gap restarts every silence. */
async function nextTotals(proven: Proven, state: State, sources: Sources): Promise<Call | undefined> {
  const { nodes, attendance, stake, logger } = sources;
  const oldest = state.head.time - BACKLOG_SECONDS;
  const epoch = await attendance.epochAt(proven.until > oldest ? proven.until : oldest);
  let after = { committee: proven.committee, height: proven.begunAt };
  for (let skips = 0; skips < SKIPS_MAX; skips++) {
    const header = (await nodes.nextChanges(after, epoch))[0]?.header;
    const committee = header && stake.committee(header.committee);
    if (header === undefined || committee === undefined || header.height > state.client.height) return undefined;
    const totals = await totalsIn(header, sources);
    if (totals !== undefined) {
      const block = await blockProof(header.height, state, sources);
      const data = block && encodeCall("Attendance", "prove", [block, ...totals, ...committeeArguments(committee)]);
      return data === undefined ? undefined : { label: `totals-${String(committee.id)}`, data };
    }
    logger.warn("no node serves the totals of a committee", { committee: committee.id, height: header.height });
    // The nodes that have a recent payload may just be down.
    if (header.timestamp / 1_000n + DAY_SECONDS > state.head.time) return undefined;
    after = header;
  }
  return undefined;
}

async function totalsIn(
  handover: Header,
  { nodes }: Sources,
): Promise<readonly [L1Proofs.NamespaceProof, L1Proofs.TransactionProof] | undefined> {
  const record = await nodes.namespaceIn(handover, HandoverRecord.NAMESPACE);
  const totals = record?.envelopes.at(-1);
  if (record?.proof.kind !== "present" || totals === undefined) return undefined;
  const tree = Merkle.tree(record.envelopes.map((envelope) => hashBytes(Transaction.hash({ envelope }))));
  const place = proveTransaction(tree, record.envelopes.length - 1);
  return [L1Proofs.namespaceProof(record.proof), L1Proofs.transactionProof(totals, place)];
}

/** Proves a block against a checkpoint that stays. Undefined if there is none yet, or if no node can prove it. */
async function blockProof(
  height: Height,
  { client, head, final: [newest] }: State,
  { attendance, nodes }: Sources,
): Promise<L1Proofs.BlockProof | undefined> {
  // The next `advance` replaces the latest checkpoint, so it will do only if there can be none.
  const latest = { position: Checkpoint.LATEST_POSITION, height: client.height };
  const stored = isHalted(client, head.time) ? latest : await attendance.lasting(height);
  const top = stored && newest && (await ancestorOf(newest.header, stored.height, nodes));
  const block = top && (await ancestorOf(top.header, height, nodes));
  if (stored === undefined || top === undefined || block === undefined) return undefined;
  const { header, path } = block;
  return { header, checkpoint: Checkpoint.of(top.header), position: stored.position, history: [...path] };
}
