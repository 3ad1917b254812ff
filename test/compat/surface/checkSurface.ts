import type { Checks } from "../checks.ts";
import type { Versions } from "../installation.ts";
import { commandsOf } from "./commands.ts";
import { contractsOf } from "./contracts.ts";
import { declaredBy } from "./declared.ts";
import { exportsOf } from "./exports.ts";
import { settingsOf } from "./settings.ts";
import { assertKept, Surface } from "./surface.ts";

/** Compares what can be seen without a network. The numbers are the least that the readers must find in the release. */
export async function checkSurface(checks: Checks, { released, current }: Versions, folder: string): Promise<void> {
  await checks.run("the package's exports are kept", () => {
    assertKept(exportsOf(released), exportsOf(current), 789);
  });
  let commands = new Surface();
  await checks.run("commands, flags and environment variables are kept", async () => {
    const [before, now] = await Promise.all([commandsOf(released), commandsOf(current)]);
    commands = before;
    assertKept(before, now, 1_210);
  });
  await checks.run("settings are kept, and no new one is required", async () => {
    assertKept(await settingsOf(released, commands, folder), await settingsOf(current, commands, folder), 206);
  });
  await checks.run("metrics, their labels and JSON-RPC methods are kept", () => {
    assertKept(declaredBy(released), declaredBy(current), 156);
  });
  await checks.run("ABIs and importable Solidity are kept", () => {
    assertKept(contractsOf(released), contractsOf(current), 1_317);
  });
}
