/**
 * CEL's loops with two variables, such as `labels.all(name, value, name != value)`, and its macros for optional values.
 * For a list, the first variable is the index.
 */
import { type Environment, Optional } from "@marcbachmann/cel-js";
import { charge } from "./budget.ts";
import { keysCost } from "./costs.ts";
import { isSame } from "./equal.ts";
import { ITERATION_COST } from "./meter.ts";

interface Context {
  forkWithVariable(name: string, type: unknown): Context;
  reuse(parent: Context): Context;
  setIterValue(value: unknown, evaluator: Evaluator): Context;
}

interface Type {
  readonly kind: string;
  readonly keyType?: Type;
  readonly valueType?: Type;
}

interface Checker {
  check(node: unknown, context: Context): Type;
  getType(name: string): Type;
}

interface Evaluator {
  run(node: unknown, context: Context): unknown;
}

/** What the CEL library gives to a macro while it parses the call. */
interface Call {
  readonly args: readonly { readonly op: string; readonly args: unknown }[];
  readonly receiver: unknown;
}

function nameOf(node: Call["args"][number] | undefined): string {
  if (node?.op === "id" && typeof node.args === "string") return node.args;
  throw new SyntaxError("argument must be a simple name");
}

/** Evaluates an argument of the macro for one item. */
type EvaluateArgument = (argument: number) => unknown;
/** Runs the loop's body for each item, until `visit` returns true. */
type ForEachItem = (visit: (call: EvaluateArgument, key: unknown) => boolean | undefined) => void;

/** `bodies` are the arguments after the two names. */
const loop = (returned: string, run: (each: ForEachItem, bodies: number) => unknown) => (call: Call) => {
  const [first, second, ...bodies] = call.args;
  const names = [nameOf(first), nameOf(second)] as const;
  let keys: Context;
  let values: Context;
  return {
    receiver: call.receiver,
    bodies,
    typeCheck(checker: Checker, _: unknown, context: Context): Type {
      const { kind, keyType, valueType } = checker.check(call.receiver, context);
      const dyn = checker.getType("dyn");
      keys = context.forkWithVariable(names[0], kind === "list" ? checker.getType("int") : (keyType ?? dyn));
      values = keys.forkWithVariable(names[1], valueType ?? dyn);
      for (const body of bodies) checker.check(body, values);
      return checker.getType(returned);
    },
    evaluate(evaluator: Evaluator, _: unknown, context: Context): unknown {
      const items = entriesOf(evaluator.run(call.receiver, context));
      const visitAll: ForEachItem = (visit) => {
        for (const [key, value] of items) {
          charge(ITERATION_COST);
          const outer = keys.reuse(context).setIterValue(key, evaluator);
          const inner = values.reuse(outer).setIterValue(value, evaluator);
          if (visit((argument) => evaluator.run(bodies[argument], inner), key) === true) return;
        }
      };
      return run(visitAll, bodies.length);
    },
  };
};

/** One by one, since a loop may end at the first item. */
function* entriesOf(items: unknown): Generator<readonly [unknown, unknown]> {
  if (Array.isArray(items)) for (const [index, item] of items.entries()) yield [BigInt(index), item];
  else if (items instanceof Map) yield* items;
  else if (typeof items === "object" && items !== null) {
    charge(keysCost(items));
    for (const key of Object.keys(items)) yield [key, (items as Record<string, unknown>)[key]];
  } else throw new TypeError("only a list or a map can be gone through");
}

/** Whether `isWanted` holds for some item. An error only counts if no other item decides. */
function some(each: ForEachItem, isWanted: (call: EvaluateArgument) => boolean): boolean {
  let failure: { readonly error: unknown } | undefined;
  let isFound = false;
  each((call) => {
    try {
      isFound = isWanted(call);
    } catch (error) {
      failure ??= { error };
    }
    return isFound;
  });
  if (!isFound && failure) throw failure.error;
  return isFound;
}

const isOne = (each: ForEachItem): boolean => {
  let count = 0;
  each((call) => {
    count += Number(call(0) === true);
    return undefined;
  });
  return count === 1;
};

