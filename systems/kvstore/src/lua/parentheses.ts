/**
 * In Lua, parentheses cut a call or `...` down to one value: `(string.gsub(...))`. luaparse drops them from its tree,
 * so they are found in the source.
 */

/** A node as luaparse has just finished it. Children are finished before their parent. */
export interface ParsedNode {
  readonly type: string;
  /** Where it begins and ends in the source. */
  readonly range: readonly [number, number];
  inParens?: boolean;
}

export const MULTI_VALUE_TYPES: ReadonlySet<string> = new Set([
  "CallExpression",
  "TableCallExpression",
  "StringCallExpression",
  "VarargLiteral",
]);

const SPACE_AND_COMMENTS = /(?:\s+|--\[(=*)\[.*?\]\1\]|--[^\r\n]*)*/sy;

/**
 * Returns a function that sets `inParens`, and must see every node. A node is in parentheses if a closing one follows
 * it, unless that ends the arguments of a call. The last operand of `(a + f())` is marked too, which changes nothing.
 */
export function parenthesesMarker(source: string): (node: ParsedNode) => void {
  let last: { readonly node: ParsedNode; readonly closedAt: number } | undefined;
  return (node) => {
    if (!MULTI_VALUE_TYPES.has(node.type)) return;
    const [, end] = node.range;
    if (last?.closedAt === end - 1) last.node.inParens = false;
    SPACE_AND_COMMENTS.lastIndex = end;
    SPACE_AND_COMMENTS.test(source);
    const closedAt = SPACE_AND_COMMENTS.lastIndex;
    if (source[closedAt] !== ")") return;
    node.inParens = true;
    last = { node, closedAt };
  };
}
