/** MutatingAdmissionPolicies: changes written in CEL. They are made before webhooks are called. */

import { StatusError } from "../errors.ts";
import { items } from "../fill.ts";
import { isObject, jsonClone, jsonEqual } from "../json.ts";
import { applyJsonPatch } from "../patch/json-patch.ts";
import { applyStrategicPatch } from "../patch/strategic.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import type { Attributes } from "./attributes.ts";
import { type FindKind, type MatchedPolicy, PoliciesInForce } from "./in-force.ts";

export class Mutations {
  readonly #policies: PoliciesInForce;

  constructor(storage: Storage, findKind: FindKind) {
    this.#policies = new PoliciesInForce(storage, findKind, "mutatingadmissionpolicies");
  }

  get isEmpty(): boolean {
    return this.#policies.isEmpty;
  }

  concern(about: Attributes): boolean {
    return about.object !== undefined && this.#policies.concern(about);
  }

  /**
   * Runs the policies one after the other; each sees the changes of those before it. If anything changed, policies with
   * the reinvocation policy `IfNeeded` run a second time.
   */
  async mutate(about: Attributes): Promise<ApiObject | undefined> {
    const first = await this.#round(about, () => true);
    if (jsonEqual(first, about.object)) return first;
    return this.#round({ ...about, object: first }, ({ reinvocationPolicy }) => reinvocationPolicy === "IfNeeded");
  }

  async #round(about: Attributes, isAsked: (spec: ApiObject) => boolean): Promise<ApiObject | undefined> {
    let { object } = about;
    if (object === undefined) return undefined;
    for await (const matched of this.#policies.matching(() => ({ ...about, object })))
      if (isAsked(matched.policy.spec)) object = changed(matched, object as ApiObject, about);
    return object;
  }
}

function changed(matched: MatchedPolicy, object: ApiObject, about: Attributes): ApiObject {
  const { policy, binding, value } = matched;
  try {
    return items(policy.spec.mutations).reduce<ApiObject>(
      (each, mutation) => applied(mutation, each, value, about),
      object,
    );
  } catch (error) {
    if (policy.spec.failurePolicy === "Ignore") return object;
    const names = `'${policy.metadata?.name}' with binding '${binding.metadata?.name}'`;
    const why = (error as Error).message.split("\n")[0];
    throw new StatusError("Invalid", `policy ${names} denied request: ${why}`);
  }
}

/** Converts the value of an expression to plain JSON. */
const plain = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (_, inner: unknown) => (typeof inner === "bigint" ? Number(inner) : inner)));

/** An apply configuration describes the wanted fields; a JSON patch lists operations. */
function applied(
  mutation: ApiObject,
  object: ApiObject,
  value: MatchedPolicy["value"],
  { row }: Attributes,
): ApiObject {
  const isPatch = mutation.patchType === "JSONPatch";
  const change = plain(value((isPatch ? mutation.jsonPatch : mutation.applyConfiguration).expression));
  const copy = jsonClone<ApiObject>(object);
  const result = isPatch ? applyJsonPatch(copy, change) : applyStrategicPatch(copy, change, row.shape);
  if (!isObject(result)) throw new StatusError("Invalid", "the mutation leaves no object");
  return result as ApiObject;
}
