import type { AppliedResume } from "../../../src/l1/follower/l1View.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import type { ReadableNode } from "../../support/readable.ts";
import type { Violation } from "./violation.ts";

const SHIFT_INCREASE_MAX = 65_536n;

/**
 * Every honest node ends up on the chain that L1 resumed, with the new epoch directly after the named block. Every
 * certified resume must also be acceptable to L1, by raising the epoch shift within its bound.
 */
export async function checkResumed(
  engines: readonly ReadableNode[],
  resumes: readonly AppliedResume[],
  epochLength: number,
): Promise<Violation[]> {
  const violations: Violation[] = [];
  let epochShift = 1n;
  for (const { epoch, height } of resumes) {
    const next = epoch - height / BigInt(epochLength);
    if (next <= epochShift || next > epochShift + SHIFT_INCREASE_MAX) {
      const detail = `L1 refuses to resume epoch ${String(epoch)} at height ${String(height)}, epochShift ${String(epochShift)}`;
      violations.push({ property: "validity", detail });
    }
    epochShift = next;
  }
  const last = resumes.at(-1);
  if (last === undefined) return violations;
  for (const [index, engine] of engines.entries()) {
    const [block, above] = await Promise.all([engine.blockAt(last.height), engine.blockAt(Height(last.height + 1n))]);
    // Ignore a row that has just been corrupted. Its repair is checked elsewhere.
    const isOther = block !== undefined && block.hash !== last.block;
    const isOld = above !== undefined && above.header.epoch !== last.epoch;
    if (!isOther && !isOld) continue;
    const detail = `honest machine ${String(index)} is not on the chain resumed at ${String(last.height)}`;
    violations.push({ property: "agreement", detail });
  }
  return violations;
}
