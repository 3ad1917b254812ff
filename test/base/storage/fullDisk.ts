/** Writes to a store while a file size limit briefly simulates a full disk, and prints what was acknowledged and kept. */
import { execFileSync } from "node:child_process";

import { openLevelStore } from "../../../relayer/tx/levelStore.ts";
import { openDiskStore } from "../../../src/base/storage/diskStore.ts";

interface Opened {
  put(key: string, value: string): Promise<void>;
  keys(): Promise<string[]>;
  close(): Promise<void>;
}

const [kind, folder = ""] = process.argv.slice(2);

async function open(): Promise<Opened> {
  if (kind === "outbox") {
    const outbox = await openLevelStore(folder);
    return {
      put: (key, value) => outbox.commit(new Map([[key, value]]), []),
      keys: async () => [...(await outbox.load()).keys()],
      close: () => outbox.close(),
    };
  }
  const store = await openDiskStore(folder);
  return {
    put: (key, value) =>
      store.batch([{ kind: "put", key: Buffer.from(key), value: Buffer.from(value) }], { sync: true }),
    keys: async () => {
      const keys: string[] = [];
      for await (const { key } of store.range({ start: Uint8Array.of(0), end: Uint8Array.of(255) })) {
        keys.push(Buffer.from(key).toString());
      }
      return keys;
    },
    close: () => store.close(),
  };
}

const limitFiles = (bytes: string): void => {
  execFileSync("prlimit", ["--pid", String(process.pid), `--fsize=${bytes}:`]);
};
// Without a listener, the signal kills the process.
process.on("SIGXFSZ", () => undefined);

const store = await open();
const written: string[] = [];
const put = (key: string): Promise<unknown> =>
  store.put(key, "x".repeat(10_000)).then(
    () => written.push(key),
    () => undefined,
  );
await put("a: before");
// Only part of the next write fits.
limitFiles("15000");
await put("b: torn");
// Nothing fits, so not even reopening succeeds.
limitFiles("0");
await put("c: still full");
limitFiles("unlimited");
await Promise.all([put("d: after"), put("e: after")]);
await store.close();
process.stdout.write(JSON.stringify({ written, kept: await (await open()).keys() }));
