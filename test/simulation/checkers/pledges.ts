import type { Trace } from "../world.ts";
import type { Violation } from "./violation.ts";

/**
 * A validator that signs a resume must not vote below its epoch afterwards, must not have voted at or above it before,
 * and must not sign a second resume for that epoch (S5).
 */
export function checkPledges(
  { signed, resumed }: Pick<Trace, "signed" | "resumed">,
  honest: ReadonlySet<number>,
): Violation[] {
  const violations: Violation[] = [];
  for (const [at, { machine, resume, votes }] of resumed.entries()) {
    if (!honest.has(machine)) continue;
    const wrong = (detail: string): void => {
      violations.push({ property: "pledge", detail: `machine ${String(machine)}: ${detail}` });
    };
    for (const [index, { machine: voter, vote }] of signed.entries()) {
      const [isAfter, isBelow] = [index >= votes, vote.epoch < resume.epoch];
      if (voter !== machine || isAfter !== isBelow) continue;
      wrong(
        `vote in epoch ${String(vote.epoch)} ${isAfter ? "after" : "before"} the resume of ${String(resume.epoch)}`,
      );
    }
    for (const other of resumed.slice(at + 1)) {
      const isSecond = other.machine === machine && other.resume.epoch === resume.epoch;
      if (isSecond && other.resume.block !== resume.block) wrong(`two resumes of epoch ${String(resume.epoch)}`);
    }
  }
  return violations;
}
