/** Sorted items with a long common beginning, whose bounds take up most of an inner node or more. */
import { describe, expect, it } from "vitest";
import { CountedBTree } from "../src/store/collections/counted-btree.ts";
import { CountedBTreeReader, rootBytes, rootIn } from "../src/store/collections/counted-btree-reader.ts";
import { newCollection } from "../src/store/collections/parts.ts";
import { MemoryParts } from "./support/parts.ts";

const text = (items: Iterable<Buffer>) => [...items].map(String);

describe("a counted B+ tree", () => {
  it.each([
    ["one by one", 2500],
    ["at once", 2500],
    ["one by one", 1100],
    ["at once", 1100],
  ])("holds items that are added %s and share their first %i bytes", (how, sharedBytes) => {
    const parts = newCollection(new MemoryParts());
    const tree = new CountedBTree(parts, undefined, 0, true);
    const items = Array.from({ length: 270 }, (_, i) => Buffer.from(`${"x".repeat(sharedBytes)}${1000 + i}`));
    if (how === "at once") tree.insert(0, items);
    else for (const item of items) tree.add(item);
    const reader = new CountedBTreeReader(parts, rootIn(rootBytes(tree.root)), tree.size);
    expect(reader.root.height).toBe(tree.root.height);
    expect(text(reader.from(0))).toEqual(text(items));
    expect(reader.rankOf(items[200] as Buffer)).toBe(200);
  });
});
