import { expect, it } from "vitest";
import { maxTransactionChanges } from "../src/store/writer/transaction-size.ts";

const MIB = 2 ** 20;

it.each([
  { usedMib: 256, limitMib: 1024, hasExpiries: true, changes: Number.POSITIVE_INFINITY },
  { usedMib: 257, limitMib: 1024, hasExpiries: false, changes: 65_536 },
  { usedMib: 257, limitMib: undefined, hasExpiries: true, changes: 32_768 },
  { usedMib: 200, limitMib: 512, hasExpiries: false, changes: 32_768 },
  { usedMib: 100, limitMib: 128, hasExpiries: true, changes: 16_384 },
  { usedMib: 1025, limitMib: 1024, hasExpiries: false, changes: 8192 },
  { usedMib: 1025, limitMib: 1024, hasExpiries: false, pending: 8, changes: 65_536 },
])("an LMDB transaction is limited to $changes changes for $usedMib MiB of data and $limitMib MiB of RAM", (row) => {
  const use = { sizeBytes: 4096 * MIB, reusableBytes: (4096 - row.usedMib) * MIB };
  expect(maxTransactionChanges(use, row.hasExpiries, row.limitMib && row.limitMib * MIB, row.pending)).toBe(
    row.changes,
  );
});
