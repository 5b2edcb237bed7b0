/** Serialises output descriptors to text, without their checksum. */
import { type Expression, foldTree, type LeafExpression, type TreeExpression } from "./expression.ts";
import type { KeyExpression, TextForm } from "./key.ts";
import { miniscriptText } from "./miniscript/node.ts";

/** Undefined if this form needs a private key that is not known. */
export function expressionText(expression: Expression | LeafExpression, form: TextForm): string | undefined {
  const keyText = (key: KeyExpression): string | undefined => key.text(form);
  if ("text" in expression) return form === "private" ? undefined : call(expression.name, [expression.text]);
  if ("node" in expression) return miniscriptText(expression.node, form);
  if ("inner" in expression) return call(expression.name, [expressionText(expression.inner, form)]);
  if ("keys" in expression)
    return call(expression.name, [String(expression.required), ...expression.keys.map(keyText)]);
  if (expression.name !== "tr" || expression.tree === undefined)
    return call(expression.name, [keyText(expression.key)]);
  return call(expression.name, [keyText(expression.key), treeText(expression.tree, form)]);
}

const treeText = (tree: TreeExpression, form: TextForm): string | undefined =>
  foldTree(
    tree,
    (leaf) => expressionText(leaf, form),
    (a, b) => (a === undefined || b === undefined ? undefined : `{${a},${b}}`),
  );

const call = (name: string, parts: readonly (string | undefined)[]): string | undefined =>
  parts.includes(undefined) ? undefined : `${name}(${parts.join()})`;
