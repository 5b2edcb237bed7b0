/** How many operations and stack items it takes to satisfy a Miniscript expression, at most. */
import type { Fragment } from "./fragments.ts";
import { has, type Properties } from "./properties.ts";

/** `items` are those that it takes from the stack, and `peak` the most that are there at once. */
interface Stack {
  readonly items: number;
  readonly peak: number;
}

/** Undefined if there is no way to do it. */
export interface SatisfactionCosts<T> {
  readonly satisfy: T | undefined;
  readonly dissatisfy: T | undefined;
}

export interface Costs {
  /** Operations that run in any case. */
  readonly fixed: number;
  /** Further ones: the keys of OP_CHECKMULTISIG. */
  readonly keys: SatisfactionCosts<number>;
  readonly stack: SatisfactionCosts<Stack>;
}

interface CostInputs {
  readonly subs: readonly Costs[];
  readonly properties: readonly Properties[];
  readonly number: number;
  readonly keys: number;
}

interface Algebra<T> {
  readonly none: T;
  join(a: T, b: T): T;
  max(a: T, b: T): T;
}

export const counts: Algebra<number> = { none: 0, join: (a, b) => a + b, max: Math.max };
const stacks: Algebra<Stack> = {
  none: { items: 0, peak: 0 },
  join: (a, b) => ({ items: a.items + b.items, peak: Math.max(b.peak, b.items + a.peak) }),
  max: (a, b) => ({ items: Math.max(a.items, b.items), peak: Math.max(a.peak, b.peak) }),
};

const push: Stack = { items: -1, peak: 0 };
const keep: Stack = { items: 0, peak: 0 };
/** An operation that takes one more item than it leaves. */
const take: Stack = { items: 1, peak: 1 };
const takeBoth: Stack = { items: 2, peak: 2 };

function all<T>({ join, none }: Algebra<T>, ...parts: readonly (T | undefined)[]): T | undefined {
  let sum = none;
  for (const part of parts) {
    if (part === undefined) return undefined;
    sum = join(sum, part);
  }
  return sum;
}

function either<T>({ max }: Algebra<T>, a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return max(a, b);
}

/** What an expression with parts costs. `test` and `end` are the costs of its own operations. */
export function combinedCosts<T>(
  algebra: Algebra<T>,
  name: Fragment,
  [x, y, z]: readonly SatisfactionCosts<T>[],
  { test, end, kept, dropped }: { readonly test: T; readonly end: T; readonly kept: T; readonly dropped: T },
): SatisfactionCosts<T> | undefined {
  const sum = (...parts: readonly (T | undefined)[]) => all(algebra, ...parts);
  const or = (a: T | undefined, b: T | undefined) => either(algebra, a, b);
  switch (name) {
    case "and_v":
      return { satisfy: sum(x?.satisfy, y?.satisfy), dissatisfy: undefined };
    case "and_b":
      return { satisfy: sum(x?.satisfy, y?.satisfy, end), dissatisfy: sum(x?.dissatisfy, y?.dissatisfy, end) };
    case "or_b":
      return {
        satisfy: sum(or(sum(x?.satisfy, y?.dissatisfy), sum(x?.dissatisfy, y?.satisfy)), end),
        dissatisfy: sum(x?.dissatisfy, y?.dissatisfy, end),
      };
    case "or_c":
      return { satisfy: or(sum(x?.satisfy, test), sum(x?.dissatisfy, test, y?.satisfy)), dissatisfy: undefined };
    case "or_d":
      return {
        satisfy: or(sum(x?.satisfy, kept, test), sum(x?.dissatisfy, dropped, test, y?.satisfy)),
        dissatisfy: sum(x?.dissatisfy, dropped, test, y?.dissatisfy),
      };
    case "or_i":
      return {
        satisfy: sum(test, or(x?.satisfy, y?.satisfy)),
        dissatisfy: sum(test, or(x?.dissatisfy, y?.dissatisfy)),
      };
    case "andor":
      return {
        satisfy: or(sum(x?.satisfy, test, y?.satisfy), sum(x?.dissatisfy, test, z?.satisfy)),
        dissatisfy: sum(x?.dissatisfy, test, z?.dissatisfy),
      };
    default:
      return undefined;
  }
}

