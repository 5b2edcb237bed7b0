/** Lua's loops over compiled code. Each iteration counts as a step, so that no loop can run for ever. */
import { BREAK, type Evaluate, type EvaluateAll, type Frame, type Run } from "./frame.ts";
import type { Machine } from "./machine.ts";
import { call } from "./operators.ts";
import { toNumber, type Value } from "./values.ts";

type Condition = (frame: Frame) => boolean;
type Declare = (frame: Frame, value: Value) => void;

/** The result of a loop that its body has ended. After `break`, the function continues. */
const outcome = (result: readonly Value[]): readonly Value[] | undefined => (result === BREAK ? undefined : result);

export function whileLoop(machine: Machine, condition: Condition, body: Run): Run {
  return (frame) => {
    while (condition(frame)) {
      machine.step();
      const result = body(frame);
      if (result) return outcome(result);
    }
    return undefined;
  };
}

export function repeatLoop(machine: Machine, body: Run, isDone: Condition): Run {
  return (frame) => {
    do {
      machine.step();
      const result = body(frame);
      if (result) return outcome(result);
    } while (!isDone(frame));
    return undefined;
  };
}

/** `bounds` has the start, the end and, if given, the step. */
export function numericFor(machine: Machine, bounds: readonly Evaluate[], declare: Declare, body: Run): Run {
  return (frame) => {
    const [from, to, by = 1] = bounds.map((bound, i) => {
      const number = toNumber(bound(frame));
      if (number !== undefined) return number;
      throw machine.error(`'for' ${["initial value", "limit", "step"][i]} must be a number`);
    }) as [number, number, number?];
    for (let at = from; by > 0 ? at <= to : at >= to; at += by) {
      machine.step();
      declare(frame, at);
      const result = body(frame);
      if (result) return outcome(result);
    }
    return undefined;
  };
}

export function genericFor(machine: Machine, iterator: EvaluateAll, declare: readonly Declare[], body: Run): Run {
  return (frame) => {
    const [next, state, initial] = iterator(frame);
    let control = initial;
    for (;;) {
      machine.step();
      const found = call(machine, next, [state, control]);
      control = found[0];
      if (control === undefined) return undefined;
      for (let i = 0; i < declare.length; i++) declare[i]?.(frame, found[i]);
      const result = body(frame);
      if (result) return outcome(result);
    }
  };
}
