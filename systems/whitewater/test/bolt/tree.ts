/** Buckets as plain maps, so that tests can compare what was written with what is read. */
import { type Bucket, openBolt } from "../../src/bolt/read.ts";
import { type BucketItem, boltFile, pair } from "../../src/bolt/write.ts";

/** The content by key, in order. Each character of a text stands for one byte. */
export type Tree = ReadonlyMap<string, string | Tree>;

export function itemsOf(tree: Tree): BucketItem[] {
  return [...tree].map(([name, value]) => {
    const key = Buffer.from(name, "latin1");
    return typeof value === "string" ? pair(key, Buffer.from(value, "latin1")) : { key, items: () => itemsOf(value) };
  });
}

export const written = (tree: Tree): Buffer => Buffer.concat([...boltFile(() => itemsOf(tree))]);

export const opened = (file: Buffer): Bucket =>
  openBolt((position, length) => file.subarray(position, position + length), file.length);

export function treeOf(bucket: Bucket): Tree {
  const tree = new Map<string, string | Tree>();
  for (const { key, value, bucket: inner } of bucket.entries())
    tree.set(key.toString("latin1"), inner === undefined ? value.toString("latin1") : treeOf(inner));
  return tree;
}

export const sorted = (entries: Iterable<readonly [string, string | Tree]>): Tree =>
  new Map([...new Map(entries)].toSorted(([a], [b]) => (a < b ? -1 : 1)));
