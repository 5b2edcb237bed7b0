import { describe, expect, it } from "vitest";
import { bumpFee } from "../../src/mempool/fees/ancestors.ts";
import type { Mempool, MempoolEntry } from "../../src/mempool/types.ts";

interface Given {
  readonly vsize: number;
  readonly fee: number;
  readonly spends?: readonly string[];
}

const hashOf = (name: string): Buffer => Buffer.alloc(32, name);
const outputOf = (name: string) => ({ hash: hashOf(name), index: 0 });

/** A pool of transactions by name, parents first. */
function poolOf(given: Readonly<Record<string, Given>>): Pick<Mempool, "get" | "spender" | "descendantsOf"> {
  const entries = new Map<string, MempoolEntry>();
  for (const [name, { vsize, fee, spends = [] }] of Object.entries(given)) {
    const parents = new Set(spends.flatMap((parent) => entries.get(parent) ?? []));
    const entry = { vsize, modifiedFee: fee, parents, children: new Set() } as unknown as MempoolEntry;
    for (const parent of parents) (parent.children as Set<MempoolEntry>).add(entry);
    entries.set(name, entry);
  }
  const named = (hash: Buffer): string => hash.toString("latin1", 0, 1);
  return {
    get: (hash) => entries.get(named(hash)),
    spender: ({ hash }) => [...(entries.get(named(hash))?.children ?? [])][0],
    descendantsOf: (entry) => new Set(entry.children),
  };
}

describe("the extra fee that lifts unconfirmed ancestors to 10 sat/vB", () => {
  const lacking = (given: Readonly<Record<string, Given>>, names: string, spent = "") =>
    bumpFee(poolOf(given), 10, [...spent].map(outputOf))([...names].map(outputOf));
  const cheap = { vsize: 200, fee: 200 };

  it("is zero for confirmed ancestors and those that pay enough", () => {
    expect(lacking({}, "a")).toBe(0);
    expect(lacking({ a: { vsize: 200, fee: 2000 } }, "a")).toBe(0);
  });

  it("counts each ancestor once, however many of its outputs are spent", () => {
    expect(lacking({ a: cheap }, "aa")).toBe(1800);
    expect(lacking({ a: cheap, b: { ...cheap, spends: ["a"] }, c: { ...cheap, spends: ["a"] } }, "bc")).toBe(5400);
  });

  it("is zero if another child already pays for them (CPFP)", () => {
    expect(lacking({ a: cheap, b: { vsize: 100, fee: 9000, spends: ["a"] } }, "a")).toBe(0);
  });

  it("ignores a paying child that is being replaced", () => {
    expect(lacking({ a: cheap, b: { vsize: 100, fee: 9000, spends: ["a"] } }, "a", "a")).toBe(1800);
  });

  it("is not reduced by the surplus of a parent with a high fee", () => {
    expect(lacking({ a: { vsize: 200, fee: 20_000 }, b: { ...cheap, spends: ["a"] } }, "b")).toBe(1800);
  });
});
