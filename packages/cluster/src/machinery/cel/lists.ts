/** CEL's functions for lists and sets. */
import { type Environment, Optional } from "@marcbachmann/cel-js";
import { isSame } from "./equal.ts";
import { type FunctionOverload, register } from "./functions.ts";

type Comparable = bigint | number | string;
type List = readonly unknown[];

const has = (list: List, item: unknown): boolean => list.some((each) => isSame(each, item));
const hasAll = (list: List, items: List): boolean => items.every((item) => has(list, item));

function sum(list: readonly unknown[]): unknown {
  const [first, ...rest] = list as readonly (number | bigint | Addable)[];
  if (first === undefined) return 0n;
  if (typeof first === "object")
    return rest.reduce<Addable>((total, each) => total.addDuration(each as Addable), first);
  return rest.reduce<number | bigint>((total, each) => (total as number) + (each as number), first);
}

/** A duration of the CEL library. */
interface Addable {
  addDuration(other: Addable): Addable;
}

/** The receiver of `sets.contains` and the like. */
class SetLibrary {}

const functions: readonly FunctionOverload[] = [
  ["list.isSorted(): bool", (list: Comparable[]) => list.every((item, i) => i === 0 || list[i - 1]! <= item)],
  ["list.sum(): dyn", sum],
  ["list.min(): dyn", (list: Comparable[]) => list.reduce((a, b) => (b < a ? b : a))],
  ["list.max(): dyn", (list: Comparable[]) => list.reduce((a, b) => (b > a ? b : a))],
  ["list.indexOf(dyn): int", (list: List, item: unknown) => BigInt(list.findIndex((each) => isSame(each, item)))],
  [
    "list.lastIndexOf(dyn): int",
    (list: List, item: unknown) => BigInt(list.findLastIndex((each) => isSame(each, item))),
  ],
  ["list.first(): optional<dyn>", (list: List) => Optional.of(list[0])],
  ["list.last(): optional<dyn>", (list: List) => Optional.of(list.at(-1))],
  ["SetLibrary.contains(list, list): bool", (_: SetLibrary, list: List, items: List) => hasAll(list, items)],
  ["SetLibrary.equivalent(list, list): bool", (_: SetLibrary, a: List, b: List) => hasAll(a, b) && hasAll(b, a)],
  ["SetLibrary.intersects(list, list): bool", (_: SetLibrary, a: List, b: List) => a.some((item) => has(b, item))],
];

export function addLists(environment: Environment): Environment {
  environment.registerType("SetLibrary", SetLibrary).registerConstant("sets", "SetLibrary", new SetLibrary());
  return register(environment, functions);
}
