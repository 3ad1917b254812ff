import { join } from "node:path";

import { expect, it, onTestFinished } from "vitest";

import { ZERO_HASH } from "../../src/base/crypto/hash.ts";
import { readSignatureFile } from "../../src/cli/retire/signatureFile.ts";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "../../src/base/crypto/bls.ts";
import { openAdminSocket } from "../../src/node/admin/adminSocket.ts";
import { Height } from "../../src/protocol/scalars.ts";
import { runCommand } from "../support/runCommand.ts";
import { temporaryFolder } from "../support/temporaryFolder.ts";

it("END-6: `retire sign` names the network, and signs only once it is confirmed and has a file to write", async () => {
  const folder = temporaryFolder();
  const chain = { name: "old-net", genesisHash: ZERO_HASH, height: Height(7n) };
  const signature = { key: new Uint8Array(PUBLIC_KEY_BYTES), signature: new Uint8Array(SIGNATURE_BYTES) };
  let signed = 0;
  const socket = await openAdminSocket(folder.path, {
    members: () => [],
    signResume: () => Promise.resolve(undefined),
    health: () => ({ height: chain.height, duty: "member", isVoting: true, problems: [] }),
    signRetirement: ({ isDryRun }) => {
      if (isDryRun) return Promise.resolve({ kind: "valid", chain });
      signed++;
      return Promise.resolve({ kind: "signed", ...signature });
    },
  });
  onTestFinished(async () => {
    await socket.close();
    folder.remove();
  });
  const out = join(folder.path, "ferry.json");
  const sign = (...args: readonly string[]) =>
    runCommand(["retire", "sign", "--data-dir", folder.path, "--height", "100", "--committee", "2", ...args]);

  await expect(sign("--out", out)).rejects.toThrow("add --yes");
  await expect(sign("--out", join(out, "missing"), "--yes")).rejects.toThrow("nothing was signed");
  expect(signed).toBe(0);
  const { stderr } = await sign("--out", out, "--yes");
  expect([stderr.includes(chain.name), stderr.includes(ZERO_HASH)]).toEqual([true, true]);
  expect(readSignatureFile(out)).toMatchObject({ height: 100n, committee: 2n });
  await expect(sign("--out", out, "--yes")).rejects.toThrow("exists");
  expect(signed).toBe(1);
});
