/** Lua's loops over compiled code. Each iteration counts as a step, so that no loop can run for ever. */

import { BREAK, declare, type EvaluateAll, type Run } from "./frame.ts";
import type { Machine } from "./machine.ts";
import type { Operand } from "./operand.ts";
import { call } from "./operators.ts";
import type { Variable } from "./scopes.ts";
import { isTrue, toNumber, type Value } from "./values.ts";

/** The result of a loop that its body has ended. After `break`, the function continues. */
const outcome = (result: readonly Value[]): readonly Value[] | undefined => (result === BREAK ? undefined : result);

export function whileLoop(machine: Machine, condition: Operand, body: Run): Run {
  return (frame) => {
    while (isTrue(condition.read(frame))) {
      machine.step();
      const result = body(frame);
      if (result) return outcome(result);
    }
    return undefined;
  };
}

export function repeatLoop(machine: Machine, body: Run, isDone: Operand): Run {
  return (frame) => {
    do {
      machine.step();
      const result = body(frame);
      if (result) return outcome(result);
    } while (!isTrue(isDone.read(frame)));
    return undefined;
  };
}

/** `bounds` has the start, the end and, if given, the step. */
export function numericFor(machine: Machine, bounds: readonly Operand[], variable: Variable, body: Run): Run {
  return (frame) => {
    const [from, to, by = 1] = bounds.map((bound, i) => {
      const number = toNumber(bound.read(frame));
      if (number !== undefined) return number;
      throw machine.error(`'for' ${["initial value", "limit", "step"][i]} must be a number`);
    }) as [number, number, number?];
    for (let at = from; by > 0 ? at <= to : at >= to; at += by) {
      machine.step();
      declare(frame, variable, at);
      const result = body(frame);
      if (result) return outcome(result);
    }
    return undefined;
  };
}

export function genericFor(machine: Machine, iterator: EvaluateAll, variables: readonly Variable[], body: Run): Run {
  return (frame) => {
    const [next, state, initial] = iterator(frame);
    let control = initial;
    for (;;) {
      machine.step();
      const found = call(machine, next, [state, control]);
      control = found[0];
      if (control === undefined) return undefined;
      for (let i = 0; i < variables.length; i++) declare(frame, variables[i] as Variable, found[i]);
      const result = body(frame);
      if (result) return outcome(result);
    }
  };
}
