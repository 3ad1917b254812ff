import { expectPresent } from "../../../../src/base/runtime/assert.ts";
import { silentLogger } from "../../../../src/base/runtime/logger.ts";
import { systemRandom } from "../../../../src/base/runtime/random.ts";
import { currentThread } from "../../../../src/base/runtime/workQueue.ts";
import type { L1View } from "../../../../src/l1/follower/l1View.ts";
import { Core } from "../../../../src/node/core/core.ts";
import type { CorePorts } from "../../../../src/node/core/ports.ts";
import { decode, encode, type Message } from "../../../../src/node/mesh/message.ts";
import type { MessageHandler, Peer, PeerId, PeerStatus } from "../../../../src/node/network/transport.ts";
import type { Member } from "../../../../src/protocol/Committee.ts";
import { fakeBls } from "../../../support/fakeBls.ts";
import { manualClock, type ManualClock } from "../../../support/manualClock.ts";
import { memoryPayloads } from "../../../support/memoryPayloads.ts";
import { createMemoryStore } from "../../../support/memoryStore.ts";
import { fixedL1 } from "./fixedL1.ts";
import { config, domain, members, peerOf, secrets } from "./fourMembers.ts";
import { memoryJournal } from "./memoryJournal.ts";
import { oneKey, plainSigner } from "./plainSigner.ts";

/** A message that the core sent, with its recipient. */
export type Said = Message & { readonly to: PeerId };

/** A core whose peers are played by the test. */
export interface IsolatedCore {
  readonly core: Core;
  readonly clock: ManualClock;
  readonly penalties: string[];
  /** The error with which the core stopped itself, if it did. */
  readonly faults: Error[];
  /** The errors that it logged. */
  readonly errors: string[];
  /** Delivers a message from `seat` (0 by default), and returns the messages that the core sends in response. */
  readonly hear: (message: Message, seat?: number) => Promise<Said[]>;
  readonly hearBytes: (bytes: Uint8Array, seat?: number) => Promise<Said[]>;
  /** Advances the clock, and returns the messages that the core sends. */
  readonly wait: (ms: number) => Promise<Said[]>;
}

export interface IsolatedOptions {
  readonly committee?: readonly Member[];
  readonly l1?: Partial<L1View>;
  readonly ports?: Partial<CorePorts>;
}

/** How long a starting core waits for its peers to report their heights. */
const START_MS = 1_000;

const running: Core[] = [];

export async function stopAll(): Promise<void> {
  await Promise.all(running.splice(0).map((core) => core.stop()));
}

/** The member of `seat`, or a node without a seat; all members are connected, and the epoch has begun. */
export async function isolatedCore(seat: number | undefined, options: IsolatedOptions = {}): Promise<IsolatedCore> {
  const { committee = members, l1, ports } = options;
  let handler: MessageHandler = () => undefined;
  let said: Said[] = [];
  let peers: readonly Peer[] = [];
  const penalties: string[] = [];
  const faults: Error[] = [];
  const errors: string[] = [];
  const clock = manualClock();
  const secret = seat === undefined ? undefined : expectPresent(secrets[seat], "a member");
  const core = await Core.open(
    {
      clock,
      random: systemRandom,
      logger: { ...silentLogger, error: (message) => errors.push(message) },
      transport: {
        self: peerOf(seat ?? 98),
        setPeers: (given) => {
          peers = given;
        },
        send: (to, bytes) => {
          const decoded = decode(bytes, config.limits);
          if (decoded.ok) said.push({ ...decoded.message, to });
          return { accepted: true };
        },
        onMessage: (given) => {
          handler = given;
        },
        onPeerChange: () => undefined,
        rest: () => undefined,
        penalize: (_, offence) => penalties.push(offence),
        peers: () => peers.map(({ id }) => connectedPeer(id)),
        close: () => Promise.resolve(),
      },
      gateways: [],
      store: createMemoryStore(),
      payloads: await memoryPayloads(),
      journal: memoryJournal(),
      l1: { ...fixedL1(committee), ...l1 },
      bls: fakeBls,
      thread: currentThread,
      onFatal: (error) => faults.push(error),
      ...(secret && { keys: oneKey(plainSigner(fakeBls, secret, domain)) }),
      ...ports,
    },
    { config, domain },
  );
  running.push(core);
  async function settle(): Promise<Said[]> {
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    return said;
  }
  function hearBytes(bytes: Uint8Array, from = 0): Promise<Said[]> {
    said = [];
    handler(peerOf(from), bytes);
    return settle();
  }
  function wait(ms: number): Promise<Said[]> {
    said = [];
    clock.advance(ms);
    return settle();
  }
  await core.start();
  await settle();
  await wait(START_MS);
  const hear: IsolatedCore["hear"] = (message, from) => hearBytes(encode(message), from);
  return { core, clock, penalties, faults, errors, hear, hearBytes, wait };
}

function connectedPeer(id: PeerId): PeerStatus {
  return { id, address: null, connected: true, lastDisconnect: null };
}
