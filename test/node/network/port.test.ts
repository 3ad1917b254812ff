import { connect, createServer, type Socket } from "node:net";

import { afterEach, describe, expect, it } from "vitest";

import { silentLogger } from "../../../src/base/runtime/logger.ts";
import { Port, PORT_CAPS, type PortCaps } from "../../../src/node/network/port.ts";
import { manualClock } from "../../support/manualClock.ts";

const MEMBER = "127.0.0.1";
const STRANGER = "127.0.0.2";

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** A port with one member and a manual clock. */
async function openPort(caps: Partial<PortCaps> = {}) {
  const clock = manualClock();
  const warnings: string[] = [];
  const admitted: Socket[] = [];
  let refused = 0;
  const port = new Port({
    clock,
    logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
    caps: { ...PORT_CAPS, ...caps },
    membersAt: (address) => (address === MEMBER ? 1 : 0),
    onConnection: (socket) => {
      socket.on("error", () => undefined);
      admitted.push(socket);
    },
    onRefused: () => refused++,
  });
  const number = await port.open("127.0.0.1", 0);
  closers.push(async () => {
    for (const socket of admitted) socket.destroy();
    await port.close();
  });

  /** Resolves to whether the port is listening. */
  function dial(localAddress: string): Promise<boolean> {
    const socket = connect({ host: "127.0.0.1", port: number, localAddress });
    closers.push(() => socket.destroy());
    return new Promise((resolve) => {
      socket.once("connect", () => {
        resolve(true);
      });
      socket.on("error", () => {
        resolve(false);
      });
    });
  }

  /** Connects `count` times in sequence, and returns how many connections were admitted. */
  async function arrive(count: number, localAddress: string): Promise<number> {
    const [before, sum] = [admitted.length, admitted.length + refused + count];
    for (let i = 0; i < count; i++) await dial(localAddress);
    await expect.poll(() => admitted.length + refused).toBe(sum);
    return admitted.length - before;
  }
  return { number, clock, warnings, admitted, dial, arrive };
}

describe("port", () => {
  it("NET-8: admits ten strangers per second in total, in addition to members", async () => {
    const { clock, arrive } = await openPort();
    expect([await arrive(6, STRANGER), await arrive(5, "127.0.0.3")]).toEqual([6, 4]);
    expect(await arrive(5, MEMBER)).toBe(5);
    clock.advance(1_000);
    expect(await arrive(11, STRANGER)).toBe(10);
  });

  it("NET-8: admits one stranger a second once a flood has lasted two seconds, and ten again after a pause", async () => {
    const { clock, arrive } = await openPort();
    const admitted: number[] = [];
    for (const pauseMs of [1_000, 1_000, 1_000, 1_000, 10_000, 0]) {
      admitted.push(await arrive(11, STRANGER));
      expect(await arrive(1, MEMBER)).toBe(1);
      clock.advance(pauseMs);
    }
    expect(admitted).toEqual([10, 10, 2, 1, 1, 10]);
  });

  it("NET-8: rate-limits a member's address, and treats the excess as strangers", async () => {
    const { clock, arrive } = await openPort({ perAddress: 100, strangersPerSecond: 3 });
    expect(await arrive(2 * PORT_CAPS.perSecond + 4, MEMBER)).toBe(2 * PORT_CAPS.perSecond + 3);
    expect(await arrive(1, STRANGER)).toBe(0);
    clock.advance(1_000);
    expect(await arrive(1, MEMBER)).toBe(1);
  });

  it("NET-8: limits concurrent connections from a member's address, and admits more as they close", async () => {
    const { clock, admitted, arrive } = await openPort({ perSecond: 100, strangersPerSecond: 0 });
    expect(await arrive(PORT_CAPS.perAddress + 3, MEMBER)).toBe(PORT_CAPS.perAddress + 2);
    clock.advance(1_000);
    expect(await arrive(1, MEMBER)).toBe(0);
    const gone = new Promise((resolve) => admitted[0]?.once("close", resolve));
    admitted[0]?.destroy();
    await gone;
    expect(await arrive(2, MEMBER)).toBe(1);
  });

  it("NET-8: closes temporarily during a flood, and keeps existing connections", async () => {
    const { clock, admitted, warnings, dial, arrive } = await openPort();
    await arrive(1, MEMBER);
    await arrive(PORT_CAPS.attemptsPerSecond, STRANGER);
    expect([await arrive(1, MEMBER), warnings]).toEqual([1, []]);
    await arrive(1, STRANGER);
    expect(await dial(MEMBER)).toBe(false);
    const [member] = admitted;
    expect(member?.destroyed).toBe(false);
    clock.advance(PORT_CAPS.closedMs);
    await expect.poll(() => dial(MEMBER)).toBe(true);
    expect(warnings).toEqual([expect.stringMatching(/from outside the committee.*firewall/)]);
  });

  it("NET-8: warns once per flood", async () => {
    const { clock, warnings, dial, arrive } = await openPort({ attemptsPerSecond: 0 });
    for (const [quietMs, count] of [
      [0, 1],
      [50_000, 1],
      [50_000, 1],
      [70_000, 2],
    ] as const) {
      clock.advance(quietMs);
      await expect.poll(() => dial(MEMBER)).toBe(true);
      await arrive(1, STRANGER);
      expect(warnings.length).toBe(count);
    }
  });

  it("NET-8: retries reopening if another program has taken the port", async () => {
    const { number, clock, warnings, dial, arrive } = await openPort({ attemptsPerSecond: 0 });
    await arrive(1, STRANGER);
    const thief = createServer();
    await new Promise<void>((resolve) => thief.listen(number, "127.0.0.1", resolve));
    clock.advance(PORT_CAPS.closedMs);
    await expect.poll(() => warnings.length).toBe(2);
    await new Promise((resolve) => thief.close(resolve));
    clock.advance(PORT_CAPS.closedMs);
    await expect.poll(() => dial(MEMBER)).toBe(true);
  });
});
