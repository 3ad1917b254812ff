import { toHex } from "../../src/base/codec/hex.ts";
import type { Random } from "../../src/base/runtime/random.ts";
import { decode, encode, type ProposalMessage } from "../../src/node/mesh/message.ts";
import { peerIdFromKey, type PeerId, type Transport } from "../../src/node/network/transport.ts";
import { LIMITS_MAX, shardCount } from "../../src/protocol/ClusterConfig.ts";
import * as Committee from "../../src/protocol/Committee.ts";
import { disperse, shardsFor, type Dispersal } from "../../src/protocol/dispersal/dispersal.ts";
import { shardLayout } from "../../src/protocol/dispersal/shardLayout.ts";
import * as HandoverRecord from "../../src/protocol/HandoverRecord.ts";
import * as Header from "../../src/protocol/Header.ts";
import * as NamespaceTable from "../../src/protocol/NamespaceTable.ts";
import * as Payload from "../../src/protocol/Payload.ts";
import type { Proposal } from "../../src/protocol/Proposal.ts";
import * as Rules from "../../src/protocol/Rules.ts";
import { Height } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Upgrade from "../../src/protocol/Upgrade.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { below, count, pick, type FaultCounts } from "./faults.ts";
import type { Machine } from "./machine.ts";
import type { World } from "./world.ts";

/** Makes false records, which users submit and dishonest leaders put into their blocks. No honest node may believe one. */
export class Forgeries {
  readonly #world: World;
  readonly #random: Random;
  readonly #counts: FaultCounts;
  /** Valid rules that are due at once, but that five sixths never sign. */
  readonly #rules: Rules.Rules;

