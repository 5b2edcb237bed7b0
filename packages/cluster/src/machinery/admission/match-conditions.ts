/** `matchConditions`: a webhook or a policy is consulted only if all these expressions are true. */
import { conditionBudget } from "../cel/budget.ts";
import { loadCel } from "../cel/load.ts";
import { items } from "../defaulting.ts";
import { StatusError } from "../errors.ts";
import type { ApiObject } from "../types.ts";
import { type AdmissionAttributes, requestOf } from "./attributes.ts";

/** The variables that expressions about a write can use. */
export const variablesOf = (
  attributes: AdmissionAttributes,
  params?: ApiObject,
): Readonly<Record<string, unknown>> => ({
  object: attributes.object ?? null,
  oldObject: attributes.old ?? null,
  request: requestOf(attributes, ""),
  namespaceObject: attributes.namespaceObject ?? null,
  params: params ?? null,
});

/** If none is false but one can't be evaluated, the write is refused, unless the failure policy is `Ignore`. */
export async function matchConditionsHold(
  owner: ApiObject,
  attributes: AdmissionAttributes,
  params?: ApiObject,
): Promise<boolean> {
  const conditions = items(owner.matchConditions);
  if (conditions.length === 0) return true;
  const { run, toCel } = await loadCel();
  const variables = toCel(variablesOf(attributes, params)) as Record<string, unknown>;
  const budget = conditionBudget();
  let failure: Error | undefined;
  for (const { expression } of conditions)
    try {
      if (run(expression, variables, budget) !== true) return false;
    } catch (error) {
      failure ??= error as Error;
    }
  if (failure === undefined) return true;
  if (owner.failurePolicy === "Ignore") return false;
  throw new StatusError(
    "Forbidden",
    `matchConditions of ${JSON.stringify(owner.name ?? "")} failed: ${failure.message}`,
  );
}
