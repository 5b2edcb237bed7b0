/** The registered admission webhooks: finds those that match a write, and calls them. */
import { randomUUID } from "node:crypto";
import { StatusError } from "../errors.ts";
import { items } from "../fill.ts";
import { jsonEqual } from "../json.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import { askWebhook } from "../webhooks/call.ts";
import { destinationOf } from "../webhooks/destination.ts";
import { type Attributes, isMeant, requestOf } from "./attributes.ts";
import { holdsAll } from "./conditions.ts";
import { readVerdict, reviewOf, type Verdict } from "./review.ts";

const MUTATING = "mutatingwebhookconfigurations.admissionregistration.k8s.io";
const VALIDATING = "validatingwebhookconfigurations.admissionregistration.k8s.io";

export class Webhooks {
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
  concern(about: Attributes): boolean {
    return [...this.#mutating, ...this.#validating].some((hook) => isMeant(scopeOf(hook), about));
  }

  /**
   * Calls the webhooks one after the other; each sees the changes of those before it. Returns the final object, or
   * rejects with the first refusal.
   */
  async mutate(about: Attributes, warn: (text: string) => void): Promise<ApiObject | undefined> {
    let object = about.object;
    const round = async (hooks: readonly ApiObject[]): Promise<void> => {
      for (const hook of hooks) {
        const verdict = await this.#consult(hook, { ...about, object });
        verdict?.warnings.forEach(warn);
        object = verdict?.object ?? object;
      }
    };
    await round(this.#mutating);
    const again = this.#mutating.filter(({ reinvocationPolicy }) => reinvocationPolicy === "IfNeeded");
    if (!jsonEqual(object, about.object)) await round(again);
    return object;
  }

  /** Calls all webhooks at once. Rejects with the first refusal, in the order of the webhooks. */
  async validate(about: Attributes, warn: (text: string) => void): Promise<void> {
    const verdicts = await Promise.allSettled(this.#validating.map((hook) => this.#consult(hook, about)));
    for (const verdict of verdicts) {
      if (verdict.status === "rejected") throw verdict.reason;
      verdict.value?.warnings.forEach(warn);
    }
  }

  /** Undefined if the webhook does not match this write, or if it failed and its failure policy is `Ignore`. */
  async #consult(hook: ApiObject, about: Attributes): Promise<Verdict | undefined> {
    if (!isMeant(scopeOf(hook), about)) return undefined;
    if (!(await holdsAll(hook, about))) return undefined;
    const review = reviewOf(requestOf(about, randomUUID()), hook.admissionReviewVersions ?? []);
    let answer: ApiObject;
    try {
      answer = await askWebhook(destinationOf(this.#storage, hook.clientConfig, hook.timeoutSeconds ?? 10), review);
    } catch (error) {
      return passOver(hook, error as Error);
    }
    return readVerdict(hook.name, review, answer, about.object);
  }
}

const scopeOf = ({ rules, namespaceSelector, objectSelector }: ApiObject) => ({
  rules: items(rules),
  namespaceSelector,
  objectSelector,
});

function passOver({ name, failurePolicy }: ApiObject, error: Error): undefined {
  if (failurePolicy === "Ignore") return undefined;
  throw new StatusError(
    "InternalError",
    `Internal error occurred: failed calling webhook ${JSON.stringify(name)}: ${error.message}`,
    undefined,
    { cause: error },
  );
}
