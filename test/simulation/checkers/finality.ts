import type { Certificate } from "../../../src/protocol/Certificate.ts";
import type { Committee } from "../../../src/protocol/Committee.ts";
import { Height } from "../../../src/protocol/scalars.ts";
import * as Vote from "../../../src/protocol/Vote.ts";
import type { World } from "../world.ts";
import type { Violation } from "./violation.ts";

/** Returns whether more than two thirds of the weight signed, computed independently of production code. */
function isSigned(certificate: Certificate, { members }: Committee, { domain, bls }: World): boolean {
  const { absent, vote, signature } = certificate;
  const signers = members.filter((_, index) => (((absent[index >> 3] ?? 0) >> (index & 7)) & 1) === 0);
  const weigh = (some: Committee["members"]): bigint => some.reduce((sum, { weight }) => sum + weight, 0n);
  const keys = signers.map(({ key }) => key);
  return 3n * weigh(signers) > 2n * weigh(members) && bls.verifyAggregate(keys, Vote.digest(vote, domain), signature);
}

/** Finality: every finalization that an honest node has stored is verifiable by anyone. */
export async function checkFinality(world: World, machine: number): Promise<Violation[]> {
  const violations: Violation[] = [];
  const engine = world.machines[machine]?.engine;
  if (engine === undefined) return violations;
  const { height: top } = await engine.status();
  for (let height = 1n; height <= top; height++) {
    const found = await engine.core.chain.finalization(Height(height), Height(height), false);
    const block = await engine.blockAt(Height(height));
    const committee = world.l1.committees.find(({ id }) => id === block?.header.committee);
    if (found === undefined || committee === undefined || isSigned(found.certificate, committee, world)) continue;
    const detail = `machine ${String(machine)}: the finalization at height ${String(height)} is invalid`;
    violations.push({ property: "finality", detail });
  }
  return violations;
}
