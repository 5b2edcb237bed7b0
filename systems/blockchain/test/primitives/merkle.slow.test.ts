/** The trees of all sizes against the definition, written plainly here. */
import { createHash } from "node:crypto";
import { expect, it } from "vitest";
import { merkleRoot } from "../../src/primitives/merkle.ts";

const sha256 = (bytes: Buffer): Buffer => createHash("sha256").update(bytes).digest();

function plainRoot(leaves: readonly Buffer[]): Buffer {
  if (leaves.length === 1) return leaves[0] as Buffer;
  const above = [];
  for (let i = 0; i < leaves.length; i += 2)
    above.push(sha256(sha256(Buffer.concat([leaves[i] as Buffer, leaves[i + 1] ?? (leaves[i] as Buffer)]))));
  return plainRoot(above);
}

const leavesOf = (count: number): Buffer[] => Array.from({ length: count }, (_, i) => sha256(Buffer.from(String(i))));

it("merkleRoot matches a naive implementation, also beyond the largest valid block", () => {
  // 18,432 is the most that are hashed four at a time.
  for (const count of [...Array.from({ length: 35 }, (_, i) => i + 1), 1023, 2049, 18_431, 18_432, 18_433]) {
    const leaves = leavesOf(count);
    expect([count, merkleRoot(leaves)]).toEqual([count, { root: plainRoot(leaves), mutated: false }]);
  }
});

it("merkleRoot flags duplicated subtrees as mutated (CVE-2012-2459)", () => {
  const leaves = leavesOf(6);
  const { root } = merkleRoot(leaves);
  // The last two again: the tree repeats them anyway, so the root is the same (CVE-2012-2459).
  expect(merkleRoot([...leaves, ...leaves.slice(4)])).toEqual({ root, mutated: true });
  expect(merkleRoot([...leaves.slice(0, 5), leaves[4] as Buffer]).mutated).toBe(true);
});
