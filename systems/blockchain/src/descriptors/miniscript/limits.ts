/**
 * The most operations and stack items that it takes to satisfy a Miniscript expression (BIP 379).
 *
 * The formulas are the same for every kind of cost, so they are written once, over a `CostAlgebra`: `join` is the cost
 * of one step after another, `max` that of the worse of two alternatives, and undefined means impossible.
 */
import type { Fragment } from "./fragments.ts";
import { has, type Properties } from "./properties.ts";

/** `items`: stack items consumed, negative if more are pushed. `peak`: the most that are on the stack at once. */
interface StackUse {
  readonly items: number;
  readonly peak: number;
}

/** Undefined if there is no way to do it. */
export interface SatisfactionCosts<T> {
  readonly satisfy: T | undefined;
  readonly dissatisfy: T | undefined;
}

export interface Costs {
  /** Operations that count whichever branch runs. */
  readonly fixed: number;
  /** The keys of each executed OP_CHECKMULTISIG, which count as operations too. */
  readonly keys: SatisfactionCosts<number>;
  readonly stack: SatisfactionCosts<StackUse>;
}

interface CostInputs {
  readonly subs: readonly Costs[];
  readonly properties: readonly Properties[];
  readonly number: number;
  readonly keys: number;
}

interface CostAlgebra<T> {
  readonly none: T;
  join(a: T, b: T): T;
  max(a: T, b: T): T;
}

export const countAlgebra: CostAlgebra<number> = { none: 0, join: (a, b) => a + b, max: Math.max };
const stackAlgebra: CostAlgebra<StackUse> = {
  none: { items: 0, peak: 0 },
  join: (a, b) => ({ items: a.items + b.items, peak: Math.max(b.peak, b.items + a.peak) }),
  max: (a, b) => ({ items: Math.max(a.items, b.items), peak: Math.max(a.peak, b.peak) }),
};

const pushOne: StackUse = { items: -1, peak: 0 };
const noChange: StackUse = { items: 0, peak: 0 };
/** An operation that pops one more item than it pushes. */
const popOne: StackUse = { items: 1, peak: 1 };
const popTwo: StackUse = { items: 2, peak: 2 };

function sequence<T>({ join, none }: CostAlgebra<T>, ...parts: readonly (T | undefined)[]): T | undefined {
  let sum = none;
  for (const part of parts) {
    if (part === undefined) return undefined;
    sum = join(sum, part);
  }
  return sum;
}

function worseOf<T>({ max }: CostAlgebra<T>, a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return max(a, b);
}

/**
 * What an and/or fragment costs. Its own opcodes cost `opIf` (OP_IF, OP_NOTIF), `opBool` (OP_BOOLAND, OP_BOOLOR), and
 * `ifDupTrue` or `ifDupFalse` (OP_IFDUP).
 */
export function combinedCosts<T>(
  algebra: CostAlgebra<T>,
  fragment: Fragment,
  [x, y, z]: readonly SatisfactionCosts<T>[],
  {
    opIf,
    opBool,
    ifDupTrue,
    ifDupFalse,
  }: { readonly opIf: T; readonly opBool: T; readonly ifDupTrue: T; readonly ifDupFalse: T },
): SatisfactionCosts<T> | undefined {
  const sum = (...parts: readonly (T | undefined)[]) => sequence(algebra, ...parts);
  const or = (a: T | undefined, b: T | undefined) => worseOf(algebra, a, b);
  switch (fragment) {
    case "and_v":
      return { satisfy: sum(x?.satisfy, y?.satisfy), dissatisfy: undefined };
    case "and_b":
      return { satisfy: sum(x?.satisfy, y?.satisfy, opBool), dissatisfy: sum(x?.dissatisfy, y?.dissatisfy, opBool) };
    case "or_b":
      return {
        satisfy: sum(or(sum(x?.satisfy, y?.dissatisfy), sum(x?.dissatisfy, y?.satisfy)), opBool),
        dissatisfy: sum(x?.dissatisfy, y?.dissatisfy, opBool),
      };
    case "or_c":
      return { satisfy: or(sum(x?.satisfy, opIf), sum(x?.dissatisfy, opIf, y?.satisfy)), dissatisfy: undefined };
    case "or_d":
      return {
        satisfy: or(sum(x?.satisfy, ifDupTrue, opIf), sum(x?.dissatisfy, ifDupFalse, opIf, y?.satisfy)),
        dissatisfy: sum(x?.dissatisfy, ifDupFalse, opIf, y?.dissatisfy),
      };
    case "or_i":
      return {
        satisfy: sum(opIf, or(x?.satisfy, y?.satisfy)),
        dissatisfy: sum(opIf, or(x?.dissatisfy, y?.dissatisfy)),
      };
    case "andor":
      return {
        satisfy: or(sum(x?.satisfy, opIf, y?.satisfy), sum(x?.dissatisfy, opIf, z?.satisfy)),
        dissatisfy: sum(x?.dissatisfy, opIf, z?.dissatisfy),
      };
    default:
      return undefined;
  }
}

