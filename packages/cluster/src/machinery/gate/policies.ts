/** ValidatingAdmissionPolicies: rules written in CEL. They take effect through bindings. */

import { ForeignStatusError } from "../errors.ts";
import { items } from "../fill.ts";
import { keyOfResource } from "../resources/row.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import { attempt } from "../validation/expressions.ts";
import type { Attributes } from "./attributes.ts";
import { type FindKind, type MatchedPolicy, PoliciesInForce } from "./in-force.ts";

export class Policies {
  readonly #policies: PoliciesInForce;

  constructor(storage: Storage, findKind: FindKind) {
    this.#policies = new PoliciesInForce(storage, findKind, "validatingadmissionpolicies");
  }

  get isEmpty(): boolean {
    return this.#policies.isEmpty;
  }

  concern(about: Attributes): boolean {
    return this.#policies.concern(about);
  }

  /** Rejects with the first refusal of a binding whose action is to deny. Other bindings only warn. */
  async validate(about: Attributes, warn: (text: string) => void): Promise<void> {
    for await (const matched of this.#policies.matching(() => about)) judge(matched, about, warn);
  }
}

function judge({ policy, binding, value }: MatchedPolicy, about: Attributes, warn: (text: string) => void): void {
  const { spec } = policy;
  const actions: readonly string[] = binding.spec?.validationActions ?? ["Deny"];
  for (const validation of items(spec.validations)) {
    const problem = problemOf(validation, value, spec.failurePolicy === "Ignore");
    if (problem === undefined) continue;
    const names = `'${policy.metadata?.name}' with binding '${binding.metadata?.name}'`;
    if (actions.includes("Warn")) warn(`Validation failed for ValidatingAdmissionPolicy ${names}: ${problem}`);
    if (actions.includes("Deny"))
      throw denied(about, `ValidatingAdmissionPolicy ${names} denied request: ${problem}`, validation.reason);
  }
}

function problemOf(rule: ApiObject, value: (expression: string) => unknown, isLenient: boolean): string | undefined {
  const { expression, message, messageExpression } = rule;
  try {
    if (value(expression) === true) return undefined;
  } catch (error) {
    return isLenient
      ? undefined
      : `expression '${expression}' resulted in error: ${(error as Error).message.split("\n")[0]}`;
  }
  const evaluated = messageExpression ? attempt(() => value(messageExpression)) : undefined;
  return (typeof evaluated === "string" && evaluated) || message || `failed expression: ${String(expression).trim()}`;
}

const codes: Readonly<Record<string, number>> = {
  Forbidden: 403,
  Invalid: 422,
  RequestEntityTooLarge: 413,
  Unauthorized: 401,
};

function denied({ row, name }: Attributes, why: string, reason = "Invalid"): ForeignStatusError {
  return new ForeignStatusError({
    code: codes[reason] ?? 422,
    reason,
    message: `${keyOfResource(row)} ${JSON.stringify(name)} is forbidden: ${why}`,
    details: { name, ...(row.group && { group: row.group }), kind: row.plural, causes: [{ message: why }] },
  });
}
