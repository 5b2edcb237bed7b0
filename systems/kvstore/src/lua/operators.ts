/** Lua's operators, indexing, assignment and calls, with their metamethods ("events", such as `__add`). */
import type { Evaluate } from "./frame.ts";
import type { Machine } from "./machine.ts";
import type { Operand } from "./operand.ts";
import { LuaTable } from "./table.ts";
import { isTrue, LuaError, toNumber, toText, typeOf, type Value } from "./values.ts";

/** How many tables a lookup follows from one metatable to the next. */
const MAX_CHAIN = 100;

const NUMERIC: Readonly<Record<string, readonly [event: string, run: (a: number, b: number) => number]>> = {
  "+": ["__add", (a, b) => a + b],
  "-": ["__sub", (a, b) => a - b],
  "*": ["__mul", (a, b) => a * b],
  "/": ["__div", (a, b) => a / b],
  "%": ["__mod", (a, b) => a - Math.floor(a / b) * b],
  "^": ["__pow", (a, b) => a ** b],
};

const metamethod = (value: Value, event: string): Value =>
  value instanceof LuaTable ? value.metatable?.get(event) : undefined;

function callMetamethod(event: string, a: Value, b: Value): readonly [Value] | undefined {
  const run = metamethod(a, event) ?? metamethod(b, event);
  return typeof run === "function" ? [run([a, b])[0]] : undefined;
}

export type Operator = (machine: Machine, a: Value, b: Value) => Value;

function arithmetic(event: string, run: (a: number, b: number) => number): Operator {
  return (machine, a, b) => {
    if (typeof a === "number" && typeof b === "number") return run(a, b);
    const [x, y] = [toNumber(a), toNumber(b)];
    if (x !== undefined && y !== undefined) return run(x, y);
    const result = callMetamethod(event, a, b);
    if (result) return result[0];
    throw machine.error(`attempt to perform arithmetic on a ${typeOf(x === undefined ? a : b)} value`);
  };
}

function areEqual(a: Value, b: Value): boolean {
  if (a === b) return true;
  if (!(a instanceof LuaTable && b instanceof LuaTable)) return false;
  const run = a.metatable?.get("__eq");
  return typeof run === "function" && run === b.metatable?.get("__eq") && isTrue(run([a, b])[0]);
}

function compareOrder(machine: Machine, event: string, a: Value, b: Value): boolean | undefined {
  if (typeof a === "number" && typeof b === "number") return event === "__lt" ? a < b : a <= b;
  if (typeof a === "string" && typeof b === "string") return event === "__lt" ? a < b : a <= b;
  const result = typeOf(a) === typeOf(b) ? callMetamethod(event, a, b) : undefined;
  if (result) return isTrue(result[0]);
  const [left, right] = [typeOf(a), typeOf(b)];
  throw machine.error(
    left === right ? `attempt to compare two ${left} values` : `attempt to compare ${left} with ${right}`,
  );
}

export const isLess = (machine: Machine, a: Value, b: Value): boolean => compareOrder(machine, "__lt", a, b) === true;

function concat(machine: Machine, a: Value, b: Value): Value {
  const left = toText(a);
  const right = toText(b);
  if (left !== undefined && right !== undefined) {
    machine.checkStringLength(left.length + right.length);
    return left + right;
  }
  const result = callMetamethod("__concat", a, b);
  if (result) return result[0];
  throw machine.error(`attempt to concatenate a ${typeOf(left === undefined ? a : b)} value`);
}

const BINARY: ReadonlyMap<string, Operator> = new Map<string, Operator>([
  ...Object.entries(NUMERIC).map(([sign, [event, run]]) => [sign, arithmetic(event, run)] as const),
  ["<", isLess],
  [">", (machine, a, b) => isLess(machine, b, a)],
  ["<=", (machine, a, b) => compareOrder(machine, "__le", a, b)],
  [">=", (machine, a, b) => compareOrder(machine, "__le", b, a)],
]);

/** Compiles a binary expression. The most common operators have closures of their own, into which V8 inlines them. */
export function binary(machine: Machine, operator: string, left: Operand, right: Operand): Evaluate {
  if (operator === "==") return (frame) => areEqual(left.read(frame), right.read(frame));
  if (operator === "~=") return (frame) => !areEqual(left.read(frame), right.read(frame));
  if (operator === "..") return (frame) => concat(machine, left.read(frame), right.read(frame));
  const run = BINARY.get(operator) as Operator;
  return (frame) => run(machine, left.read(frame), right.read(frame));
}

export const UNARY: ReadonlyMap<string, (machine: Machine, value: Value) => Value> = new Map([
  ["not", (_: Machine, value: Value): Value => !isTrue(value)],
  [
    "-",
    (machine: Machine, value: Value): Value => {
      const number = toNumber(value);
      if (number !== undefined) return -number;
      const result = callMetamethod("__unm", value, value);
      if (result) return result[0];
      throw machine.error(`attempt to perform arithmetic on a ${typeOf(value)} value`);
    },
  ],
  [
    "#",
    (machine: Machine, value: Value): Value => {
      if (typeof value === "string" || value instanceof LuaTable) return value.length;
      throw machine.error(`attempt to get length of a ${typeOf(value)} value`);
    },
  ],
]);

const describeValue = (value: Value, label: string): string =>
  label ? `${label} (a ${typeOf(value)} value)` : `a ${typeOf(value)} value`;

/** `label` names the value in error messages, such as `global 'x'`. */
export function index(machine: Machine, base: Value, key: Value, label = ""): Value {
  let at = base;
  for (let i = 0; i < MAX_CHAIN; i++) {
    if (at instanceof LuaTable) {
      const value = at.get(key);
      const event = value === undefined ? at.metatable?.get("__index") : undefined;
      if (event === undefined) return value;
      if (typeof event === "function") return event([at, key])[0];
      at = event;
    } else if (typeof at === "string") return machine.strings?.get(key);
    else throw machine.error(`attempt to index ${describeValue(at, i === 0 ? label : "")}`);
  }
  throw machine.error("loop in gettable");
}

export function assign(machine: Machine, base: Value, key: Value, value: Value, label = ""): void {
  let at = base;
  for (let i = 0; i < MAX_CHAIN; i++) {
    if (!(at instanceof LuaTable)) throw machine.error(`attempt to index ${describeValue(at, i === 0 ? label : "")}`);
    const event = at.metatable && at.get(key) === undefined ? at.metatable.get("__newindex") : undefined;
    if (event === undefined) {
      put(machine, at, key, value);
      return;
    }
    if (typeof event === "function") {
      event([at, key, value]);
      return;
    }
    at = event;
  }
  throw machine.error("loop in settable");
}

function put(machine: Machine, table: LuaTable, key: Value, value: Value): void {
  try {
    table.set(key, value);
  } catch (error) {
    throw error instanceof LuaError && error.location === undefined ? machine.error(error.message) : error;
  }
}

export function call(machine: Machine, callee: Value, args: readonly Value[], label = ""): readonly Value[] {
  if (typeof callee === "function") return callee(args);
  const run = metamethod(callee, "__call");
  if (typeof run === "function") return run([callee, ...args]);
  throw machine.error(`attempt to call ${describeValue(callee, label)}`);
}

/** Like `call`, for a call in this line of the program. */
export function callAt(
  machine: Machine,
  line: number,
  callee: Value,
  args: readonly Value[],
  label: string,
): readonly Value[] {
  machine.line = line;
  const results = call(machine, callee, args, label);
  // Restore the line number, which the callee has changed.
  machine.line = line;
  return results;
}
