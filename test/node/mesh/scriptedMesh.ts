import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { currentThread } from "../../../src/base/runtime/workQueue.ts";
import type { Question } from "../../../src/node/chain/question.ts";
import { Mesh, type MeshHandlers } from "../../../src/node/mesh/mesh.ts";
import { decode, encode, type Message } from "../../../src/node/mesh/message.ts";
import {
  FIRST_RELEASE,
  type MessageHandler,
  type PeerChangeHandler,
  type PeerId,
  type PeerStatus,
  type Transport,
} from "../../../src/node/network/transport.ts";
import { config, peerOf } from "../engine/support/fourMembers.ts";

/** A mesh whose peers are played by the test. */
export interface ScriptedMesh {
  readonly mesh: Mesh;
  /** Everything that was sent, in order. */
  readonly sent: { readonly to: PeerId; readonly message: Message }[];
  /** Add the members that run the first release. */
  readonly released: Set<PeerId>;
  /** Offences that members were charged with, in order. */
  readonly penalties: string[];
  /** Members from which reading was paused, in order. */
  readonly rested: PeerId[];
  /** Errors that stopped the node, and errors that made it re-enter the epoch. */
  readonly failures: unknown[];
  readonly faults: Error[];
  /** Delivers a message from a member. */
  readonly hear: (from: PeerId, message: Message | Uint8Array) => void;
  readonly leave: (peer: PeerId) => void;
  /** Runs all pending work except timers. */
  readonly settle: () => Promise<void>;
}

const noHandlers: MeshHandlers = {
  epoch: () => undefined,
  transactions: () => undefined,
  resumes: () => undefined,
  answer: () => Promise.resolve({ kind: "nothing" }),
  connected: () => undefined,
};

/** Seat 0 is this node. The given seats are connected, and any other sender is also treated as a member. */
export function scriptedMesh(handlers: Partial<MeshHandlers> = {}, seats: readonly number[] = [1, 2, 3]): ScriptedMesh {
  let onMessage: MessageHandler = () => undefined;
  let onPeerChange: PeerChangeHandler = () => undefined;
  const connected = new Set(seats.map(peerOf));
  const released = new Set<PeerId>();
  const sent: ScriptedMesh["sent"] = [];
  const penalties: string[] = [];
  const rested: PeerId[] = [];
  const failures: unknown[] = [];
  const faults: Error[] = [];
  const status = { address: null, connected: true, lastDisconnect: null };
  const transport: Transport = {
    self: peerOf(0),
    setPeers: () => undefined,
    send: (to, bytes) => {
      if (!connected.has(to)) return { accepted: false, reason: "not-connected" };
      if (released.has(to) && (bytes[0] ?? 0) >= FIRST_RELEASE.kinds)
        return { accepted: false, reason: "not-understood" };
      const decoded = decode(bytes, config.limits);
      if (!decoded.ok) throw new Error("this node sent a malformed message");
      sent.push({ to, message: decoded.message });
      return { accepted: true };
    },
    onMessage: (handler) => {
      onMessage = handler;
    },
    onPeerChange: (handler) => {
      onPeerChange = handler;
    },
    rest: (peer) => rested.push(peer),
    penalize: (_, offence) => penalties.push(offence),
    peers: () => [...connected].map((id): PeerStatus => ({ ...status, id })),
    close: () => Promise.resolve(),
  };
  const mesh = new Mesh({
    transport,
    thread: currentThread,
    limits: config.limits,
    logger: silentLogger,
    onFailure: (error) => failures.push(error),
    onFault: (error) => faults.push(error),
  });
  mesh.listen({ ...noHandlers, ...handlers });
  return {
    mesh,
    sent,
    released,
    penalties,
    rested,
    failures,
    faults,
    hear: (from, message) => {
      onMessage(from, message instanceof Uint8Array ? message : encode(message));
    },
    leave: (id) => {
      connected.delete(id);
      onPeerChange({ kind: "disconnected", id, reason: "closed-by-peer" });
    },
    settle: async () => {
      for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
    },
  };
}

export const newest: Question = { kind: "newest" };
