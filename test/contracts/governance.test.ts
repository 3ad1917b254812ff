import { readFileSync } from "node:fs";

import { expect } from "chai";
import { FunctionFragment } from "ethers";

import { createChain } from "./support/chain.ts";

const CONTRACTS = [
  ...["StakeTable", "Slasher", "L1LightClient", "ConfirmationVerifier", "Outages", "Leases"],
  ...["RemoteLightClient", "Swaps", "Attendance"],
] as const;

describe("governance", () => {
  it("GOV-1: governance.md names every function that changes state", async () => {
    const { ethers } = await createChain();
    const built = new Set<string>();
    for (const name of CONTRACTS) {
      const { interface: abi } = await ethers.getContractFactory(name);
      for (const part of abi.fragments) {
        if (FunctionFragment.isFragment(part) && !part.constant) built.add(part.name);
      }
    }
    const document = readFileSync(new URL("../../docs/governance.md", import.meta.url), "utf8");
    const named = [...document.matchAll(/`([a-z]\w+)`/g)].map(([, name = ""]) => name);
    expect([...new Set(named)].sort()).to.deep.equal([...built].sort());
  });
});
