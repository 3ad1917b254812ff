import { describe, expect, it } from "vitest";

import { ZERO_HASH } from "../../../src/base/crypto/hash.ts";
import { SecretFileError } from "../../../src/base/program/secretFile.ts";
import { ConfigError } from "../../../src/base/runtime/configError.ts";
import { exitCodeOf } from "../../../src/base/runtime/exitCode.ts";
import { FileSystemError } from "../../../src/base/storage/fileSystem.ts";
import { ProtectionRecordError } from "../../../src/base/storage/recordFiles.ts";
import { AddressBookError } from "../../../src/l1/deployment/addressBook.ts";
import { OtherChainError } from "../../../src/node/chain/chainStore.ts";
import { configured } from "../../../src/node/setup/identity.ts";

describe("exit code 2 is only for what a restart cannot cure", () => {
  it.each<readonly [number, string, Error]>([
    [1, "no free file descriptor", new ConfigError(["the file a.yaml cannot be read: EMFILE: too many open files"])],
    [1, "a read error", new AddressBookError("a.json cannot be read: EIO: i/o error, read")],
    [1, "a full disk", new FileSystemError("no-space", "journal", "ENOSPC")],
    [1, "a record that an exiting process holds", new ProtectionRecordError("locked", "keys", "in use")],
    [2, "a missing file", new ConfigError(["the file a.yaml cannot be read: ENOENT: no such file or directory"])],
    [2, "the record of another key", new ProtectionRecordError("other-key", "keys", "")],
    [2, "keys that belong to another user", new FileSystemError("denied", "keys", "EACCES")],
    [2, "a secret that others can read", new SecretFileError("permissions", "password", "can be read by others")],
    [2, "the data directory of another network", new OtherChainError(ZERO_HASH, ZERO_HASH)],
  ])("%d: %s", async (code, _what, error) => {
    expect(exitCodeOf(await configured("keyDir", Promise.reject(error)).catch((reason: unknown) => reason))).toBe(code);
  });
});
