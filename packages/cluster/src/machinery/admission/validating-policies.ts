/** ValidatingAdmissionPolicies: rules written in CEL. They take effect through bindings. */

import { lookup } from "@coracle/base";
import { items } from "../defaulting.ts";
import { ForeignStatusError } from "../errors.ts";
import { keyOfResource } from "../resources/resource-info.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import { attempt } from "../validation/expressions.ts";
import type { AdmissionAttributes } from "./attributes.ts";
import { BoundPolicies, type FindKind, type MatchedPolicy, namesOf } from "./bound-policies.ts";

export class ValidatingPolicies {
  readonly #policies: BoundPolicies;

  constructor(storage: Storage, findKind: FindKind) {
    this.#policies = new BoundPolicies(storage, findKind, "validatingadmissionpolicies");
  }

  get isEmpty(): boolean {
    return this.#policies.isEmpty;
  }

  matches(attributes: AdmissionAttributes): boolean {
    return this.#policies.matches(attributes);
  }

  /** Rejects with the first refusal of a binding whose action is to deny. Other bindings only warn. */
  async validate(attributes: AdmissionAttributes, warn: (text: string) => void): Promise<void> {
    for await (const matched of this.#policies.matching(() => attributes)) enforcePolicy(matched, attributes, warn);
  }
}

function enforcePolicy(
  { policy, binding, evaluate }: MatchedPolicy,
  attributes: AdmissionAttributes,
  warn: (text: string) => void,
): void {
  const { spec } = policy;
  const actions: readonly string[] = binding.spec?.validationActions ?? ["Deny"];
  for (const validation of items(spec.validations)) {
    const problem = problemOf(validation, evaluate, spec.failurePolicy === "Ignore");
    if (problem === undefined) continue;
    const names = namesOf({ policy, binding });
    if (actions.includes("Warn")) warn(`Validation failed for ValidatingAdmissionPolicy ${names}: ${problem}`);
    if (actions.includes("Deny"))
      throw denied(attributes, `ValidatingAdmissionPolicy ${names} denied request: ${problem}`, validation.reason);
  }
}

function problemOf(
  rule: ApiObject,
  evaluate: (expression: string) => unknown,
  ignoresErrors: boolean,
): string | undefined {
  const { expression, message, messageExpression } = rule;
  try {
    if (evaluate(expression) === true) return undefined;
  } catch (error) {
    return ignoresErrors
      ? undefined
      : `expression '${expression}' resulted in error: ${(error as Error).message.split("\n")[0]}`;
  }
  const evaluated = messageExpression ? attempt(() => evaluate(messageExpression)) : undefined;
  return (typeof evaluated === "string" && evaluated) || message || `failed expression: ${String(expression).trim()}`;
}

const codes: Readonly<Record<string, number>> = {
  Forbidden: 403,
  Invalid: 422,
  RequestEntityTooLarge: 413,
  Unauthorized: 401,
};

function denied({ resource, name }: AdmissionAttributes, why: string, reason = "Invalid"): ForeignStatusError {
  return new ForeignStatusError({
    code: lookup(codes, reason) ?? 422,
    reason,
    message: `${keyOfResource(resource)} ${JSON.stringify(name)} is forbidden: ${why}`,
    details: {
      name,
      ...(resource.group && { group: resource.group }),
      kind: resource.plural,
      causes: [{ message: why }],
    },
  });
}
