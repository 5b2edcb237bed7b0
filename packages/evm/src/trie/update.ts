/**
 * Applies all changes of a block to a Merkle-Patricia trie at once. The first pass changes the structure without
 * hashing. The second one hashes each changed node once, from the leaves up. Keys and paths are strings of hex digits.
 * A database row holds one branch, together with the extension (`Branch.path`) that leads to it; see subtree.ts.
 */
import type { Bytes, Hash } from "../types.ts";
import { firstReference, hashBranch, hashLeaf, REFERENCE_BYTES } from "./hash-node.ts";
import { DIGITS, digitAt, EMPTY_ROOT, rootFrom, sharedLength } from "./node.ts";
import {
  type Branch,
  decodeRow,
  encodeRow,
  type Leaf,
  type StoredNode,
  type Subtree,
  type TrieRows,
} from "./subtree.ts";

/** If the value is undefined, the key is removed if it exists. */
export type Change = readonly [key: string, value: Bytes | undefined];

export interface TrieUpdate {
  readonly root: Hash;
  /** The new rows of nodes by their path from the root. Undefined removes a row. */
  readonly nodes: ReadonlyMap<string, Bytes | undefined>;
}

interface Trie {
  readonly rows: TrieRows;
  readonly nodes: Map<string, Bytes | undefined>;
}

/** `changes` must be ordered by key, and each key may occur only once. */
export function updateTrie(rows: TrieRows, changes: readonly Change[]): TrieUpdate {
  const trie: Trie = { rows, nodes: new Map() };
  const top = applyChanges(trie, takeRow(trie, ""), "", changes);
  if (!top) return { root: EMPTY_ROOT, nodes: trie.nodes };
  const hashed = hashSubtree(trie, top, "", firstReference);
  if (hashed.isLeaf) trie.nodes.set("", encodeRow(hashed));
  return { root: rootFrom(hashed.reference), nodes: trie.nodes };
}

/** Reads a node's row and marks it as deleted. `hashSubtree` writes the branch again, at its new position. */
function takeRow({ rows, nodes }: Trie, path: string): Branch | StoredNode | undefined {
  const row = rows.node(path);
  if (!row) return undefined;
  nodes.set(path, undefined);
  return decodeRow(row);
}

function applyChanges(
  trie: Trie,
  subtree: Subtree | undefined,
  path: string,
  changes: readonly Change[],
): Subtree | undefined {
  if (changes.length === 0) return subtree;
  const node = subtree?.kind === "stored" && !subtree.isLeaf ? takeRow(trie, path) : subtree;
  if (node?.kind !== "branch") return buildSubtree(mergeLeaves(node, changes), path.length) ?? undefined;
  const branch = splitExtension(node, path.length, changes);
  const branchPath = path + branch.path;
  for (let start = 0; start < changes.length;) {
    const [key] = changes[start] as Change;
    const end = endOfGroup(changes, start, branchPath.length);
    // Changes outside of this branch can only be removals of keys that do not exist.
    if (key.startsWith(branchPath)) {
      const digit = digitAt(key, branchPath.length);
      const child = branch.children[digit];
      branch.children[digit] = applyChanges(trie, child, branchPath + DIGITS[digit], changes.slice(start, end));
    }
    start = end;
  }
  return collapse(trie, branch, branchPath);
}

/** Returns the end of the group of changes that share their first `depth` + 1 digits, beginning at `start`. */
function endOfGroup(changes: readonly Change[], start: number, depth: number): number {
  const prefix = (changes[start] as Change)[0].slice(0, depth + 1);
  let end = start + 1;
  while (end < changes.length && (changes[end] as Change)[0].startsWith(prefix)) end++;
  return end;
}

