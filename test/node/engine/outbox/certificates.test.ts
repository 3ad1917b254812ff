import { describe, expect, it } from "vitest";

import { Certificates, DELAY_SHARE, WAITING_MAX } from "../../../../src/node/engine/outbox/certificates.ts";
import { createContext } from "../../../../src/protocol/consensus/context.ts";
import { initial } from "../../../../src/protocol/consensus/state.ts";
import * as Genesis from "../../../../src/protocol/Genesis.ts";
import * as Header from "../../../../src/protocol/Header.ts";
import * as History from "../../../../src/protocol/History.ts";
import { GENESIS_HEIGHT, View } from "../../../../src/protocol/scalars.ts";
import * as Vote from "../../../../src/protocol/Vote.ts";
import { manualClock } from "../../../support/manualClock.ts";
import { committee, config, epoch, membersFrom, peerOf } from "../support/fourMembers.ts";
import { certify } from "../support/signedChain.ts";

const genesis = Genesis.header(config);
const DELAY_MS = DELAY_SHARE * config.deltaMs;

function setUp() {
  const clock = manualClock();
  const context = createContext({ epoch, above: GENESIS_HEIGHT, committee, seat: 0, config });
  const state = initial(context, { header: genesis, history: History.EMPTY, certificate: undefined });
  const sent: string[] = [];
  const toLeader: string[] = [];
  const certificates = new Certificates({
    clock,
    deltaMs: config.deltaMs,
    members: membersFrom(0),
    driver: { state },
    leaderOf: (view) => Number(view % 4n),
    mesh: {
      sendToAll: (peers, message) => {
        if (message.type !== "certificate") throw new Error(`unexpected ${message.type}`);
        const { kind, view } = message.certificate.vote;
        const isToLeader = [...peers].join() === peerOf(Number((view + 1n) % 4n));
        (isToLeader ? toLeader : sent).push(`${kind} ${String(view)}${message.header ? " with header" : ""}`);
      },
    },
  });
  const broadcast = (kind: Vote.VoteKind, view: number): void => {
    certificates.broadcast(certify(Vote[kind](epoch, View(BigInt(view)), Header.hash(genesis)), [0, 1, 2]));
  };
  return { clock, sent, toLeader, broadcast };
}

describe("Certificates", () => {
  it("NOTAR-6, NOTAR-7: sends a nullification at once, and a block's certificate later with its header", () => {
    const { clock, sent, broadcast } = setUp();
    broadcast("notarize", 1);
    broadcast("nullify", 2);
    clock.advance(DELAY_MS - 1);
    expect(sent).toEqual(["nullify 2"]);
    clock.advance(1);
    expect(sent).toEqual(["nullify 2", "notarize 1 with header"]);
  });

  it("NOTAR-7: sends only the newest finalization and what follows it, without extending the wait", () => {
    const { clock, sent, broadcast } = setUp();
    broadcast("notarize", 1);
    clock.advance(DELAY_MS - 1);
    broadcast("notarize", 3);
    broadcast("finalize", 2);
    broadcast("finalize", 1);
    broadcast("notarize", 2);
    clock.advance(1);
    expect(sent).toEqual(["finalize 2 with header", "notarize 3 with header"]);
  });

  it("NOTAR-7: sends the first certificate of each view to the next leader at once", () => {
    const { toLeader, broadcast } = setUp();
    broadcast("notarize", 1);
    broadcast("finalize", 1);
    broadcast("finalize", 2);
    expect(toLeader).toEqual(["notarize 1 with header", "finalize 2 with header"]);
  });

  it("VIEW-5: sends a certificate again when consensus repeats it", () => {
    const { clock, sent, broadcast } = setUp();
    for (let time = 0; time < 2; time++) {
      broadcast("finalize", 1);
      clock.advance(DELAY_MS);
    }
    expect(sent).toHaveLength(2);
  });

  it("stops waiting when too many notarizations are queued", () => {
    const { sent, broadcast } = setUp();
    for (let view = 1; view < WAITING_MAX; view++) broadcast("notarize", view);
    expect(sent).toEqual([]);
    broadcast("notarize", WAITING_MAX);
    expect(sent).toHaveLength(WAITING_MAX);
  });
});
