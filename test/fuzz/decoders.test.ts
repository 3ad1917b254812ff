import { describe, expect, it } from "vitest";

import { DecodeError } from "../../src/base/codec/reader.ts";
import * as Records from "../../src/node/chain/records.ts";
import { campaignSize } from "../support/campaignSize.ts";
import { committee, DECODERS, member } from "./decoders.ts";
import { checkDecoder } from "./property.ts";

/** The number of inputs per decoder. For a longer run, use `node test/fuzz/main.ts --seconds 600`. */
const RUNS = campaignSize({ short: 300, full: 1_500 });

describe("decoders", () => {
  for (const decoder of DECODERS) {
    it(`WIRE-3: ${decoder.name}: any input is either rejected cleanly or canonical`, () => {
      for (const sample of decoder.samples) expect(decoder.reencode(sample)).toEqual(sample);
      checkDecoder(decoder, RUNS);
    });
  }

  it("WIRE-3: committee: rejects an address with invalid UTF-8 or a byte order mark", () => {
    const stored = Records.committee.encode({ ...committee, members: [{ ...member, address: "????" }] });
    const at = Buffer.from(stored).indexOf("????");
    for (const text of ["f8697034", "efbbbf34"]) {
      const damaged = Buffer.from(stored);
      damaged.write(text, at, "hex");
      expect(() => Records.committee.decode(damaged), text).toThrow(DecodeError);
    }
  });
});
