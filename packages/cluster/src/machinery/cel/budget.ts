/** Cost limits of CEL expressions, in the units and with the limits of Kubernetes (k8s.io/apiserver/pkg/apis/cel). */

export interface CostBudget {
  /** Negative once the budget is exceeded. No further expression runs then. */
  left: number;
}

/** The limit of one expression. This takes about a tenth of a second. */
export const MAX_CALL_COST = 1_000_000;

/** For all expressions of one custom resource, or of one binding of a policy. */
export const ruleBudget = (): CostBudget => ({ left: 10_000_000 });

/** For all `matchConditions` of a webhook or a policy. */
export const conditionBudget = (): CostBudget => ({ left: 2_500_000 });

class CostError extends Error {
  override readonly name = "CostError";
}

/**
 * A single shared error. The library catches errors of single items and continues, so throwing it again must be cheap.
 */
const limitError = new CostError("operation cancelled: actual cost limit exceeded");

/** What the running expression may still spend. */
let remainingCost = 0;

export function charge(cost: number): void {
  remainingCost -= cost;
  if (remainingCost < 0) throw limitError;
}

/**
 * Runs a metered program and subtracts its cost from the budget. Throws CostError at the limit, even if the program
 * caught that error.
 */
export function metered<T>(budget: CostBudget, run: () => T): T {
  const limit = Math.min(MAX_CALL_COST, budget.left);
  remainingCost = limit;
  try {
    const value = run();
    if (remainingCost < 0) throw limitError;
    return value;
  } catch (error) {
    throw remainingCost < 0 ? limitError : error;
  } finally {
    budget.left = remainingCost < 0 ? -1 : budget.left - (limit - remainingCost);
  }
}
