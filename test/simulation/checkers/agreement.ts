import type { AppliedResume } from "../../../src/l1/follower/l1View.ts";
import type { Trace } from "../world.ts";
import { lineageOf } from "./lineage.ts";
import type { Violation } from "./violation.ts";

/**
 * Agreement: honest machines never store different blocks at the same height, even across crashes. A resume starts
 * afresh from its block. Blocks that descend from fewer than `from` resumes may differ.
 */
export function checkAgreement(
  trace: Trace,
  honest: ReadonlySet<number>,
  resumes: readonly AppliedResume[] = [],
  from = 0,
): Violation[] {
  const generationOf = lineageOf(trace, resumes);
  const first = new Map<string, { readonly machine: number; readonly hash: string }>();
  const violations: Violation[] = [];
  for (const block of trace.stored) {
    const { machine, height, hash } = block;
    const generation = generationOf(block);
    if (!honest.has(machine) || generation < from) continue;
    const place = `${String(generation)}/${String(height)}`;
    const known = first.get(place);
    if (known === undefined) first.set(place, { machine, hash });
    else if (known.hash !== hash) {
      const detail = `height ${String(height)}: machine ${String(known.machine)} has ${known.hash}, ${String(machine)} has ${hash}`;
      violations.push({ property: "agreement", detail });
    }
  }
  return violations;
}
