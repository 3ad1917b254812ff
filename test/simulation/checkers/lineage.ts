import type { AppliedResume } from "../../../src/l1/follower/l1View.ts";
import type { StoredFact, Trace } from "../world.ts";

/** Counts the resumes that a block descends from. Two blocks at one height may differ only if their counts do. */
export function lineageOf(trace: Trace, resumes: readonly AppliedResume[]): (block: StoredFact) => number {
  const blocks = new Map(trace.stored.map((block) => [block.hash, block]));
  const known = new Map<string, number>();
  return (block) => {
    const path: string[] = [];
    let generation = 0;
    for (let at: StoredFact | undefined = block; at !== undefined; at = blocks.get(at.parent)) {
      const { hash, parent, epoch, committee } = at;
      const seen = known.get(hash);
      if (seen !== undefined) {
        generation = seen;
        break;
      }
      path.push(hash);
      const opened = resumes.findIndex((one) => {
        return one.block === parent && one.epoch === epoch && one.committee === committee;
      });
      if (opened === -1) continue;
      generation = opened + 1;
      break;
    }
    for (const hash of path) known.set(hash, generation);
    return generation;
  };
}
