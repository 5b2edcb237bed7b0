/** Limits the cost of validating one object, since the API server can do nothing else meanwhile. */
import type { CostBudget } from "../cel/budget.ts";
import { compilePattern, matchesPattern, stepsOfMatch } from "../patterns.ts";

export interface ValidationBudget {
  /** The budget for rules in CEL. */
  readonly rules: CostBudget;
  /** The steps left for checking schemas: patterns, comparisons and values. */
  steps: number;
}

/**
 * Enough to match a pattern of 100 instructions against 2 MB of text. This usually takes milliseconds, at worst about
 * two seconds.
 */
const MAX_STEPS = 200_000_000;

export const newBudget = (rules: CostBudget): ValidationBudget => ({ rules, steps: MAX_STEPS });

/** The cost of checking one value, whatever its schema says. */
const VALUE_STEPS = 50;

/** Charges for checking a value whose schema has an `enum` of that length. Returns false if the budget is used up. */
export function chargeForValue(budget: ValidationBudget, enumLength: number): boolean {
  budget.steps -= VALUE_STEPS + enumLength * 2;
  return budget.steps >= 0;
}

/** Undefined if the text matches the pattern. Otherwise the end of Kubernetes' message `FIELD should ...`. */
export function mismatchOf(pattern: string, text: string, budget: ValidationBudget): string | undefined {
  try {
    budget.steps -= stepsOfMatch(compilePattern(pattern), text);
    if (budget.steps < 0) return `be shorter: it takes too long to match it with '${pattern}'`;
    return matchesPattern(pattern, text) ? undefined : `match '${pattern}'`;
  } catch (error) {
    // Definitions with invalid patterns are refused, but an earlier version of this program may have stored one.
    return `match '${pattern}, but pattern is invalid: ${(error as Error).message}'`;
  }
}
