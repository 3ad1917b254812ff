import { expect, test } from "vitest";

import { readConfig } from "../../../src/base/config/configTable.ts";
import { FLASHBLOCKS_FIELDS, FLASHBLOCKS_RELATION } from "../../../src/opstack/flashblocks/config.ts";

const read = (url: string) => readConfig(FLASHBLOCKS_FIELDS, [], { flags: {}, env: { CREMA_OP_FLASHBLOCKS_URL: url } });

test.each(["http://127.0.0.1:1112", "127.0.0.1:1112", "ws://127.0.0.1:1112/#part"])("refuses the stream %s", (url) => {
  expect(() => read(url)).toThrow("expected an address such as ws://127.0.0.1:1112");
});

test("only a sidecar that submits its blocks may have a stream", () => {
  const holds = (url: string, sequencer: boolean, referenceOnly: boolean): boolean =>
    FLASHBLOCKS_RELATION.holds({ ...read(url), sequencer, referenceOnly });
  const url = "ws://127.0.0.1:1112";
  expect([holds(url, true, false), holds("", false, false)]).toEqual([true, true]);
  expect([holds(url, false, false), holds(url, true, true)]).toEqual([false, false]);
});
