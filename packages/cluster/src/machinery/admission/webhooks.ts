/** The registered admission webhooks: finds those that match a write, and calls them. */
import { randomUUID } from "node:crypto";
import { items } from "../defaulting.ts";
import { StatusError } from "../errors.ts";
import { jsonEqual } from "../json.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import { callWebhook } from "../webhooks/call.ts";
import { destinationOf } from "../webhooks/destination.ts";
import { type AdmissionAttributes, matchesScope, requestOf } from "./attributes.ts";
import { matchConditionsHold } from "./match-conditions.ts";
import { type AdmissionResponse, readAdmissionResponse, responseTo, reviewOf } from "./review.ts";

const MUTATING = "mutatingwebhookconfigurations.admissionregistration.k8s.io";
const VALIDATING = "validatingwebhookconfigurations.admissionregistration.k8s.io";

export class AdmissionWebhooks {
  readonly #storage: Storage;
  #mutating: readonly ApiObject[] = [];
  #validating: readonly ApiObject[] = [];

  constructor(storage: Storage) {
    this.#storage = storage;
    const read = () => {
      this.#mutating = this.#registered(MUTATING);
      this.#validating = this.#registered(VALIDATING);
    };
    storage.listen(MUTATING, read);
    storage.listen(VALIDATING, read);
    read();
  }

  /** Sorted by the names of the configurations, then in the order within each configuration. */
  #registered(kind: string): ApiObject[] {
    const configurations = [...this.#storage.collection(kind).list()];
    configurations.sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
    return configurations.flatMap(({ webhooks }: ApiObject) => items(webhooks));
  }

  get isEmpty(): boolean {
    return this.#mutating.length + this.#validating.length === 0;
  }

  /** Whether any webhook may match. `matchConditions` are not evaluated yet. */
  matches(attributes: AdmissionAttributes): boolean {
    return [...this.#mutating, ...this.#validating].some((hook) => matchesScope(scopeOf(hook), attributes));
  }

  /**
   * Calls the webhooks one after the other; each sees the changes of those before it. Returns the final object, or
   * rejects with the first refusal.
   */
  async mutate(attributes: AdmissionAttributes, warn: (text: string) => void): Promise<ApiObject | undefined> {
    let object = attributes.object;
    const round = async (hooks: readonly ApiObject[]): Promise<void> => {
      for (const hook of hooks) {
        const response = await this.#call(hook, { ...attributes, object });
        response?.warnings.forEach(warn);
        object = response?.object ?? object;
      }
    };
    await round(this.#mutating);
    const again = this.#mutating.filter(({ reinvocationPolicy }) => reinvocationPolicy === "IfNeeded");
    if (!jsonEqual(object, attributes.object)) await round(again);
    return object;
  }

  /** Calls all webhooks at once. Rejects with the first refusal, in the order of the webhooks. */
  async validate(attributes: AdmissionAttributes, warn: (text: string) => void): Promise<void> {
    const responses = await Promise.allSettled(this.#validating.map((hook) => this.#call(hook, attributes)));
    for (const response of responses) {
      if (response.status === "rejected") throw response.reason;
      response.value?.warnings.forEach(warn);
    }
  }

  /** Undefined if the webhook does not match this write, or if it failed and its failure policy is `Ignore`. */
  async #call(hook: ApiObject, attributes: AdmissionAttributes): Promise<AdmissionResponse | undefined> {
    if (!matchesScope(scopeOf(hook), attributes)) return undefined;
    if (!(await matchConditionsHold(hook, attributes))) return undefined;
    const review = reviewOf(requestOf(attributes, randomUUID()), hook.admissionReviewVersions ?? []);
    let response: ApiObject;
    try {
      const destination = destinationOf(this.#storage, hook.clientConfig, hook.timeoutSeconds ?? 10);
      response = responseTo(hook.name, review, await callWebhook(destination, review));
    } catch (error) {
      return applyFailurePolicy(hook, error as Error);
    }
    return readAdmissionResponse(hook.name, response, attributes.object);
  }
}

const scopeOf = ({ rules, namespaceSelector, objectSelector }: ApiObject) => ({
  rules: items(rules),
  namespaceSelector,
  objectSelector,
});

function applyFailurePolicy({ name, failurePolicy }: ApiObject, error: Error): undefined {
  if (failurePolicy === "Ignore") return undefined;
  throw new StatusError(
    "InternalError",
    `Internal error occurred: failed calling webhook ${JSON.stringify(name)}: ${error.message}`,
    undefined,
    { cause: error },
  );
}
