import { describe, expect, it } from "vitest";

import { createToken } from "../../src/cli/output/format.ts";
import { contractInterface } from "../../src/l1/contracts.ts";
import { describeRevert, EXPLAINED_ERRORS, parseRevert } from "../../src/l1/revert.ts";

const stakeTable = contractInterface("StakeTable");
const token = createToken("CREMA");

function told(name: string, ...values: readonly unknown[]): string {
  const refusal = parseRevert(stakeTable.encodeErrorResult(name, values));
  return refusal === undefined ? "unknown" : describeRevert(refusal, token.exact);
}

describe("describing a contract revert", () => {
  it("uses a sentence with readable amounts and times", () => {
    expect(told("StakeTableNotExited", 3)).toBe(
      "validator 3 has not exited: run `validator exit` first (StakeTableNotExited)",
    );
    expect(told("StakeTableTooEarly", 1, 1_790_172_800)).toMatch(
      /^this is not possible until 23 Sept? 2026, \d\d:\d\d /,
    );
    expect(told("StakeTableStakeTooLow", 0, 10n ** 23n)).toContain("requires a stake of 100,000 CREMA");
  });

  it("falls back to the error's raw values", () => {
    expect(told("StakeTableListsDiffer", 1, 2)).toBe("StakeTableListsDiffer(ids: 1, amounts: 2)");
  });

  it("refers only to errors and arguments that exist", () => {
    const others = ["DevelopmentToken", "Leases", "L1LightClient", "Attendance"] as const;
    const known = [stakeTable, ...others.map(contractInterface)];
    for (const name of EXPLAINED_ERRORS) {
      const contract = known.find((each) => each.getError(name) !== null);
      const inputs = contract?.getError(name)?.inputs ?? [];
      const values = inputs.map(({ type }) =>
        type === "address" ? `0x${"11".repeat(20)}` : type === "bytes32" ? `0x${"22".repeat(32)}` : 1,
      );
      const refusal = parseRevert(contract?.encodeErrorResult(name, values) ?? null);
      expect(refusal && describeRevert(refusal), name).toContain(`(${name})`);
    }
  });
});
