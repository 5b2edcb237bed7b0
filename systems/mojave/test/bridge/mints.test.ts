import { describe, expect, it } from "vitest";
import { changesAfterMints, encodeMint, mintsDue, origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { memoryRecords } from "../support/records.ts";

const to = new Uint8Array(20).fill(7);
const mint = (gwei) => encodeMint({ origin: origins.bitcoin, to, gwei, source: "txid:0" });

describe("the bridge's mints on the rollup", () => {
  it("are included in blocks once each, in order", () => {
    const records = memoryRecords();
    records.write([0n, 1n, 3n].map((number) => [recordNames.mint(number), mint(number + 5n)]));
    const due = mintsDue(records);
    // Number 2 is still missing, so number 3 has to wait.
    expect(due.map(({ index, amount }) => [index, amount])).toEqual([
      [0n, 5n],
      [1n, 6n],
    ]);
    const block = { withdrawals: due };
    records.write(changesAfterMints(block, records));
    expect(mintsDue(records)).toEqual([]);
    expect(() => changesAfterMints(block, records)).toThrow("number 2");
  });
});
