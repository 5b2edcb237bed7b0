/** Checks the stored form of a trie (subtree.ts) against its hashes. It shares no hashing code with update.ts. */
import { areEqual } from "../bytes/bytes.ts";
import type { Bytes, Hash } from "../types.ts";
import { DIGITS, digitAt, EMPTY_ROOT, encodeExtension, encodeLeaf, referenceTo, rootFrom } from "./node.ts";
import { childKindAt, decodeRow, encodeStoredBranch, type StoredNode, type TrieRows } from "./subtree.ts";

/** Whether the trie refers to the leaf with this key, or to a row at this position. Undefined if it has no top node. */
export function leadsTo(rows: TrieRows, target: string): boolean | undefined {
  for (let path = ""; ;) {
    const row = rows.node(path);
    if (!row) return undefined;
    if (path === target) return true;
    const kind = childKindAt(row, digitAt(target, path.length));
    if (kind === "none") return false;
    if (kind === "branch") {
      path = target.slice(0, path.length + 1);
      continue;
    }
    const node = decodeRow(row);
    if (node.kind === "stored") return node.key === target;
    const depth = path.length + node.path.length;
    if (depth >= target.length || !target.startsWith(node.path, path.length)) return false;
    const child = node.children[digitAt(target, depth)] as StoredNode | undefined;
    if (!child || child.isLeaf) return child?.key === target;
    path = target.slice(0, depth + 1);
  }
}

/** The root that the top node gives. */
export function storedRoot(rows: TrieRows): Hash {
  const top = rows.node("");
  return top ? rootFrom(referenceOfRow(top)) : EMPTY_ROOT;
}

/** Whether the row at this position has the right hash for each leaf and row directly below it. */
export function matchesChildren(rows: TrieRows, path: string): boolean {
  const node = decodeRow(rows.node(path) as Bytes);
  if (node.kind === "stored") return matches(rows, node, path);
  const children = node.children as readonly (StoredNode | undefined)[];
  return children.every((child, digit) => !child || matches(rows, child, path + node.path + DIGITS[digit]));
}

function matches(rows: TrieRows, child: StoredNode, path: string): boolean {
  if (!child.isLeaf) return areEqual(child.reference, referenceOfRow(rows.node(path) as Bytes));
  const { key } = child;
  return (
    key.startsWith(path) && areEqual(child.reference, referenceTo(encodeLeaf(key.slice(path.length), rows.leaf(key))))
  );
}

function referenceOfRow(row: Bytes): Bytes {
  const node = decodeRow(row);
  if (node.kind === "stored") return node.reference;
  const branch = referenceTo(encodeStoredBranch(node));
  return node.path ? referenceTo(encodeExtension(node.path, branch)) : branch;
}
