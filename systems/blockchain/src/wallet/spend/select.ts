/**
 * Selects the coins for a payment.
 *
 * Branch and bound first searches for a set that matches the amount so closely that no change is needed. This saves the
 * change output now and its input later. If there is none, it takes the smallest single coin that is sufficient with
 * change, or else the largest coins first.
 *
 * What counts is a coin's effective value, which is its value minus the fee for its own input. Coins without a positive
 * effective value are never selected.
 */

import { eachSteps, type Steps, sortSteps } from "../../time-slices.ts";

export interface Candidate<T> {
  readonly coin: T;
  readonly value: number;
  readonly weight: number;
}

export interface SelectionGoal {
  /** The payments plus the fee for everything except inputs and change, in satoshis. */
  readonly target: number;
  /** In satoshis per virtual byte. */
  readonly feeRate: number;
  /** The fee for creating a change output now. */
  readonly changeFee: number;
  /**
   * The fee for creating a change output now and spending it later. A set that exceeds the target by no more than this
   * is cheaper without change.
   */
  readonly costOfChange: number;
  /** The lowest amount for which change is worthwhile. */
  readonly minChange: number;
  /** The highest total weight of the inputs. */
  readonly maxWeight: number;
}

export interface Selection<T> {
  readonly coins: readonly Candidate<T>[];
  /** Whether the remainder is enough for a change output. */
  readonly hasChange: boolean;
}

/** As in Bitcoin Core, the search for a set without change stops after this many steps. */
const MAX_TRIES = 100_000;

interface EffectiveCoin<T> extends Candidate<T> {
  readonly effective: number;
}

/** Undefined if the coins are not sufficient, or if the needed ones weigh more than `maxWeight`. */
export function* selectCoins<T>(
  candidates: readonly Candidate<T>[],
  goal: SelectionGoal,
): Steps<Selection<T> | undefined> {
  const effectiveCoins: EffectiveCoin<T>[] = [];
  yield* eachSteps(candidates, ({ coin, value, weight }) => {
    const effective = value - (weight / 4) * goal.feeRate;
    if (effective > 0) effectiveCoins.push({ coin, value, weight, effective });
  });
  const worthwhile = yield* sortSteps(effectiveCoins, (a, b) => b.effective - a.effective);
  yield;
  const exact = branchAndBound(worthwhile, goal);
  if (exact) return { coins: exact, hasChange: false };
  return withChange(worthwhile, goal);
}

/**
 * A depth-first search over the sorted coins that first takes each coin, then leaves it out. It abandons a branch that
 * exceeds the acceptable range or can no longer reach it.
 */
function branchAndBound<T>(sorted: readonly EffectiveCoin<T>[], goal: SelectionGoal): EffectiveCoin<T>[] | undefined {
  const remainingValue = suffixSums(sorted);
  const chosen: number[] = [];
  let best: { readonly indexes: number[]; readonly excess: number } | undefined;
  let sum = 0;
  let weight = 0;
  let index = 0;
  const backtrack = (): boolean => {
    const last = chosen.pop();
    if (last === undefined) return false;
    sum -= sorted[last]!.effective;
    weight -= sorted[last]!.weight;
    index = last + 1;
    return true;
  };
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const excess = sum - goal.target;
    const isMatch = excess >= 0 && excess <= goal.costOfChange && weight <= goal.maxWeight;
    if (isMatch && (!best || excess < best.excess)) best = { indexes: [...chosen], excess };
    const isOver = excess >= 0 || weight > goal.maxWeight;
    if (isOver || index >= sorted.length || sum + remainingValue[index]! < goal.target) {
      if (!backtrack()) break;
      continue;
    }
    chosen.push(index);
    sum += sorted[index]!.effective;
    weight += sorted[index]!.weight;
    index++;
  }
  return best?.indexes.map((at) => sorted[at]!);
}

function suffixSums<T>(sorted: readonly EffectiveCoin<T>[]): number[] {
  const sums = new Array<number>(sorted.length + 1).fill(0);
  for (let at = sorted.length - 1; at >= 0; at--) sums[at] = sums[at + 1]! + sorted[at]!.effective;
  return sums;
}

function withChange<T>(sorted: readonly EffectiveCoin<T>[], goal: SelectionGoal): Selection<T> | undefined {
  const needed = goal.target + goal.changeFee + goal.minChange;
  const single = sorted.findLast(({ effective, weight }) => effective >= needed && weight <= goal.maxWeight);
  if (single) return { coins: [single], hasChange: true };
  return largestFirst(sorted, needed, goal.maxWeight, true) ?? largestFirst(sorted, goal.target, goal.maxWeight, false);
}

function largestFirst<T>(
  sorted: readonly EffectiveCoin<T>[],
  needed: number,
  maxWeight: number,
  hasChange: boolean,
): Selection<T> | undefined {
  const coins: EffectiveCoin<T>[] = [];
  let [sum, weight] = [0, 0];
  for (const candidate of sorted) {
    if (sum >= needed) break;
    coins.push(candidate);
    sum += candidate.effective;
    weight += candidate.weight;
  }
  return sum >= needed && weight <= maxWeight ? { coins, hasChange } : undefined;
}
