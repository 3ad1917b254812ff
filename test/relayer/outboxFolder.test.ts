import { existsSync, globSync } from "node:fs";
import { join } from "node:path";

import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { standalone, toIntent } from "../../relayer/duties/drafts.ts";
import { openOutboxFolder } from "../../relayer/outboxFolder.ts";
import { KeyInUseError, openLevelStore, type LevelStore } from "../../relayer/tx/levelStore.ts";
import { encodeRecord, recordKey, type IntentRecord } from "../../relayer/tx/records.ts";
import { systemClock } from "../../src/base/runtime/clock.ts";
import { temporaryFolder, type TemporaryFolder } from "../support/temporaryFolder.ts";
import { DAMAGE, warningLog } from "./support/damage.ts";

const RECORD: IntentRecord = {
  kind: "intent",
  revision: 1,
  intent: toIntent(1n, standalone("advance-7", `0x${"11".repeat(20)}`, "0x01", "advance")),
  state: "open",
  verdict: "other",
  error: "",
  reason: "",
  offeredAtMs: 0,
  askedAtMs: 0,
  reverts: 0,
  gasLimit: null,
};
const RECORDS = new Map([[recordKey(RECORD), encodeRecord(RECORD)]]);

describe("OUT-5: the outbox on disk", () => {
  let dataDir: TemporaryFolder;
  let logger: ReturnType<typeof warningLog>;
  let folder: string;
  const open = (patienceMs = 0): Promise<LevelStore> =>
    openOutboxFolder({ folder, patienceMs, clock: systemClock, logger });
  beforeEach(async () => {
    dataDir = temporaryFolder();
    logger = warningLog();
    folder = join(dataDir.path, "outbox", "1-0x11");
    // The second start turns the first one's log into a table.
    for (let start = 0; start < 2; start++) {
      const store = await open();
      if (start === 0) await store.commit(RECORDS, []);
      await store.close();
    }
  });
  afterEach(() => {
    dataDir.remove();
  });

  const kinds = ["emptied", "zeroed", "truncated", "garbled", "missing", "a folder"] as const;
  const files = ["CURRENT", "MANIFEST-*", "*.ldb", "*.log", "LOCK", "../*-lock/CURRENT"];
  const cases = files.flatMap((pattern) => kinds.map((damage) => [pattern, damage] as const));
  it.each([...cases, [".", "a file"], ["..", "a file"]] as const)(
    "works again if %s is %s",
    async (pattern, damage) => {
      DAMAGE[damage](globSync(join(folder, pattern))[0] ?? expect.unreachable());
      const store = await open();
      await store.commit(RECORDS, []);
      await store.close();
      const again = await open();
      expect(await again.load()).toEqual(RECORDS);
      await again.close();
    },
  );

  it("is set aside with a warning if a record turns out to be unreadable after startup", async () => {
    const store = await open();
    expect([await store.load(), logger.warnings]).toEqual([RECORDS, []]);
    await store.commit(new Map([["slot/1", "{garbage"]]), []);
    expect([(await store.load()).size, existsSync(`${folder}.damaged`)]).toEqual([0, true]);
    expect(logger.warnings).toEqual([expect.stringContaining("damaged")]);
    await store.close();
  });

  it("LOCK-2: waits for a predecessor to exit, and refuses to share the folder with one that stays", async () => {
    // A relayer of the first release holds only LevelDB's own lock.
    const predecessor = await openLevelStore(folder);
    await expect(open()).rejects.toThrow(KeyInUseError);
    const waiting = open(60_000);
    await expect.poll(() => logger.warnings).toEqual([expect.stringContaining("waiting")]);
    await predecessor.close();
    const store = await waiting;
    await expect(open()).rejects.toThrow(KeyInUseError);
    expect(await store.load()).toEqual(RECORDS);
    await store.close();
  });
});
