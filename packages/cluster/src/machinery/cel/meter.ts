/**
 * Counts the cost of a CEL expression while it runs, and stops it at its limit. The prices are those of cel-go and
 * Kubernetes, except for functions that take longer here. The CEL library does not count costs, so its parsed
 * expressions are modified: each node is charged when it is evaluated, and each call is charged by its arguments before
 * it runs.
 */
import { charge } from "./budget.ts";
import { callCosts, keysCost, operatorCosts } from "./costs.ts";
import { replacements } from "./replacements.ts";

// These functions take named arguments rather than `...args`: expressions spend most of their time here.
type Evaluate = (this: unknown, evaluator: unknown, node: unknown, context: unknown) => unknown;
/** An operator gets its operands as `a` and `b`, a function its argument list as `a`. The rest is passed through. */
type Handle = (a: unknown, b?: unknown, c?: unknown, d?: unknown) => unknown;

/** A node of the library's syntax tree, after type checking. */
interface Node {
  readonly op: string;
  readonly args: unknown;
  readonly meta: { readonly evaluate: Evaluate; readonly alternate?: unknown; readonly macro?: unknown };
  setMeta(name: string, value: unknown): unknown;
  handle?: Handle;
}

const isNode = (value: object): value is Node => "setMeta" in value && "op" in value && "meta" in value;

/** The fixed price of evaluating a node, whatever its values. */
const fixedCosts: Readonly<Record<string, number>> = { id: 1, ".": 1, ".?": 1, "[]": 1, "[?]": 1, list: 10, map: 30 };
/** The price of one iteration of `all`, `exists`, `map` and the like, in addition to what it evaluates. */
export const ITERATION_COST = 3;

/** Makes every node of the tree charge its cost. */
export function addMeter(root: unknown): void {
  const seen = new Set<unknown>();
  const stack = [root];
  while (stack.length > 0) {
    const value = stack.pop();
    if (typeof value !== "object" || value === null || seen.has(value)) continue;
    seen.add(value);
    if (Array.isArray(value)) for (const item of value) stack.push(item);
    else if (isNode(value)) {
      meterNode(value);
      stack.push(value.args, value.meta.alternate, value.meta.macro);
    } else if (Object.getPrototypeOf(value) === Object.prototype) stack.push(...childNodesOf(value));
  }
}

/** The nodes of a macro or of a loop. Each step of a loop is charged as an iteration. */
function childNodesOf(value: object): unknown[] {
  if ("iterVarName" in value && "step" in value && "iterable" in value) {
    chargeOnEvaluate(value.step as Node, ITERATION_COST);
    chargeForKeys(value.iterable as Node);
  }
  return Object.values(value).filter(
    (child) => typeof child === "object" && child !== null && (Array.isArray(child) || isNode(child)),
  );
}

function meterNode(node: Node): void {
  const fixed = fixedCosts[node.op];
  if (fixed !== undefined) chargeOnEvaluate(node, fixed);
  const { handle } = node;
  if (handle === undefined) return;
  const costOf = Object.hasOwn(operatorCosts, node.op) ? operatorCosts[node.op] : undefined;
  if (node.op === "call" || node.op === "rcall") node.handle = meteredCall(String((node.args as unknown[])[0]), handle);
  else if (costOf)
    node.handle = (a, b, c, d) => {
      charge(costOf(a, b));
      return handle(a, b, c, d);
    };
}

function chargeOnEvaluate(node: Node, cost: number): void {
  const { evaluate } = node.meta;
  node.setMeta("evaluate", function (this: unknown, evaluator: unknown, evaluatedNode: unknown, context: unknown) {
    charge(cost);
    return evaluate.call(this, evaluator, evaluatedNode, context);
  });
}

function chargeForKeys(node: Node): void {
  const { evaluate } = node.meta;
  node.setMeta("evaluate", function (this: unknown, evaluator: unknown, evaluatedNode: unknown, context: unknown) {
    const value = evaluate.call(this, evaluator, evaluatedNode, context);
    charge(keysCost(value));
    return value;
  });
}

function meteredCall(name: string, handle: Handle): Handle {
  const costOf = Object.hasOwn(callCosts, name) ? callCosts[name] : undefined;
  const replacement = Object.hasOwn(replacements, name) ? replacements[name] : undefined;
  return (values, b, c, d) => {
    const args = values as unknown[];
    charge(costOf?.(args) ?? 1);
    return replacement?.(args) ?? handle(values, b, c, d);
  };
}
