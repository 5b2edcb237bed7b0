/** Finds the bound admission policies that match a write, with their parameters, and evaluates their expressions. */

import { ruleBudget } from "../cel/budget.ts";
import { loadCel } from "../cel/load.ts";
import { items } from "../defaulting.ts";
import { StatusError } from "../errors.ts";
import { matchesSelector, selectorOf } from "../selectors.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import { attempt } from "../validation/expressions.ts";
import { type AdmissionAttributes, matchesScope } from "./attributes.ts";
import { matchConditionsHold, variablesOf } from "./match-conditions.ts";

/** Maps the `apiVersion` and `kind` of a policy's parameters to the key of their resource. */
export type FindKind = (apiVersion: string, kind: string) => string | undefined;

interface BoundPolicy {
  readonly policy: ApiObject;
  readonly binding: ApiObject;
}

export interface MatchedPolicy extends BoundPolicy {
  /** Evaluates one of the policy's expressions; its variables are available. */
  evaluate(expression: string): unknown;
  /** Returns an `evaluate` whose expressions see this object, such as the result of an earlier mutation. */
  evaluatorFor(object: ApiObject): MatchedPolicy["evaluate"];
}

const GROUP = "admissionregistration.k8s.io";

export class BoundPolicies {
  readonly #storage: Storage;
  readonly #findKind: FindKind;
  #bound: readonly BoundPolicy[] = [];

  /** `kind` is the plural of the policies, such as `validatingadmissionpolicies`. */
  constructor(storage: Storage, findKind: FindKind, kind: string) {
    this.#storage = storage;
    this.#findKind = findKind;
    const policies = `${kind}.${GROUP}`;
    const bindings = `${kind.replace(/ies$/, "y")}bindings.${GROUP}`;
    const read = () => {
      this.#bound = storage
        .collection(bindings)
        .list()
        .flatMap((binding: ApiObject) => {
          const policy = storage.latest(policies, "", binding.spec?.policyName ?? "");
          return policy ? [{ policy, binding }] : [];
        });
    };
    storage.listen(policies, read);
    storage.listen(bindings, read);
    read();
  }

  get isEmpty(): boolean {
    return this.#bound.length === 0;
  }

  matches(attributes: AdmissionAttributes): boolean {
    return this.#bound.some((each) => bindingMatches(each, attributes));
  }

  /**
   * Yields each policy that applies, once for every parameter object of its binding. Calls `attributes` again for each,
   * since policies before it may have changed the object.
   */
  async *matching(attributes: () => AdmissionAttributes): AsyncGenerator<MatchedPolicy> {
    for (const each of this.#bound) {
      if (!bindingMatches(each, attributes())) continue;
      for (const params of this.#paramsOf(each, attributes())) {
        const { spec, metadata } = each.policy;
        if (await matchConditionsHold({ ...spec, name: metadata?.name }, attributes(), params))
          yield { ...each, ...(await evaluatorsOf(spec, attributes(), params)) };
      }
    }
  }

  /** `[undefined]` runs the policy once without parameters. Throws if missing parameters deny the request. */
  #paramsOf({ policy, binding }: BoundPolicy, { namespace }: AdmissionAttributes): readonly (ApiObject | undefined)[] {
    const { paramKind } = policy.spec;
    if (!paramKind || !binding.spec?.paramRef) return [undefined];
    const { name, namespace: paramNamespace, selector, parameterNotFoundAction } = binding.spec.paramRef;
    const key = this.#findKind(paramKind.apiVersion, paramKind.kind);
    const all = key === undefined ? [] : this.#storage.collection(key).list();
    const found = all.filter(
      ({ metadata }) =>
        (metadata.namespace === undefined || metadata.namespace === (paramNamespace ?? namespace)) &&
        (name === undefined ? matchesSelector(selectorOf(selector), metadata.labels) : metadata.name === name),
    );
    if (found.length > 0 || parameterNotFoundAction === "Allow" || policy.spec.failurePolicy === "Ignore") return found;
    const why = "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction";
    throw new StatusError("Invalid", `policy ${namesOf({ policy, binding })} denied request: ${why}`);
  }
}

/** Names a policy and its binding in messages. */
export const namesOf = ({ policy, binding }: BoundPolicy): string =>
  `'${policy.metadata?.name}' with binding '${binding.metadata?.name}'`;

function bindingMatches({ policy, binding }: BoundPolicy, attributes: AdmissionAttributes): boolean {
  const { matchConstraints = {} } = policy.spec;
  const { matchResources } = binding.spec ?? {};
  const bindingScope = matchResources && {
    ...scopeOf(matchResources),
    rules: items(matchResources.resourceRules ?? matchConstraints.resourceRules),
  };
  return (
    matchesScope(scopeOf(matchConstraints), attributes) && (!bindingScope || matchesScope(bindingScope, attributes))
  );
}

const scopeOf = ({ resourceRules, excludeResourceRules, namespaceSelector, objectSelector }: ApiObject) => ({
  rules: items(resourceRules),
  excluded: items(excludeResourceRules),
  namespaceSelector,
  objectSelector,
});

async function evaluatorsOf(
  spec: ApiObject,
  attributes: AdmissionAttributes,
  params: ApiObject | undefined,
): Promise<Pick<MatchedPolicy, "evaluate" | "evaluatorFor">> {
  const { run, toCel } = await loadCel();
  const budget = ruleBudget();
  const evaluatorOf = (current: AdmissionAttributes): MatchedPolicy["evaluate"] => {
    const variables = { ...(toCel(variablesOf(current, params)) as object), variables: {} };
    const evaluate = (expression: string) => run(expression, variables, budget);
    // A variable that fails to evaluate stays undefined, so only the expressions that use it fail.
    for (const { name, expression } of items(spec.variables))
      variables.variables = { ...variables.variables, [name]: attempt(() => evaluate(expression)) };
    return evaluate;
  };
  const evaluate = evaluatorOf(attributes);
  return {
    evaluate,
    evaluatorFor: (object) => (object === attributes.object ? evaluate : evaluatorOf({ ...attributes, object })),
  };
}