/** With two bodies, the first one decides whether the item is taken. */
const transform = <T>(each: ForEachItem, bodies: number, take: (value: unknown, key: unknown) => T): void =>
  each((call, key) => {
    if (bodies === 1 || call(0) === true) take(call(bodies - 1), key);
    return undefined;
  });

function toList(each: ForEachItem, bodies: number): unknown[] {
  const list: unknown[] = [];
  transform(each, bodies, (value) => list.push(value));
  return list;
}

function toMap(each: ForEachItem, bodies: number): object {
  const entries: [string, unknown][] = [];
  transform(each, bodies, (value, key) => entries.push([String(key), value]));
  return Object.fromEntries(entries);
}

/** Each item becomes a map with one entry. */
function mergeMaps(each: ForEachItem, bodies: number): object {
  const entries = new Map<string, unknown>();
  transform(each, bodies, (value) => {
    for (const [key, inner] of entriesOf(value)) {
      charge(1);
      if (entries.has(String(key))) throw new TypeError(`insert failed: key '${key}' already exists`);
      entries.set(String(key), inner);
    }
  });
  return Object.fromEntries(entries);
}

const loops = [
  ["all", 1, "bool", (each: ForEachItem) => !some(each, (call) => call(0) === false)],
  ["exists", 1, "bool", (each: ForEachItem) => some(each, (call) => call(0) === true)],
  ["exists_one", 1, "bool", isOne],
  ["existsOne", 1, "bool", isOne],
  ["transformList", 1, "list<dyn>", toList],
  ["transformList", 2, "list<dyn>", toList],
  ["transformMap", 1, "map<dyn, dyn>", toMap],
  ["transformMap", 2, "map<dyn, dyn>", toMap],
  ["transformMapEntry", 1, "map<dyn, dyn>", mergeMaps],
  ["transformMapEntry", 2, "map<dyn, dyn>", mergeMaps],
] as const;

/** `optMap` and `optFlatMap`: the body runs with the value, if there is one. */
const mapOptional = (wrap: (value: unknown) => unknown) => (call: Call) => {
  const [first, body] = call.args;
  const name = nameOf(first);
  let inner: Context;
  return {
    receiver: call.receiver,
    body,
    typeCheck(checker: Checker, _: unknown, context: Context): Type {
      inner = context.forkWithVariable(name, checker.check(call.receiver, context).valueType ?? checker.getType("dyn"));
      checker.check(body, inner);
      return checker.getType("optional");
    },
    evaluate(evaluator: Evaluator, _: unknown, context: Context): unknown {
      const optional = evaluator.run(call.receiver, context) as Optional;
      if (!optional.hasValue()) return optional;
      return wrap(evaluator.run(body, inner.reuse(context).setIterValue(optional.value(), evaluator)));
    },
  };
};

function isZero(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return typeof value === "object" && value !== null ? Object.keys(value).length === 0 : !value;
}

export function addMacros(environment: Environment): Environment {
  for (const [name, bodies, returned, run] of loops) {
    const parameters = Array.from({ length: bodies + 2 }, () => "ast").join(", ");
    environment.registerFunction(`list.${name}(${parameters}): ${returned}`, loop(returned, run));
  }
  return environment
    .registerOperator("optional<dyn> == optional<dyn>", (a: Optional, b: Optional) =>
      a.hasValue() && b.hasValue() ? isSame(a.value(), b.value()) : a.hasValue() === b.hasValue(),
    )
    .registerFunction("optional.optMap(ast, ast): optional<dyn>", mapOptional(Optional.of))
    .registerFunction(
      "optional.optFlatMap(ast, ast): optional<dyn>",
      mapOptional((value) => value),
    )
    .registerFunction("OptionalNamespace.ofNonZeroValue(dyn): optional<dyn>", (_: unknown, value: unknown) =>
      isZero(value) ? Optional.none() : Optional.of(value),
    )
    .registerFunction("OptionalNamespace.unwrap(list): list<dyn>", (_: unknown, list: readonly Optional[]) =>
      list.filter((each) => each.hasValue()).map((each) => each.value()),
    );
}
