import { mkdir, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { beforeEach, describe, expect, it } from "vitest";

import { CHECKPOINT_BLOCKS, CHECKPOINTS_MAX, Checkpoints } from "../../../src/opstack/chain/checkpoint.ts";
import type { ConfirmedChain } from "../../../src/opstack/chain/confirmedChain.ts";
import * as Header from "../../../src/protocol/Header.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import { header } from "../../node/mesh/everyMessage.ts";
import { blockId, CHAIN, GENESIS, keyOf, read, settingsEntry, settingsOf } from "./namespace.ts";

const { state: first } = read([5n, settingsEntry(settingsOf([keyOf(1), keyOf(2)]))]);
let file: string;

beforeEach(async () => {
  file = join(await mkdtemp(join(tmpdir(), "checkpoint-")), "checkpoints");
});

const at = (height: number): Header.Header => ({ ...header, height: Height(BigInt(height)) });
const stateAt = (number: bigint): ConfirmedChain => ({ ...first, submitter: 1, head: blockId(number) });

/** As if each Crema block confirmed one block. */
async function follow(checkpoints: Checkpoints, from: number, to: number): Promise<void> {
  for (let number = from; number <= to; number++) {
    await checkpoints.take({ state: stateAt(BigInt(number)), outcome: undefined, header: at(1_000 + number) });
  }
}

describe("reader checkpoints", () => {
  it("survive a restart, and store the next Crema block to read and the state before it", async () => {
    const { checkpoints, ignored } = await Checkpoints.open(file, CHAIN);
    expect(ignored).toBe("the file does not exist yet");
    await follow(checkpoints, 0, 250);
    const again = await Checkpoints.open(file, CHAIN);
    expect(again.ignored).toBeUndefined();
    const expected = { height: 1_200n, block: Header.hash(at(1_200)), state: stateAt(199n) };
    expect(again.checkpoints.newestNotAbove(249n)).toEqual(expected);
    expect(again.checkpoints.newestNotAbove(198n)).toEqual({
      height: 1_100n,
      block: Header.hash(at(1_100)),
      state: stateAt(99n),
    });
    expect(again.checkpoints.newestNotAbove(98n)).toBeUndefined();
  });

  it("PART-4: are never taken between two parts of a block", async () => {
    const { checkpoints } = await Checkpoints.open(file, CHAIN);
    const assemblies = new Map([[0, { round: 1n, id: GENESIS.hash, pieces: new Map([[0, Uint8Array.of(1)]]) }]]);
    await checkpoints.take({ state: { ...stateAt(99n), assemblies }, outcome: undefined, header: at(1_099) });
    await follow(checkpoints, 100, 102);
    const { checkpoints: again } = await Checkpoints.open(file, CHAIN);
    expect(again.newestNotAbove(99n)).toBeUndefined();
    expect(again.newestNotAbove(102n)).toMatchObject({ height: 1_101n, state: stateAt(100n) });
  });

  it("replace whatever is in the way, and create their folder", async () => {
    for (const name of [file, `${file}.new`]) await mkdir(join(name, "a folder"), { recursive: true });
    for (const path of [file, join(`${file}-missing`, "checkpoints")]) {
      await follow((await Checkpoints.open(path, CHAIN)).checkpoints, 99, 100);
      expect((await Checkpoints.open(path, CHAIN)).checkpoints.newestNotAbove(99n)).toBeDefined();
    }
  });

  it("are limited to the maximum, keeping the newest", async () => {
    const { checkpoints } = await Checkpoints.open(file, CHAIN);
    const step = Number(CHECKPOINT_BLOCKS);
    for (let number = 0; number <= CHECKPOINTS_MAX + 1; number++) {
      await follow(checkpoints, number * step, number * step);
    }
    expect(checkpoints.newestNotAbove(0n)).toBeUndefined();
    expect(checkpoints.newestNotAbove(CHECKPOINT_BLOCKS)?.height).toBe(1_000n + 2n * CHECKPOINT_BLOCKS);
  });

  it("are ignored with a reason if the file is corrupt or belongs to a different chain or owner", async () => {
    await follow((await Checkpoints.open(file, CHAIN)).checkpoints, 99, 100);
    const open = async (chain = CHAIN) => (await Checkpoints.open(file, chain)).ignored;
    expect(await open({ ...CHAIN, owner: keyOf(3).publicKey })).toBe("the file belongs to a different chain or owner");
    expect(await open({ ...CHAIN, genesis: GENESIS.hash })).toBe("the file belongs to a different chain or owner");
    await writeFile(file, (await readFile(file, "utf8")).replace('"1100"', '"1101"'));
    expect(await open()).toBe("the file is corrupt");
  });

  it("are cleared after Crema forks", async () => {
    const { checkpoints } = await Checkpoints.open(file, CHAIN);
    await follow(checkpoints, 99, 100);
    await checkpoints.clear();
    expect((await Checkpoints.open(file, CHAIN)).checkpoints.newestNotAbove(100n)).toBeUndefined();
  });
});
