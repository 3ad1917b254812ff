import { expect, it, vi } from "vitest";

import { printNotice, print } from "../../../src/base/program/terminal.ts";

it("untrusted text cannot move the cursor or reverse the text direction", () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const result = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  printNotice("the endpoint says \u001b[2J\u009b1A\rsent\u202e 5\nand\tmore");
  print("\u001b]0;title\u0007");
  const written = [write.mock.calls.join(), result.mock.calls.join()];
  vi.restoreAllMocks();
  expect(written).toEqual(["the endpoint says [2J1Asent 5\nand\tmore\n", "]0;title\n"]);
});
