import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { keccak256 } from "../../src/crypto/keccak.ts";
import { decodeRlp, encodeRlp } from "../../src/index.ts";
import { keysOf, prove } from "../../src/trie/read.ts";
import { updateTrie } from "../../src/trie/update.ts";
import { rootOf } from "./root-of.ts";

/** A trie as the state keeps it, in two maps. */
function trieInMemory() {
  const nodes = new Map();
  const leaves = new Map();
  const rows = { node: (place) => nodes.get(place), leaf: (key) => leaves.get(key) };
  return {
    rows,
    nodes,
    leaves,
    update(changes) {
      const { root, nodes: changed } = updateTrie(
        rows,
        changes.toSorted(([a], [b]) => (a < b ? -1 : 1)),
      );
      for (const [place, row] of changed) row ? nodes.set(place, row) : nodes.delete(place);
      for (const [key, value] of changes) value ? leaves.set(key, value) : leaves.delete(key);
      return root;
    },
  };
}

/** Keys that differ in few digits, early or late, so that paths are long, split often, and deep nodes are short. */
function keyFrom(random) {
  const digits = Array(64).fill("0");
  for (const place of [0, 1, 30, 62, 63]) digits[place] = "03f"[random.int(3)];
  return digits.join("");
}

/**
 * Follows the hashes from the root, as a light client does. Returns the value, or undefined if the proof shows that
 * there is none.
 */
function valueProven(root, key, proof) {
  const nodes = new Map(proof.map((node) => [Buffer.from(keccak256(node)).toString("hex"), decodeRlp(node)]));
  let node = nodes.get(Buffer.from(root).toString("hex"));
  for (let path = key; ;) {
    if (node.length === 17) {
      node = resolve(nodes, node[Number.parseInt(path[0], 16)]);
      path = path.slice(1);
      if (!node) return undefined;
      continue;
    }
    const prefix = Buffer.from(node[0]).toString("hex");
    const shared = prefix.slice(prefix[0] === "1" || prefix[0] === "3" ? 1 : 2);
    if (prefix[0] >= "2") return shared === path ? node[1] : undefined;
    if (!path.startsWith(shared)) return undefined;
    path = path.slice(shared.length);
    node = resolve(nodes, node[1]);
  }
}

function resolve(nodes, reference) {
  if (Array.isArray(reference)) return reference;
  if (reference.length === 0) return undefined;
  const node = nodes.get(Buffer.from(reference).toString("hex"));
  if (!node) throw new Error("the proof lacks a node");
  return node;
}

describe("an incrementally updated trie", () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])("has the same root as one built from its entries (seed %i)", (seed) => {
    const random = new Random(seed);
    const trie = trieInMemory();
    for (let round = 0; round < 60; round++) {
      const changes = new Map();
      const removes = random.int(4) / 3;
      for (let count = random.int(12) + 1; count > 0; count--)
        changes.set(keyFrom(random), random.chance(removes) ? undefined : encodeRlp(random.int(1000) + 1));
      const root = trie.update([...changes]);
      expect(root).toEqual(rootOf([...trie.leaves]));
      expect([...keysOf(trie.rows)]).toEqual([...trie.leaves.keys()].sort());
      const after = keyFrom(random);
      expect([...keysOf(trie.rows, after)]).toEqual([...trie.leaves.keys()].filter((key) => key > after).sort());
      if (trie.leaves.size === 0) expect(trie.nodes.size).toBe(0);
      else expect(valueProven(root, after, prove(trie.rows, after))).toEqual(trie.leaves.get(after));
    }
  });
});
