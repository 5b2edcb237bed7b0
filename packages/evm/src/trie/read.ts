/** Iterates over stored Merkle-Patricia tries (subtree.ts), and creates Merkle proofs. */
import type { Bytes } from "../types.ts";
import { DIGITS, digitAt, encodeExtension, encodeLeaf, referenceTo } from "./node.ts";
import { decodeRow, encodeStoredBranch, type StoredNode, type TrieRows } from "./subtree.ts";

/** Returns the keys after `after`, in order. */
export function* keysOf(rows: TrieRows, after = "", path = ""): Generator<string> {
  const row = rows.node(path);
  if (!row) return;
  const node = decodeRow(row);
  if (node.kind === "stored") {
    if (node.key > after) yield node.key;
    return;
  }
  for (const [digit, child] of node.children.entries()) {
    if (!child) continue;
    const leaf = (child as StoredNode).isLeaf ? (child as StoredNode).key : undefined;
    const below = path + node.path + DIGITS[digit];
    if (leaf !== undefined) {
      if (leaf > after) yield leaf;
    } else if (below >= after.slice(0, below.length)) yield* keysOf(rows, after, below);
  }
}

/**
 * Returns a proof of a key's value or of its absence: the nodes from the root to the key's leaf, or to where the leaf
 * would have to be. Nodes shorter than 32 bytes are contained in the node before them. The proof is empty for an empty
 * trie.
 */
export function prove(rows: TrieRows, key: string): Bytes[] {
  const nodes: Bytes[] = [];
  const add = (node: Bytes): void => {
    if (node.length >= 32 || nodes.length === 0) nodes.push(node);
  };
  for (let path = ""; ;) {
    const row = rows.node(path);
    if (!row) return nodes;
    const node = decodeRow(row);
    let leaf = node.kind === "stored" ? node.key : undefined;
    if (node.kind === "branch") {
      const stem = path + node.path;
      const branch = encodeStoredBranch(node);
      if (node.path) add(encodeExtension(node.path, referenceTo(branch)));
      if (!key.startsWith(stem)) return nodes;
      add(branch);
      const digit = digitAt(key, stem.length);
      const child = node.children[digit] as StoredNode | undefined;
      if (!child) return nodes;
      path = stem + DIGITS[digit];
      leaf = child.isLeaf ? child.key : undefined;
    }
    if (leaf === undefined) continue;
    add(encodeLeaf(leaf.slice(path.length), rows.leaf(leaf)));
    return nodes;
  }
}
