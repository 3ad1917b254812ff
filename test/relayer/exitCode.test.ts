import { describe, expect, it } from "vitest";

import { KeyError } from "../../relayer/tx/signer.ts";
import { describeWithStack } from "../../src/base/program/failure.ts";
import { exitCodeOf } from "../../src/base/runtime/exitCode.ts";
import { AddressBookError } from "../../src/l1/deployment/addressBook.ts";

describe("OPS-7: exit code 2 is only for what a restart cannot cure", () => {
  it.each<readonly [number, Error]>([
    [1, new AddressBookError("a.json cannot be read: EIO: i/o error, read")],
    [1, new AddressBookError("a.json cannot be read: EMFILE: too many open files")],
    [1, new KeyError("key.json cannot be opened: ENOMEM: not enough memory")],
    [2, new AddressBookError("a.json cannot be read: ENOENT: no such file or directory")],
  ])("%d: %s", (exitCode, error) => {
    expect([describeWithStack(error), exitCodeOf(error)]).toEqual([error.message, exitCode]);
  });
});
