import fc from "fast-check";
import { describe, expect, it } from "vitest";

import { ViewRecords } from "../../../src/protocol/consensus/viewRecords.ts";
import { View } from "../../../src/protocol/scalars.ts";

describe("ViewRecords", () => {
  it("behaves like a sorted map, and never changes an earlier copy", () => {
    const view = fc.bigInt(0n, 12n).map(View);
    fc.assert(
      fc.property(fc.array(view), view, (views, probe) => {
        let records = new ViewRecords<{ view: View; at: number }>();
        const model = new Map<View, { view: View; at: number }>();
        for (const [at, each] of views.entries()) {
          const [before, copy] = [records, [...records.sorted]];
          records = records.copy();
          records.set({ view: each, at });
          model.set(each, { view: each, at });
          expect(before.sorted).toEqual(copy);
        }
        const sorted = [...model.values()].sort((a, b) => Number(a.view - b.view));
        expect([records.sorted, records.size]).toEqual([sorted, model.size]);
        expect([records.get(probe), records.has(probe)]).toEqual([model.get(probe), model.has(probe)]);
        expect(records.above(probe)).toEqual(sorted.filter((record) => record.view > probe));
        expect(records.from(probe).sorted).toEqual(sorted.filter((record) => record.view >= probe));
      }),
    );
  });
});