/** What `thresh` costs when exactly `needed` of its subexpressions are satisfied. */
export function thresholdCosts<T>(
  algebra: CostAlgebra<T>,
  subs: readonly SatisfactionCosts<T>[],
  needed: number,
  opAdd: T,
  finalComparison: T,
): SatisfactionCosts<T> {
  // The costs of satisfying 0, 1, 2... of the parts so far.
  let costs: readonly (T | undefined)[] = [algebra.none];
  for (const [at, { satisfy, dissatisfy }] of subs.entries()) {
    const addCost = at === 0 ? algebra.none : opAdd;
    costs = Array.from({ length: costs.length + 1 }, (_, count) =>
      sequence(
        algebra,
        worseOf(
          algebra,
          count < costs.length ? sequence(algebra, costs[count], dissatisfy) : undefined,
          count > 0 ? sequence(algebra, costs[count - 1], satisfy) : undefined,
        ),
        addCost,
      ),
    );
  }
  return {
    satisfy: sequence(algebra, costs[needed], finalComparison),
    dissatisfy: sequence(algebra, costs[0], finalComparison),
  };
}

const FIXED_OPS: Readonly<Record<Fragment, number>> = {
  ...{ "0": 0, "1": 0, pk_k: 0, pk_h: 3, older: 1, after: 1, sha256: 4, hash256: 4, ripemd160: 4, hash160: 4 },
  ...{ and_v: 0, and_b: 1, or_b: 1, or_d: 3, or_c: 2, or_i: 3, andor: 3, multi: 1, multi_a: 1, thresh: 0 },
  ...{ s: 1, c: 1, n: 0, a: 2, d: 3, j: 4, v: 0 },
};

export function costsOf(fragment: Fragment, parts: CostInputs): Costs {
  const { subs, properties, number, keys } = parts;
  const needsVerify = fragment === "v" && has(properties[0] ?? 0, "x");
  const extraOps = { multi_a: keys, thresh: subs.length, n: number, v: needsVerify ? 1 : 0 }[fragment as string] ?? 0;
  return {
    fixed: subs.reduce((sum, { fixed }) => sum + fixed, FIXED_OPS[fragment] + extraOps),
    keys: keyCosts(fragment, parts),
    stack:
      combinedCosts(
        stackAlgebra,
        fragment,
        subs.map(({ stack }) => stack),
        { opIf: popOne, opBool: popOne, ifDupTrue: pushOne, ifDupFalse: noChange },
      ) ?? stackCosts(fragment, subs, number, keys),
  };
}

function keyCosts(fragment: Fragment, { subs, number, keys }: CostInputs): SatisfactionCosts<number> {
  const inner = subs.map((sub) => sub.keys);
  const combined = combinedCosts(countAlgebra, fragment, inner, { opIf: 0, opBool: 0, ifDupTrue: 0, ifDupFalse: 0 });
  if (combined) return combined;
  if (fragment === "thresh") return thresholdCosts(countAlgebra, inner, number, 0, 0);
  if (fragment === "multi") return { satisfy: keys, dissatisfy: keys };
  if (fragment === "0") return { satisfy: undefined, dissatisfy: 0 };
  if (fragment === "d" || fragment === "j") return { satisfy: inner[0]?.satisfy, dissatisfy: 0 };
  if (fragment === "v") return { satisfy: inner[0]?.satisfy, dissatisfy: undefined };
  if (inner[0]) return inner[0];
  return {
    satisfy: 0,
    dissatisfy: fragment === "pk_k" || fragment === "pk_h" || fragment === "multi_a" ? 0 : undefined,
  };
}

function stackCosts(
  fragment: Fragment,
  subs: readonly Costs[],
  number: number,
  keys: number,
): SatisfactionCosts<StackUse> {
  const sum = (...parts: readonly (StackUse | undefined)[]) => sequence(stackAlgebra, ...parts);
  const both = (stack: StackUse | undefined): SatisfactionCosts<StackUse> => ({ satisfy: stack, dissatisfy: stack });
  const { satisfy, dissatisfy } = subs[0]?.stack ?? both(undefined);
  switch (fragment) {
    case "0":
      return { satisfy: undefined, dissatisfy: pushOne };
    case "1":
    case "older":
    case "after":
      return { satisfy: pushOne, dissatisfy: undefined };
    case "pk_k":
      return both(pushOne);
    case "pk_h":
      return both(sum(pushOne, pushOne, popTwo));
    case "multi":
      return both({ items: number, peak: number + keys + 2 });
    case "multi_a":
      return both({ items: keys - 1, peak: keys });
    case "c":
      return { satisfy: sum(satisfy, popOne), dissatisfy: sum(dissatisfy, popOne) };
    case "v":
      return { satisfy: sum(satisfy, popOne), dissatisfy: undefined };
    case "d":
    case "j":
      return { satisfy: sum(pushOne, popOne, satisfy), dissatisfy: sum(pushOne, popOne) };
    case "thresh":
      return thresholdCosts(
        stackAlgebra,
        subs.map(({ stack }) => stack),
        number,
        popOne,
        sum(pushOne, popOne) as StackUse,
      );
    case "a":
    case "s":
    case "n":
      return { satisfy, dissatisfy };
    default:
      // The hash locks.
      return { satisfy: sum(pushOne, pushOne, popTwo, pushOne, popOne), dissatisfy: undefined };
  }
}
