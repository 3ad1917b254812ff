import { describe, expect, it } from "vitest";

import { peerIdFromKey } from "../../src/node/network/transport.ts";
import * as Header from "../../src/protocol/Header.ts";
import { NamespaceId } from "../../src/protocol/scalars.ts";
import * as Transaction from "../../src/protocol/Transaction.ts";
import * as Vote from "../../src/protocol/Vote.ts";
import { intercept, signAnything, type Behaviour } from "./byzantine/behaviour.ts";
import { quickConfig, World, type ValidatorPlan } from "./world.ts";

const MEMBERS = 7;
/**
 * Seats 0 and 1 collude, with less than a third of the weight. They form a quorum with seats 2 to 4, and hide their
 * blocks from 5 and 6.
 */
const CONSPIRATORS = 2;
const FAVOURITE = 2;
const CHOSEN_END = 5;
const weights = [65_535n];

/**
 * Sends shards to only a quorum, and its own shards to only one favoured member, so no one else can rebuild the block.
 * It never helps to finalize or nullify, and ignores requests.
 */
function hoarder({ showsTwo }: { readonly showsTwo: boolean }): Behaviour {
  return (tools) => (transport) =>
    intercept(tools, transport, (to, message) => {
      const members = tools.committees()[0]?.members ?? [];
      const seat = members.findIndex(({ transportKey }) => peerIdFromKey(transportKey) === to);
      if (message.type === "proposal") {
        if (seat >= CHOSEN_END) return [];
        if (seat !== FAVOURITE || !showsTwo) return [message];
        const { proposal } = message;
        const header = { ...proposal.header, timestamp: proposal.header.timestamp + 1n };
        const vote = Vote.notarize(proposal.epoch, proposal.view, Header.hash(header));
        const { signature } = signAnything(tools, vote, proposal.leader);
        return [message, { type: "proposal", proposal: { ...proposal, header, signature }, body: { kind: "none" } }];
      }
      if (message.type !== "vote") return message.type === "answer" ? [] : [message];
      if (message.signed.vote.kind !== "notarize") return [];
      return [seat <= FAVOURITE ? message : { type: "vote", signed: message.signed }];
    });
}

/** Behaves honestly, except that it never serves payloads. */
const keepsPayloads: Behaviour = (tools) => (transport) =>
  intercept(tools, transport, (_to, message) =>
    message.type === "answer" && message.answer.kind === "payloads" ? [] : [message],
  );

function worldOf(tamper: Behaviour, honest: ValidatorPlan = { weights, isHonest: true }): World {
  const world = new World({
    seed: 1n,
    config: quickConfig({ inlineTotalBytesMax: 0, epochLength: 1_000 }),
    validators: Array.from({ length: MEMBERS }, (_, seat) =>
      seat < CONSPIRATORS ? { weights, isHonest: false, tamper } : honest,
    ),
  });
  world.start();
  for (let at = 500; at < 20_000; at += 50) {
    const transaction = Transaction.plain(NamespaceId(1n), new TextEncoder().encode(`at ${String(at)}`));
    world.scheduler.at(at, () => void world.machines[MEMBERS - 1]?.engine?.submit(transaction));
  }
  return world;
}

/** The lowest height among honest members after twenty seconds, or as soon as it is `enough`. */
async function heightOf(world: World, enough: bigint): Promise<bigint> {
  const least = (): bigint => world.heights.slice(CONSPIRATORS).reduce((low, height) => (height < low ? height : low));
  await world.run(20_000, () => least() >= enough);
  expect(world.trace.fatal).toEqual([]);
  return least();
}

describe("a leader whose block only one honest member can rebuild", () => {
  it("DA-11: does not stall the others, because that member serves the payload", async () => {
    expect(await heightOf(worldOf(hoarder({ showsTwo: false })), 40n)).toBeGreaterThanOrEqual(40n);
  });

  it("DA-7: does not stall the others even if that member saw two proposals, and so cannot vote to finalize", async () => {
    expect(await heightOf(worldOf(hoarder({ showsTwo: true })), 40n)).toBeGreaterThanOrEqual(40n);
  });

  it("DA-11: does not stall the others even if that member restarts each time it gets a payload", async () => {
    const world = worldOf(hoarder({ showsTwo: false }));
    const machine = world.machines[FAVOURITE];
    if (machine === undefined) throw new Error("a machine");
    const { onPayload } = machine.disk;
    let crashes = 0;
    let isDue = false;
    machine.disk.onPayload = (block) => {
      onPayload?.(block);
      if (isDue) return;
      isDue = true;
      world.scheduler.after(5 + 10 * (crashes % 4), () => {
        machine.crash();
        crashes += 1;
        world.scheduler.after(200, () => {
          machine.restart();
          // Long enough to catch up with the others.
          world.scheduler.after(600, () => {
            isDue = false;
          });
        });
      });
    };
    expect(await heightOf(world, 50n)).toBeGreaterThanOrEqual(50n);
    expect(crashes).toBeGreaterThan(8);
  });

  it("DA-11: would halt the chain if honest members did not serve payloads", async () => {
    const honest = { weights, isHonest: true, tamper: keepsPayloads };
    expect(await heightOf(worldOf(hoarder({ showsTwo: false }), honest), 40n)).toBeLessThan(15n);
  });
});
