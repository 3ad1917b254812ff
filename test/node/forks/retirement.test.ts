import { expect, it } from "vitest";

import { expectPresent } from "../../../src/base/runtime/assert.ts";
import { signRetirement, type RetirementPorts } from "../../../src/node/forks/retirement.ts";
import { CommitteeId, Height } from "../../../src/protocol/scalars.ts";
import { committee } from "../engine/support/fourMembers.ts";

const publicKey = expectPresent(committee.members[1], "a member").key;
const signature = new Uint8Array(96).fill(7);

interface Case {
  readonly l1?: Partial<RetirementPorts["l1"]>;
  readonly signers?: RetirementPorts["signers"];
  readonly isDryRun?: boolean;
}

/** The chain is at block 25, and L1 has block 22 and committee 5. */
function sign(height: bigint, id: bigint, { l1, signers, isDryRun = false }: Case = {}) {
  const ports: RetirementPorts = {
    l1: {
      checkpoint: () => ({ height: Height(22n), committee: CommitteeId(5n) }),
      committee: (wanted) => (wanted <= 6n ? committee : undefined),
      lightClient: () => "live",
      ...l1,
    },
    signers: signers ?? [{ publicKey, signRetirement: () => Promise.resolve({ ok: true, signature }) }],
    height: Height(25n),
    epochLength: 10n,
  };
  return signRetirement(ports, { height: Height(height), committee: CommitteeId(id) }, isDryRun);
}

const frozen: Case = { l1: { lightClient: () => "frozen" } };

it("END-6: a node signs a coming handover, or the checkpoint of a halted chain", async () => {
  const signed = { kind: "signed", key: publicKey, signature };
  expect([await sign(30n, 5n), await sign(30n, 6n), await sign(22n, 6n, frozen)]).toEqual([signed, signed, signed]);
  expect(await sign(30n, 5n, { isDryRun: true })).toEqual({ kind: "valid" });
});

const unconfirmed = () => Promise.resolve({ ok: false, refusal: { code: "unconfirmed" } } as const);

it.each<readonly [string, bigint, bigint, Case]>([
  ["already reached block 25", 20n, 5n, {}],
  ["such as 40", 31n, 5n, {}],
  ["has been replaced", 30n, 4n, {}],
  ["has not seen committee 7", 30n, 7n, {}],
  ["has not read L1", 30n, 5n, { l1: { checkpoint: () => undefined } }],
  ["already ends at block 30", 30n, 5n, { l1: { lastHeight: () => Height(30n) } }],
  ["only at L1's checkpoint", 30n, 6n, frozen],
  ["newer than 5", 22n, 5n, frozen],
  ["no key of committee 5", 30n, 5n, { signers: [] }],
  ["allow-retirement", 30n, 5n, { signers: [{ publicKey, signRetirement: unconfirmed }] }],
])("END-6: it refuses, and says: %s", async (reason, height, id, situation) => {
  const outcome = await sign(height, id, situation);
  expect(outcome.kind === "refused" && outcome.reason).toContain(reason);
});
