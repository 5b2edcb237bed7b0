import { expect } from "vitest";
import type { MempoolEntry } from "../../src/mempool/types.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { outPointKey } from "../../src/primitives/transaction.ts";
import type { TestNode } from "../chain/support/node.ts";

/** Recalculates everything about the pool from its transactions, and compares. */
export function assertConsistent(node: TestNode): void {
  const { mempool, chain } = node;
  const entries = [...mempool.entries()];
  const byId = new Map(entries.map((entry) => [hashText(entry.txid), entry]));
  const spent = new Set<string>();
  for (const entry of entries) {
    const parents = new Set<MempoolEntry>();
    for (const { prevout } of entry.tx.inputs) {
      const key = outPointKey(prevout);
      expect(spent.has(key)).toBe(false);
      spent.add(key);
      const parent = byId.get(hashText(prevout.hash));
      if (parent) parents.add(parent);
      // Each input exists: in the pool, or unspent on the chain.
      expect(parent ?? chain.coin(prevout)).toBeDefined();
      expect(mempool.spender(prevout)).toBe(entry);
    }
    expect(entry.parents).toEqual(parents);
    for (const parent of parents) expect(parent.children.has(entry)).toBe(true);
    for (const child of entry.children) expect(child.parents.has(entry)).toBe(true);
  }
  for (const entry of entries) {
    expect(entry.ancestors).toEqual(totals(closure(entry, ({ parents }) => parents)));
    expect(entry.descendants).toEqual(totals(closure(entry, ({ children }) => children)));
  }
  const { vbytes, totalFee, count } = mempool.info();
  expect(count).toBe(entries.length);
  expect(vbytes).toBe(entries.reduce((sum, { vsize }) => sum + vsize, 0));
  expect(totalFee).toBe(entries.reduce((sum, { fee }) => sum + fee, 0));
  const rates = [...mempool.byAncestorRate()].map((entry) =>
    Math.min(entry.modifiedFee / entry.vsize, entry.ancestors.fees / entry.ancestors.vsize),
  );
  expect(rates.length).toBe(entries.length);
  expect(rates).toEqual([...rates].sort((a, b) => b - a));
}

function closure(root: MempoolEntry, next: (entry: MempoolEntry) => ReadonlySet<MempoolEntry>): Set<MempoolEntry> {
  const found = new Set([root]);
  for (const entry of found) for (const other of next(entry)) found.add(other);
  return found;
}

const totals = (entries: ReadonlySet<MempoolEntry>) => {
  const result = { count: 0, vsize: 0, fees: 0, sigopCost: 0 };
  for (const { vsize, modifiedFee, sigopCost } of entries) {
    result.count++;
    result.vsize += vsize;
    result.fees += modifiedFee;
    result.sigopCost += sigopCost;
  }
  return result;
};