/** Shortens the path of a branch to the part that all new keys share with it. The old branch moves one level down. */
function splitExtension(branch: Branch, depth: number, changes: readonly Change[]): Branch {
  let shared = branch.path.length;
  for (const [key, value] of changes) if (value) shared = Math.min(shared, sharedLength(branch.path, 0, key, depth));
  if (shared === branch.path.length) return branch;
  const children = Array<Subtree | undefined>(16).fill(undefined);
  children[digitAt(branch.path, shared)] = { ...branch, path: branch.path.slice(shared + 1) };
  return { kind: "branch", path: branch.path.slice(0, shared), children };
}

/** Returns the leaves that exist after the changes, in order. */
function mergeLeaves(old: Leaf | StoredNode | undefined, changes: readonly Change[]): readonly (Leaf | StoredNode)[] {
  const leaves: (Leaf | StoredNode)[] = [];
  const oldKey = old?.key;
  let isOldPlaced = old === undefined;
  for (const [key, value] of changes) {
    if (!isOldPlaced && (oldKey as string) <= key) {
      if (oldKey !== key) leaves.push(old as Leaf | StoredNode);
      isOldPlaced = true;
    }
    if (value) leaves.push({ kind: "leaf", key, value });
  }
  if (!isOldPlaced) leaves.push(old as Leaf | StoredNode);
  return leaves;
}

/** Drops a leaf's hash (its reference), which depends on the leaf's depth and must be computed again after a move. */
const withoutReference = (leaf: Leaf | StoredNode): Leaf =>
  leaf.kind === "leaf" ? leaf : { kind: "leaf", key: leaf.key };

/** Builds the subtree for sorted leaves that share their first `depth` digits. */
function buildSubtree(leaves: readonly (Leaf | StoredNode)[], depth: number): Subtree | undefined {
  const [first] = leaves;
  if (!first || leaves.length === 1) return first;
  const firstKey = first.key;
  const branchDepth = depth + sharedLength(firstKey, depth, (leaves.at(-1) as Leaf).key, depth);
  const groups = Array.from({ length: 16 }, (): Leaf[] => []);
  for (const leaf of leaves) (groups[digitAt(leaf.key, branchDepth)] as Leaf[]).push(withoutReference(leaf));
  const children = groups.map((group) => buildSubtree(group, branchDepth + 1));
  return { kind: "branch", path: firstKey.slice(depth, branchDepth), children };
}

/** A branch needs at least two children. If only one is left, it replaces the branch. */
function collapse(trie: Trie, branch: Branch, branchPath: string): Subtree | undefined {
  const children = branch.children.filter((child) => child !== undefined);
  const [onlyChild] = children;
  if (!onlyChild || children.length > 1) return onlyChild && branch;
  if (onlyChild.kind === "leaf" || (onlyChild.kind === "stored" && onlyChild.isLeaf))
    return withoutReference(onlyChild);
  const digit = DIGITS[branch.children.indexOf(onlyChild)] as string;
  const childBranch = onlyChild.kind === "branch" ? onlyChild : (takeRow(trie, branchPath + digit) as Branch);
  return { ...childBranch, path: branch.path + digit + childBranch.path };
}

/** Hashes the changed nodes of a subtree, bottom up. `scratchAt` is the first free address of the scratch area. */
function hashSubtree(trie: Trie, subtree: Subtree, nodePath: string, scratchAt: number): StoredNode {
  if (subtree.kind === "stored") return subtree;
  if (subtree.kind === "leaf") {
    const { key, value = trie.rows.leaf(key) } = subtree;
    return hashLeaf(scratchAt, key, nodePath.length, value);
  }
  const { path, children } = subtree;
  let next = scratchAt;
  for (let digit = 0; digit < 16; digit++) {
    const child = children[digit];
    if (!child || child.kind === "stored") continue;
    children[digit] = hashSubtree(trie, child, nodePath + path + DIGITS[digit], next);
    next += REFERENCE_BYTES;
  }
  const { node, row } = hashBranch(scratchAt, subtree);
  trie.nodes.set(nodePath, row);
  return node;
}
