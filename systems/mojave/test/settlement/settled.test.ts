import { expect, it } from "vitest";
import { encodeBatch } from "../../src/batch/batch.ts";
import { recordNames } from "../../src/records/names.ts";
import { encodeLedger } from "../../src/settlement/ledger.ts";
import { settledHeight } from "../../src/settlement/status.ts";
import { memoryRecords } from "../support/records.ts";

const hash = new Uint8Array(32);
const link = { txid: "00".repeat(32), value: 1n, script: hash, fees: 0n };

it("blocks count as settled up to the last batch whose commitment has enough confirmations", () => {
  const records = memoryRecords();
  expect(settledHeight(records)).toBeUndefined();
  const batches = [1n, 2n].map((number) => {
    const batch = { number, first: number * 10n - 9n, last: number * 10n, parentHash: hash, hash, stateRoot: hash };
    return [recordNames.batch(number), encodeBatch(batch)];
  });
  const minedTransactions = [
    { ...link, height: 100, batch: 1n },
    { ...link, height: 103, batch: 2n },
  ];
  const at = (height) => {
    const locator = [{ height, hash: "00".repeat(32) }];
    records.write([
      ...batches,
      [
        recordNames.settlement,
        encodeLedger({ chain: "regtest", confirmations: 6, locator, coins: [], minedTransactions }),
      ],
    ]);
    return settledHeight(records);
  };
  expect(at(104)).toBeUndefined();
  expect(at(105)).toBe(10n);
  expect(at(107)).toBe(10n);
  expect(at(108)).toBe(20n);
});
