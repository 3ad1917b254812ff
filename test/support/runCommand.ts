import { vi } from "vitest";

import { createProgram } from "../../src/cli/program.ts";

export interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a `crema` command in this process and returns its output. */
export async function runCommand(args: readonly string[]): Promise<Output> {
  const written = { stdout: "", stderr: "" };
  const spies = (["stdout", "stderr"] as const).map((stream) =>
    vi.spyOn(process[stream], "write").mockImplementation((text) => {
      written[stream] += String(text);
      return true;
    }),
  );
  try {
    await createProgram().parseAsync([...args], { from: "user" });
    return written;
  } catch (error) {
    throw Object.assign(error as Error, { written });
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}
