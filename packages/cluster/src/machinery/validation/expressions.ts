/** `x-kubernetes-validations`: the CEL rules in the schema of a custom resource. */
import type { CostBudget } from "../cel/budget.ts";
import { celIfLoaded, RULES_FIELD } from "../cel/load.ts";
import { items } from "../defaulting.ts";
import type { JsonObject } from "../json.ts";
import type { ApiObject } from "../types.ts";
import { duplicate, type FieldError, forbidden, invalid, required } from "./field-error.ts";

interface FieldContext {
  readonly path: string;
  readonly old: unknown;
  readonly budget: { readonly rules: CostBudget };
}

/** Checks a value against the rules at one place of a schema, and returns an error for each broken rule. */
export function celRuleErrors({ path, old, budget }: FieldContext, value: unknown, schema: JsonObject): FieldError[] {
  const rules = items(schema[RULES_FIELD]).filter(
    // Rules that compare with the old value don't apply to new values.
    ({ rule, optionalOldSelf }) => old !== undefined || optionalOldSelf === true || !/\boldSelf\b/.test(rule),
  );
  if (rules.length === 0 || budget.rules.left < 0) return [];
  const cel = celIfLoaded();
  if (cel === undefined) return [refusal(path, {}, "its rules can't be evaluated yet; try again", schema)];
  const self = cel.toCel(value, schema);
  const oldValue = cel.toCel(old, schema);
  return rules.flatMap((rule) => {
    const oldSelf = rule.optionalOldSelf === true ? cel.optionalOf(oldValue) : (oldValue ?? null);
    const run = (expression: string) => cel.run(expression, { self, oldSelf }, budget.rules);
    const problem = budget.rules.left < 0 ? undefined : problemOf(rule, run);
    return problem === undefined ? [] : [refusal(`${path}${rule.fieldPath ?? ""}` || "", rule, problem, schema)];
  });
}

function problemOf({ rule, message, messageExpression }: ApiObject, run: (expression: string) => unknown) {
  try {
    if (run(rule) === true) return undefined;
  } catch (error) {
    if ((error as Error).name === "CostError")
      return `'${firstLine(error)}': no further validation rules will be run due to call cost exceeds limit for rule: ${message ?? rule}`;
    return `rule ${JSON.stringify(rule)} can't be evaluated: ${firstLine(error)}`;
  }
  const evaluated = messageExpression ? attempt(() => run(messageExpression)) : undefined;
  return (typeof evaluated === "string" && evaluated) || message || `failed rule: ${String(rule).trim()}`;
}

const firstLine = (error: unknown) => (error as Error).message.split("\n")[0] ?? "";

export function attempt(work: () => unknown): unknown {
  try {
    return work();
  } catch {
    return undefined;
  }
}

/** Like Kubernetes, names the value's type instead of the value, which may be large. */
function refusal(path: string, { reason }: ApiObject, problem: string, { type = "" }: JsonObject): FieldError {
  const field = path.replace(/^\./, "") || "<nil>";
  if (reason === "FieldValueForbidden") return forbidden(field, problem);
  if (reason === "FieldValueRequired") return required(field, problem);
  return reason === "FieldValueDuplicate" ? duplicate(field, type) : invalid(field, type, problem);
}

/** Errors for the rules at one place of a schema that are not valid expressions. */
export const celRuleSyntaxErrors = (path: string, schema: JsonObject): FieldError[] =>
  items(schema[RULES_FIELD]).flatMap(({ rule }, index) =>
    celSyntaxErrors(`${path}.${RULES_FIELD}[${index}].rule`, String(rule ?? "")),
  );

/**
 * Finds no errors while the expression language is not loaded. So it must be loaded before an object with expressions
 * is stored.
 */
export function celSyntaxErrors(field: string, expression: string): FieldError[] {
  try {
    celIfLoaded()?.compile(expression);
    return [];
  } catch (error) {
    return [invalid(field, expression, `compilation failed: ERROR: ${firstLine(error)}`)];
  }
}