export function threshold<T>(
  algebra: Algebra<T>,
  subs: readonly SatisfactionCosts<T>[],
  needed: number,
  add: T,
  end: T,
): SatisfactionCosts<T> {
  // The costs of satisfying 0, 1, 2... of the parts so far.
  let costs: readonly (T | undefined)[] = [algebra.none];
  for (const [at, { satisfy, dissatisfy }] of subs.entries()) {
    const own = at === 0 ? algebra.none : add;
    costs = Array.from({ length: costs.length + 1 }, (_, count) =>
      all(
        algebra,
        either(
          algebra,
          count < costs.length ? all(algebra, costs[count], dissatisfy) : undefined,
          count > 0 ? all(algebra, costs[count - 1], satisfy) : undefined,
        ),
        own,
      ),
    );
  }
  return { satisfy: all(algebra, costs[needed], end), dissatisfy: all(algebra, costs[0], end) };
}

const FIXED: Readonly<Record<Fragment, number>> = {
  ...{ "0": 0, "1": 0, pk_k: 0, pk_h: 3, older: 1, after: 1, sha256: 4, hash256: 4, ripemd160: 4, hash160: 4 },
  ...{ and_v: 0, and_b: 1, or_b: 1, or_d: 3, or_c: 2, or_i: 3, andor: 3, multi: 1, multi_a: 1, thresh: 0 },
  ...{ s: 1, c: 1, n: 0, a: 2, d: 3, j: 4, v: 0 },
};

export function costsOf(name: Fragment, parts: CostInputs): Costs {
  const { subs, properties, number, keys } = parts;
  const needsVerify = name === "v" && has(properties[0] ?? 0, "x");
  const own = { multi_a: keys, thresh: subs.length, n: number, v: needsVerify ? 1 : 0 }[name as string] ?? 0;
  return {
    fixed: subs.reduce((sum, { fixed }) => sum + fixed, FIXED[name] + own),
    keys: keyCosts(name, parts),
    stack:
      combinedCosts(
        stacks,
        name,
        subs.map(({ stack }) => stack),
        { test: take, end: take, kept: push, dropped: keep },
      ) ?? stackCosts(name, subs, number, keys),
  };
}

function keyCosts(name: Fragment, { subs, number, keys }: CostInputs): SatisfactionCosts<number> {
  const inner = subs.map((sub) => sub.keys);
  const found = combinedCosts(counts, name, inner, { test: 0, end: 0, kept: 0, dropped: 0 });
  if (found) return found;
  if (name === "thresh") return threshold(counts, inner, number, 0, 0);
  if (name === "multi") return { satisfy: keys, dissatisfy: keys };
  if (name === "0") return { satisfy: undefined, dissatisfy: 0 };
  if (name === "d" || name === "j") return { satisfy: inner[0]?.satisfy, dissatisfy: 0 };
  if (name === "v") return { satisfy: inner[0]?.satisfy, dissatisfy: undefined };
  if (inner[0]) return inner[0];
  return { satisfy: 0, dissatisfy: name === "pk_k" || name === "pk_h" || name === "multi_a" ? 0 : undefined };
}

function stackCosts(name: Fragment, subs: readonly Costs[], number: number, keys: number): SatisfactionCosts<Stack> {
  const sum = (...parts: readonly (Stack | undefined)[]) => all(stacks, ...parts);
  const both = (stack: Stack | undefined): SatisfactionCosts<Stack> => ({ satisfy: stack, dissatisfy: stack });
  const { satisfy, dissatisfy } = subs[0]?.stack ?? both(undefined);
  switch (name) {
    case "0":
      return { satisfy: undefined, dissatisfy: push };
    case "1":
    case "older":
    case "after":
      return { satisfy: push, dissatisfy: undefined };
    case "pk_k":
      return both(push);
    case "pk_h":
      return both(sum(push, push, takeBoth));
    case "multi":
      return both({ items: number, peak: number + keys + 2 });
    case "multi_a":
      return both({ items: keys - 1, peak: keys });
    case "c":
      return { satisfy: sum(satisfy, take), dissatisfy: sum(dissatisfy, take) };
    case "v":
      return { satisfy: sum(satisfy, take), dissatisfy: undefined };
    case "d":
    case "j":
      return { satisfy: sum(push, take, satisfy), dissatisfy: sum(push, take) };
    case "thresh":
      return threshold(
        stacks,
        subs.map(({ stack }) => stack),
        number,
        take,
        sum(push, take) as Stack,
      );
    case "a":
    case "s":
    case "n":
      return { satisfy, dissatisfy };
    default:
      return { satisfy: sum(push, push, takeBoth, push, take), dissatisfy: undefined };
  }
}
