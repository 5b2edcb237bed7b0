/**
 * Compiled code that runs other compiled code in order: blocks, and lists of expressions. Most are short, and V8 makes
 * an array literal several times faster than an array that grows.
 */

import type { EvaluateAll, Run } from "./frame.ts";
import type { Machine } from "./machine.ts";
import type { Operand } from "./operand.ts";
import { NOTHING, type Value } from "./values.ts";

/** `lines` has the line of each statement. */
export function block(machine: Machine, statements: readonly Run[], lines: readonly number[]): Run {
  return (frame) => {
    for (let i = 0; i < statements.length; i++) {
      machine.line = lines[i] as number;
      const result = (statements[i] as Run)(frame);
      if (result) return result;
    }
    return undefined;
  };
}

/** One value of each expression. */
export function valuesOf(expressions: readonly Operand[]): EvaluateAll {
  const [first, second, third] = expressions;
  if (!first) return () => NOTHING;
  if (!second) return (frame) => [first.read(frame)];
  if (!third) return (frame) => [first.read(frame), second.read(frame)];
  if (expressions.length === 3) return (frame) => [first.read(frame), second.read(frame), third.read(frame)];
  return (frame) => {
    const values = new Array<Value>(expressions.length);
    for (let i = 0; i < values.length; i++) values[i] = (expressions[i] as Operand).read(frame);
    return values;
  };
}

/** One value of each expression, then all of `rest`. */
export function valuesAndRest(expressions: readonly Operand[], rest: EvaluateAll): EvaluateAll {
  if (expressions.length === 0) return rest;
  return (frame) => {
    const values: Value[] = [];
    for (const expression of expressions) values.push(expression.read(frame));
    for (const value of rest(frame)) values.push(value);
    return values;
  };
}
