/**
 * CEL's loops with two variables, such as `labels.all(name, value, name != value)`, and its macros for optional values.
 * For a list, the first variable is the index. A macro gets its arguments as syntax trees. The library calls its
 * `typeCheck` first, which creates a scope for each variable; `evaluate` then reuses those scopes for every item.
 */
import { type Environment, Optional } from "@marcbachmann/cel-js";
import { charge } from "./budget.ts";
import { keysCost } from "./costs.ts";
import { isSame } from "./equal.ts";
import { ITERATION_COST } from "./meter.ts";

interface Scope {
  forkWithVariable(name: string, type: unknown): Scope;
  reuse(parent: Scope): Scope;
  setIterValue(value: unknown, evaluator: Evaluator): Scope;
}

interface Type {
  readonly kind: string;
  readonly keyType?: Type;
  readonly valueType?: Type;
}

interface Checker {
  check(node: unknown, scope: Scope): Type;
  getType(name: string): Type;
}

interface Evaluator {
  run(node: unknown, scope: Scope): unknown;
}

/** What the CEL library gives to a macro while it parses the call. */
interface MacroCall {
  readonly args: readonly { readonly op: string; readonly args: unknown }[];
  readonly receiver: unknown;
}

function variableNameOf(node: MacroCall["args"][number] | undefined): string {
  if (node?.op === "id" && typeof node.args === "string") return node.args;
  throw new SyntaxError("argument must be a simple name");
}

/** Evaluates a body for the current item. The bodies are the macro's arguments after the two variable names. */
type EvaluateBody = (bodyIndex: number) => unknown;
/** Calls `onItem` for each item of the list or map, until it returns true. */
type ForEachItem = (onItem: (evaluateBody: EvaluateBody, key: unknown) => boolean | undefined) => void;
type ComputeResult = (forEachItem: ForEachItem, bodyCount: number) => unknown;

const loopMacro = (resultType: string, computeResult: ComputeResult) => (call: MacroCall) => {
  const [keyVariable, valueVariable, ...bodies] = call.args;
  const [keyName, valueName] = [variableNameOf(keyVariable), variableNameOf(valueVariable)];
  let keyScope: Scope;
  let valueScope: Scope;
  return {
    receiver: call.receiver,
    bodies,
    typeCheck(checker: Checker, _: unknown, scope: Scope): Type {
      const { kind, keyType, valueType } = checker.check(call.receiver, scope);
      const dyn = checker.getType("dyn");
      keyScope = scope.forkWithVariable(keyName, kind === "list" ? checker.getType("int") : (keyType ?? dyn));
      valueScope = keyScope.forkWithVariable(valueName, valueType ?? dyn);
      for (const body of bodies) checker.check(body, valueScope);
      return checker.getType(resultType);
    },
    evaluate(evaluator: Evaluator, _: unknown, scope: Scope): unknown {
      const items = entriesOf(evaluator.run(call.receiver, scope));
      const forEachItem: ForEachItem = (onItem) => {
        for (const [key, value] of items) {
          charge(ITERATION_COST);
          const withKey = keyScope.reuse(scope).setIterValue(key, evaluator);
          const withKeyAndValue = valueScope.reuse(withKey).setIterValue(value, evaluator);
          if (onItem((bodyIndex) => evaluator.run(bodies[bodyIndex], withKeyAndValue), key) === true) return;
        }
      };
      return computeResult(forEachItem, bodies.length);
    },
  };
};

/** The [key, value] pairs of a list or map. A generator, since a loop may end at the first item. */
function* entriesOf(items: unknown): Generator<readonly [unknown, unknown]> {
  if (Array.isArray(items)) for (const [index, item] of items.entries()) yield [BigInt(index), item];
  else if (items instanceof Map) yield* items;
  else if (typeof items === "object" && items !== null) {
    charge(keysCost(items));
    for (const key of Object.keys(items)) yield [key, (items as Record<string, unknown>)[key]];
  } else throw new TypeError("only a list or a map can be gone through");
}

/** Whether `predicate` holds for some item. An error only counts if no other item decides. */
function someItem(forEachItem: ForEachItem, predicate: (evaluateBody: EvaluateBody) => boolean): boolean {
  let failure: { readonly error: unknown } | undefined;
  let isFound = false;
  forEachItem((evaluateBody) => {
    try {
      isFound = predicate(evaluateBody);
    } catch (error) {
      failure ??= { error };
    }
    return isFound;
  });
  if (!isFound && failure) throw failure.error;
  return isFound;
}

