/** Sequences are compared with arrays that are changed in the same way. */
import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { CountedBTree } from "../src/store/collections/counted-btree.ts";
import { CountedBTreeReader } from "../src/store/collections/counted-btree-reader.ts";
import { newCollection } from "../src/store/collections/parts.ts";
import { MemoryParts } from "./support/parts.ts";

const text = (items: Iterable<Buffer>) => [...items].map(String);
const item = (random: Random, number: number) =>
  Buffer.from(`${number}${"x".repeat(random.chance(0.02) ? 3000 : random.int(30))}`);

describe("a counted B+ tree", () => {
  it.each([1, 2])("behaves like an array under random insertions and removals (seed %i)", (seed) => {
    const random = new Random(seed);
    const parts = new MemoryParts();
    const sequence = new CountedBTree(newCollection(parts), undefined, 0, false);
    let wanted: Buffer[] = Array.from({ length: 6000 }, (_, i) => item(random, i));
    sequence.insert(0, wanted);
    for (let i = 0; i < 1000; i++) {
      const index = random.pick([0, wanted.length, random.int(wanted.length + 1)]);
      const count = Math.min(wanted.length - index, random.chance(0.02) ? random.int(2500) : 1);
      if (random.chance(0.55)) {
        const items = Array.from({ length: random.chance(0.02) ? random.int(500) : 1 }, (_, j) => item(random, i + j));
        sequence.insert(index, items);
        wanted = [...wanted.slice(0, index), ...items, ...wanted.slice(index)];
      } else if (random.chance(0.2) && index < wanted.length) {
        sequence.replace(index, Buffer.from("new"));
        wanted[index] = Buffer.from("new");
      } else {
        sequence.remove(index, count);
        wanted.splice(index, count);
      }
      if (i % 20 === 0 && index < wanted.length)
        expect(sequence.from(index)[Symbol.iterator]().next().value).toEqual(wanted[index]);
    }
    expect(text(sequence.from(0))).toEqual(text(wanted));
    expect(text(sequence.from(wanted.length - 1, true))).toEqual(text([...wanted].reverse()));
    const middle = wanted.length >> 1;
    for (const limit of [1, 10, 150]) {
      expect(text(sequence.from(middle, false, limit))).toEqual(text(wanted.slice(middle, middle + limit)));
      expect(text(sequence.from(middle - 1, true, limit))).toEqual(
        text(wanted.slice(0, middle).reverse().slice(0, limit)),
      );
    }
    sequence.remove(0, sequence.size);
    // Only the record of the last id remains.
    expect(parts.rows.size).toBe(1);
  });

  it.each([3])("keeps its order, and returns the rank of an item (seed %i)", (seed) => {
    const random = new Random(seed);
    const spread = newCollection(new MemoryParts());
    const sequence = new CountedBTree(spread, undefined, 0, true);
    const wanted: string[] = [];
    for (let i = 0; i < 4000; i++) {
      const word = `${random.int(50)}${"y".repeat(random.int(3) * 40)}${random.int(1000)}`;
      const index = sequence.rankOf(Buffer.from(word));
      if (wanted.includes(word)) {
        expect(wanted[index]).toBe(word);
        sequence.delete(Buffer.from(word));
        wanted.splice(index, 1);
      } else {
        sequence.add(Buffer.from(word));
        wanted.splice(index, 0, word);
      }
      expect(sequence.size).toBe(wanted.length);
      if (random.chance(0.002)) {
        sequence.remove(index, wanted.splice(index, 900).length);
      }
    }
    expect(wanted).toEqual([...wanted].sort());
    const reader = new CountedBTreeReader(spread, sequence.root, sequence.size);
    expect(text(reader.from(0))).toEqual(wanted);
  });
});