  constructor(world: World, counts: FaultCounts) {
    this.#world = world;
    this.#random = world.random("forgeries");
    this.#counts = counts;
    const limits = { ...LIMITS_MAX };
    this.#rules = { ...Rules.first(world.config), number: 50, version: 2, expiresMs: 2 ** 50, limits };
    world.upgradeDigests.add(toHex(Upgrade.digest(Upgrade.of(this.#rules), world.domain)));
  }

  /** An adoption or a record, for a chain whose next handover is of this committee. */
  transaction(committee: Committee.Committee): Transaction.Transaction {
    const certified = this.#certificate(committee);
    const kind = below(this.#random, 4);
    if (kind === 0) return Transaction.plain(HandoverRecord.NAMESPACE, this.#random.bytes(below(this.#random, 5_000)));
    if (kind === 1) return HandoverRecord.transaction({ kind: "adoption", certified });
    const height = Height(BigInt(this.#world.config.epochLength));
    const { envelope } = HandoverRecord.transaction({ kind: "adoption", certified });
    const entry = { namespace: HandoverRecord.NAMESPACE, txCount: 1n, txRoot: Transaction.hash({ envelope }) };
    const origin = { height, certified, row: { entry, index: 0n, size: 2n, path: [entry.txRoot] }, path: [] };
    const since = Height(BigInt(below(this.#random, 1_000)));
    const record = { rules: this.#rules, since, pending: undefined, origin: kind === 2 ? origin : undefined };
    return HandoverRecord.transaction({ kind: "record", ...record });
  }

  /** It has true signatures of just under five sixths, and may claim to have everyone's. */
  #certificate(committee: Committee.Committee): Upgrade.CertifiedUpgrade {
    const { bls, domain, machines } = this.#world;
    const digest = Upgrade.digest(Upgrade.of(this.#rules), domain);
    const signatures = new Map<number, Uint8Array>();
    let left = (5n * Committee.totalWeight(committee) - 1n) / 6n;
    for (const [index, { validator, weight }] of committee.members.entries()) {
      const secretKey = machines[Number(validator) - 1]?.options.secretKey;
      if (secretKey === undefined || weight > left) continue;
      left -= weight;
      signatures.set(index, bls.sign(secretKey, digest));
    }
    const claimed = this.#random.fraction() < 0.3 ? committee.members.keys() : signatures.keys();
    const absent = Committee.absentBitmap(committee.members.length, new Set(claimed));
    const signature = bls.aggregate([...signatures.values()]) ?? new Uint8Array(96);
    return { rules: this.#rules, committee: committee.id, absent, signature };
  }

  /** As leader, the machine changes the record's namespace in each handover, and in some other blocks. */
  leader(machine: Machine): (transport: Transport) => Transport {
    return (transport) => {
      let latest: { readonly key: string; readonly forged: Promise<Forged | undefined> } | undefined;
      const sendForged = async (to: PeerId, { proposal }: ProposalMessage): Promise<void> => {
        const key = Header.hash(proposal.header);
        if (latest?.key !== key) latest = { key, forged: this.#forge(machine, proposal) };
        const forged = await latest.forged;
        const seat = forged?.peers.indexOf(to) ?? -1;
        if (forged === undefined || seat === -1) return;
        const body = { kind: "shards", shards: shardsFor(forged.dispersal, seat) } as const;
        transport.send(to, encode({ type: "proposal", proposal: forged.proposal, body }), "block");
      };
      return {
        ...transport,
        send: (to, bytes, priority) => {
          const decoded = bytes[0] === 0 ? decode(bytes, LIMITS_MAX) : undefined;
          const message = decoded?.ok === true && decoded.message.type === "proposal" ? decoded.message : undefined;
          if (message === undefined || !isChosen(message.proposal)) return transport.send(to, bytes, priority);
          void sendForged(to, message);
          return { accepted: true };
        },
      };
    };
  }

  async #forge(machine: Machine, proposal: Proposal): Promise<Forged | undefined> {
    const { l1, config, bls, domain } = this.#world;
    const answer = await machine.engine?.core.answer({ kind: "payloads", blocks: [Header.hash(proposal.header)] });
    const bytes = answer?.kind === "payloads" ? answer.payloads[0]?.payload : undefined;
    const decoded = Payload.decode(bytes ?? new Uint8Array(0), LIMITS_MAX);
    const committee = l1.committees.find(({ id }) => id === proposal.header.committee);
    const { secretKey } = machine.options;
    if (!decoded.ok || committee === undefined || secretKey === undefined) return undefined;
    const all = decoded.payload.flatMap(({ namespace, envelopes }) =>
      envelopes.map((envelope) => ({ namespace, envelope })),
    );
    const isRecord = ({ namespace }: Transaction.Transaction): boolean => namespace === HandoverRecord.NAMESPACE;
    const changed = this.#change(all.filter(isRecord), committee, proposal.leader);
    const payload = Payload.fromTransactions([...changed, ...all.filter((each) => !isRecord(each))]);
    const weights = committee.members.map(({ weight }) => weight);
    const dispersal = disperse(Payload.encode(payload), shardLayout(weights, shardCount(config, weights.length)));
    const namespaces = NamespaceTable.root(Payload.table(Payload.contents(payload)));
    const header = { ...proposal.header, payload: dispersal.commitment, namespaces };
    const vote = Vote.notarize(proposal.epoch, proposal.view, Header.hash(header));
    const signature = bls.sign(secretKey, Vote.digest(vote, domain));
    count(this.#counts, "forgedBlocks");
    const peers = committee.members.map(({ transportKey }) => peerIdFromKey(transportKey));
    return { proposal: { ...proposal, header, signature }, dispersal, peers };
  }

  #change(
    own: readonly Transaction.Transaction[],
    committee: Committee.Committee,
    seat: number,
  ): Transaction.Transaction[] {
    const [first, second] = own;
    const record = first && HandoverRecord.open(first.envelope);
    const attendance = second && HandoverRecord.openAttendance(second.envelope);
    const forged = this.transaction(committee);
    if (first === undefined || second === undefined || record?.kind !== "record" || attendance === undefined) {
      return [forged, ...own];
    }
    const flattering = attendance.map((totals, index) =>
      index === seat ? totals : { ...totals, led: totals.led + 1 },
    );
    const changes = [
      [],
      [first, second, second],
      [forged, second],
      [first, HandoverRecord.attendanceTransaction(flattering)],
      [HandoverRecord.transaction({ ...record, rules: this.#rules }), second],
      [HandoverRecord.transaction({ ...record, pending: this.#certificate(committee) }), second],
    ];
    return pick(this.#random, changes) ?? [];
  }
}

interface Forged {
  readonly proposal: Proposal;
  readonly dispersal: Dispersal;
  /** By seat. */
  readonly peers: readonly PeerId[];
}

function isChosen({ header, view }: Proposal): boolean {
  return header.viewNumber === view && (Header.isHandover(header) || view % 8n === 0n);
}
