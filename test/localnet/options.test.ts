import { describe, expect, it } from "vitest";

import { startLocalNetwork } from "../../localnet/index.ts";

/** Calls the function as plain JavaScript may. */
async function startWith(options: unknown): Promise<void> {
  await Reflect.apply(startLocalNetwork, undefined, [options]);
}

describe("startLocalNetwork", () => {
  it.each([
    [{ validators: 3 }, "options.validators"],
    [{ validators: 13 }, "options.validators"],
    [{ l1Port: "8545" }, "options.l1Port"],
    [{ dataDir: "" }, "options.dataDir"],
    [{ log: true }, "options.log"],
    [{ datadir: "network" }, "datadir"],
    [null, "options"],
  ])("refuses %j, and names the option", async (options, name) => {
    const starting = startWith(options);
    await expect(starting).rejects.toThrow(TypeError);
    await expect(starting).rejects.toThrow(name);
  });

  it("rejects with the reason of a signal that has already aborted", async () => {
    const reason = new Error("no longer needed");
    await expect(startLocalNetwork({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  });
});
