import fc from "fast-check";
import { expect, it } from "vitest";

import { TransitMap } from "../../../src/base/runtime/transitMap.ts";

it("behaves like a map, including its order", () => {
  const step = fc.tuple(fc.constantFrom("set", "set", "set", "delete", "delete", "clear"), fc.nat(5));
  fc.assert(
    fc.property(fc.array(step, { size: "medium" }), (steps) => {
      const maps = [new TransitMap<number, object>(), new Map<number, object>()];
      for (const [at, [action, key]] of steps.entries()) {
        const [ours, model] = maps.map((map) => {
          if (action === "set") map.set(key, { at });
          if (action === "clear") map.clear();
          return [action === "delete" && map.delete(key), map.size, map.has(key), map.get(key), [...map.values()]];
        });
        expect(ours).toEqual(model);
      }
    }),
  );
});

it("skips an entry that is deleted during an iteration, and reaches the one that takes its place last", () => {
  const map = new TransitMap<number, { key: number }>();
  for (const key of [1, 2, 3]) map.set(key, { key });
  const seen = [];
  for (const { key } of map.values()) {
    seen.push(key);
    if (map.delete(2)) map.set(4, { key: 4 });
  }
  expect(seen).toEqual([1, 3, 4]);
});
