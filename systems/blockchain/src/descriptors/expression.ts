/** The syntax tree of an output descriptor: one node type for each function of BIP 380 to 386. */
import type { KeyExpression } from "./key.ts";
import { allKeys, type Miniscript, withOtherKeys } from "./miniscript/node.ts";

/** Distributes over a union of names, so that `name` discriminates the resulting union. */
type SingleKey<Name extends string> = Name extends string
  ? { readonly name: Name; readonly key: KeyExpression }
  : never;

type Multisig<Name extends string> = Name extends string
  ? { readonly name: Name; readonly required: number; readonly keys: readonly KeyExpression[] }
  : never;

/** A script that is written in Miniscript instead of a descriptor function. */
export interface MiniscriptExpression {
  readonly name: "miniscript";
  readonly node: Miniscript;
}

/** What can be a leaf of taproot's tree of scripts. */
export type LeafExpression = SingleKey<"pk"> | Multisig<"multi_a" | "sortedmulti_a"> | MiniscriptExpression;

/** A leaf, or a branch with two sides. */
export type TreeExpression = LeafExpression | readonly [TreeExpression, TreeExpression];

export interface TaprootExpression {
  readonly name: "tr";
  readonly key: KeyExpression;
  readonly tree: TreeExpression | undefined;
}

export type Expression =
  | SingleKey<"pk" | "pkh" | "wpkh" | "combo" | "rawtr">
  | Multisig<"multi" | "sortedmulti">
  | { readonly name: "sh" | "wsh"; readonly inner: Expression }
  | TaprootExpression
  | MiniscriptExpression
  | { readonly name: "addr" | "raw"; readonly text: string; readonly script: Buffer };

const isBranch = (tree: TreeExpression): tree is readonly [TreeExpression, TreeExpression] => Array.isArray(tree);

/** Calls `leaf` for the leaves of a tree, and `branch` with the results of both sides. */
export const foldTree = <T>(tree: TreeExpression, leaf: (leaf: LeafExpression) => T, branch: (a: T, b: T) => T): T =>
  isBranch(tree) ? branch(foldTree(tree[0], leaf, branch), foldTree(tree[1], leaf, branch)) : leaf(tree);

const leavesOf = (tree: TreeExpression | undefined): readonly LeafExpression[] =>
  tree === undefined
    ? []
    : foldTree<readonly LeafExpression[]>(
        tree,
        (leaf) => [leaf],
        (a, b) => [...a, ...b],
      );

/** All keys, in the order in which they are written. */
export function keysOf(expression: Expression | LeafExpression): readonly KeyExpression[] {
  if ("keys" in expression) return expression.keys;
  if ("inner" in expression) return keysOf(expression.inner);
  if ("node" in expression) return allKeys(expression.node);
  if (!("key" in expression)) return [];
  return expression.name === "tr" ? [expression.key, ...leavesOf(expression.tree).flatMap(keysOf)] : [expression.key];
}

/** The same expression with other keys. */
export function withKeys<T extends Expression | LeafExpression>(
  expression: T,
  mapKey: (key: KeyExpression) => KeyExpression,
): T {
  const visit = (part: Expression | LeafExpression): Expression | LeafExpression => {
    if ("keys" in part) return { ...part, keys: part.keys.map(mapKey) };
    if ("inner" in part) return { ...part, inner: visit(part.inner) as Expression };
    if ("node" in part) return { ...part, node: withOtherKeys(part.node, mapKey) };
    if (!("key" in part)) return part;
    if (part.name !== "tr") return { ...part, key: mapKey(part.key) };
    const tree =
      part.tree &&
      foldTree<TreeExpression>(
        part.tree,
        (leaf) => visit(leaf) as LeafExpression,
        (a, b) => [a, b],
      );
    return { ...part, key: mapKey(part.key), tree };
  };
  return visit(expression) as T;
}
