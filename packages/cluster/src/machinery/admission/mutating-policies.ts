/** MutatingAdmissionPolicies: changes written in CEL. They are made before webhooks are called. */

import { items } from "../defaulting.ts";
import { StatusError } from "../errors.ts";
import { isObject, jsonClone, jsonEqual } from "../json.ts";
import { applyJsonPatch } from "../patch/json-patch.ts";
import { applyStrategicPatch } from "../patch/strategic.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import type { AdmissionAttributes } from "./attributes.ts";
import { BoundPolicies, type FindKind, type MatchedPolicy, namesOf } from "./bound-policies.ts";

export class MutatingPolicies {
  readonly #policies: BoundPolicies;

  constructor(storage: Storage, findKind: FindKind) {
    this.#policies = new BoundPolicies(storage, findKind, "mutatingadmissionpolicies");
  }

  get isEmpty(): boolean {
    return this.#policies.isEmpty;
  }

  matches(attributes: AdmissionAttributes): boolean {
    return attributes.object !== undefined && this.#policies.matches(attributes);
  }

  /**
   * Runs the policies one after the other; each sees the changes of those before it. If anything changed, policies with
   * the reinvocation policy `IfNeeded` run a second time.
   */
  async mutate(attributes: AdmissionAttributes): Promise<ApiObject | undefined> {
    const first = await this.#round(attributes, () => true);
    if (jsonEqual(first, attributes.object)) return first;
    return this.#round({ ...attributes, object: first }, ({ reinvocationPolicy }) => reinvocationPolicy === "IfNeeded");
  }

  async #round(
    attributes: AdmissionAttributes,
    shouldRun: (spec: ApiObject) => boolean,
  ): Promise<ApiObject | undefined> {
    let { object } = attributes;
    if (object === undefined) return undefined;
    for await (const matched of this.#policies.matching(() => ({ ...attributes, object })))
      if (shouldRun(matched.policy.spec)) object = applyPolicy(matched, object as ApiObject, attributes);
    return object;
  }
}

/** Each mutation sees the changes of those before it. The failure policy `Ignore` skips only the one that fails. */
function applyPolicy(matched: MatchedPolicy, object: ApiObject, attributes: AdmissionAttributes): ApiObject {
  const { policy, binding, evaluatorFor } = matched;
  return items(policy.spec.mutations).reduce<ApiObject>((current, mutation) => {
    try {
      return applyMutation(mutation, current, evaluatorFor(current), attributes);
    } catch (error) {
      if (policy.spec.failurePolicy === "Ignore") return current;
      const names = namesOf({ policy, binding });
      const why = (error as Error).message.split("\n")[0];
      throw new StatusError("Invalid", `policy ${names} denied request: ${why}`);
    }
  }, object);
}

/** Converts the value of an expression to plain JSON. */
const toJson = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (_, inner: unknown) => (typeof inner === "bigint" ? Number(inner) : inner)));

/** An apply configuration describes the wanted fields; a JSON patch lists operations. */
function applyMutation(
  mutation: ApiObject,
  object: ApiObject,
  evaluate: MatchedPolicy["evaluate"],
  { resource }: AdmissionAttributes,
): ApiObject {
  const isPatch = mutation.patchType === "JSONPatch";
  const change = toJson(evaluate((isPatch ? mutation.jsonPatch : mutation.applyConfiguration).expression));
  const copy = jsonClone<ApiObject>(object);
  const result = isPatch ? applyJsonPatch(copy, change) : applyStrategicPatch(copy, change, resource.mergeSchema);
  if (!isObject(result)) throw new StatusError("Invalid", "the mutation leaves no object");
  return result as ApiObject;
}