const existsOne = (forEachItem: ForEachItem): boolean => {
  let count = 0;
  forEachItem((evaluateBody) => {
    count += Number(evaluateBody(0) === true);
    return undefined;
  });
  return count === 1;
};

/** With two bodies, the first is a filter. The last body computes the value to collect. */
const forEachTransformed = <T>(
  forEachItem: ForEachItem,
  bodyCount: number,
  collect: (value: unknown, key: unknown) => T,
): void =>
  forEachItem((evaluateBody, key) => {
    if (bodyCount === 1 || evaluateBody(0) === true) collect(evaluateBody(bodyCount - 1), key);
    return undefined;
  });

function transformList(forEachItem: ForEachItem, bodyCount: number): unknown[] {
  const list: unknown[] = [];
  forEachTransformed(forEachItem, bodyCount, (value) => list.push(value));
  return list;
}

function transformMap(forEachItem: ForEachItem, bodyCount: number): object {
  const entries: [string, unknown][] = [];
  forEachTransformed(forEachItem, bodyCount, (value, key) => entries.push([String(key), value]));
  return Object.fromEntries(entries);
}

/** Each item becomes a map with one entry. */
function transformMapEntry(forEachItem: ForEachItem, bodyCount: number): object {
  const entries = new Map<string, unknown>();
  forEachTransformed(forEachItem, bodyCount, (value) => {
    for (const [key, entryValue] of entriesOf(value)) {
      charge(1);
      if (entries.has(String(key))) throw new TypeError(`insert failed: key '${key}' already exists`);
      entries.set(String(key), entryValue);
    }
  });
  return Object.fromEntries(entries);
}

const all = (forEachItem: ForEachItem) => !someItem(forEachItem, (evaluateBody) => evaluateBody(0) === false);
const exists = (forEachItem: ForEachItem) => someItem(forEachItem, (evaluateBody) => evaluateBody(0) === true);

const loops = [
  { name: "all", bodyCounts: [1], resultType: "bool", computeResult: all },
  { name: "exists", bodyCounts: [1], resultType: "bool", computeResult: exists },
  { name: "exists_one", bodyCounts: [1], resultType: "bool", computeResult: existsOne },
  { name: "existsOne", bodyCounts: [1], resultType: "bool", computeResult: existsOne },
  { name: "transformList", bodyCounts: [1, 2], resultType: "list<dyn>", computeResult: transformList },
  { name: "transformMap", bodyCounts: [1, 2], resultType: "map<dyn, dyn>", computeResult: transformMap },
  { name: "transformMapEntry", bodyCounts: [1, 2], resultType: "map<dyn, dyn>", computeResult: transformMapEntry },
];

/** `optMap` and `optFlatMap`: the body runs with the value, if there is one. */
const mapOptional = (wrap: (value: unknown) => unknown) => (call: MacroCall) => {
  const [variable, body] = call.args;
  const name = variableNameOf(variable);
  let valueScope: Scope;
  return {
    receiver: call.receiver,
    body,
    typeCheck(checker: Checker, _: unknown, scope: Scope): Type {
      valueScope = scope.forkWithVariable(
        name,
        checker.check(call.receiver, scope).valueType ?? checker.getType("dyn"),
      );
      checker.check(body, valueScope);
      return checker.getType("optional");
    },
    evaluate(evaluator: Evaluator, _: unknown, scope: Scope): unknown {
      const optional = evaluator.run(call.receiver, scope) as Optional;
      if (!optional.hasValue()) return optional;
      return wrap(evaluator.run(body, valueScope.reuse(scope).setIterValue(optional.value(), evaluator)));
    },
  };
};

function isZero(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return typeof value === "object" && value !== null ? Object.keys(value).length === 0 : !value;
}

export function addMacros(environment: Environment): Environment {
  for (const { name, bodyCounts, resultType, computeResult } of loops)
    for (const bodyCount of bodyCounts) {
      const parameters = Array.from({ length: bodyCount + 2 }, () => "ast").join(", ");
      environment.registerFunction(`list.${name}(${parameters}): ${resultType}`, loopMacro(resultType, computeResult));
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
