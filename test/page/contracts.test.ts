import { Interface, type Fragment } from "ethers";
import { expect, it } from "vitest";

import { ABI } from "../../page/chain/contracts.ts";
import { contractInterface } from "../../src/l1/contracts.ts";
import { NOTICES_ABI } from "../../src/l1/staking/notices.ts";

const CONTRACTS = ["StakeTable", "DevelopmentToken", "L1LightClient", "Leases"] as const;
const ABIS = [
  ...CONTRACTS.map((name) => [name, ABI[name]] as const),
  ...(["StakeTable", "Slasher", "L1LightClient", "Attendance"] as const).map(
    (name) => [name, NOTICES_ABI[name]] as const,
  ),
];

it.each(ABIS)("the page's ABI for %s matches the compiled contract", (name, abi) => {
  const textOf = (fragment: Fragment): string => fragment.format("minimal");
  const compiled = new Set(contractInterface(name).fragments.map(textOf));
  expect(new Interface(abi).fragments.map(textOf).filter((text) => !compiled.has(text))).toEqual([]);
});
