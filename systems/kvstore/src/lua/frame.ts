/** The stack frame of a Lua function call, and how compiled code accesses its variables. */

import type { Expression, Identifier } from "./ast.ts";
import { MULTI_VALUE_TYPES } from "./parentheses.ts";
import type { Reference, Variable } from "./scopes.ts";
import type { Value } from "./values.ts";

export interface Box {
  value: Value;
}

export interface Frame {
  /** The local variables. A variable that an inner function also uses is in a box. */
  readonly slots: (Value | Box)[];
  readonly captured: readonly Box[];
  readonly rest: readonly Value[];
}

export type Evaluate = (frame: Frame) => Value;
export type EvaluateAll = (frame: Frame) => readonly Value[];
/** Returns undefined to continue; otherwise the function's results, or `BREAK`. */
export type Run = (frame: Frame) => readonly Value[] | undefined;

export const BREAK: readonly Value[] = [];

/** If inner functions use the variable, each execution of its declaration makes a new box. */
export function declare({ slots }: Frame, { slot, isCaptured }: Variable, value: Value): void {
  slots[slot] = isCaptured ? { value } : value;
}

/** The variables that a function captures when it is made in this frame. */
export function boxesOf(references: readonly Reference[], frame: Frame): Box[] {
  const boxes = new Array<Box>(references.length);
  for (let i = 0; i < boxes.length; i++) boxes[i] = boxOf(references[i] as Reference, frame);
  return boxes;
}

const boxOf = (reference: Reference, { slots, captured }: Frame): Box =>
  (reference.kind === "captured"
    ? captured[reference.index]
    : slots[(reference as Extract<Reference, { kind: "local" }>).variable.slot]) as Box;

export const isMultiValue = (node: Expression): boolean => MULTI_VALUE_TYPES.has(node.type) && !node.inParens;

/** How Lua's error messages name the source of a value; empty if they don't. */
export function describe(node: Expression, referenceOf: (name: Identifier) => Reference): string {
  if (node.type === "MemberExpression") return `${node.indexer === ":" ? "method" : "field"} '${node.identifier.name}'`;
  if (node.type !== "Identifier") return "";
  const kinds = { local: "local", captured: "upvalue", global: "global" };
  return `${kinds[referenceOf(node).kind]} '${node.name}'`;
}
