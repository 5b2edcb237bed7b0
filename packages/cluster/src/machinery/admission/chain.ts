/**
 * Admission by webhooks and policies, before the writer stores an object. If none is registered, or none matches a
 * write, this only calls the writer.
 *
 * Webhooks take time, but the writer must read and store synchronously. So a write that matches is made twice: first as
 * a dry run, whose result is shown to the webhooks and policies, and for real once all have agreed. If the object
 * changed meanwhile, everything starts again, because they agreed to something else than would be stored. As in
 * Kubernetes, webhook configurations and policies themselves are exempt; otherwise a bad webhook could not be removed.
 */

import type { ConnectRequest, RequestUser, WriteResult } from "../api-registry.ts";
import { celIfLoaded, hasRules, loadCel } from "../cel/load.ts";
import { jsonClone, jsonEqual } from "../json.ts";
import { conflict, notFound } from "../resources/errors.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject, DeleteOptions, StoredObject } from "../types.ts";
import { whenConverted } from "../versions/unconverted.ts";
import type { VersionConverter } from "../versions/versions.ts";
import type { ObjectWriter, WriteRequestOptions } from "../write/writer.ts";
import type { AdmissionAttributes, Operation } from "./attributes.ts";
import type { FindKind } from "./bound-policies.ts";
import { MutatingPolicies } from "./mutating-policies.ts";
import { ValidatingPolicies } from "./validating-policies.ts";
import { AdmissionWebhooks } from "./webhooks.ts";

const ADMISSION_GROUP = "admissionregistration.k8s.io";
/** How often a write is tried again because the object changed while webhooks and policies were consulted. */
const MAX_TRIES = 5;

export class AdmissionChain {
  readonly #writer: ObjectWriter;
  readonly #storage: Storage;
  readonly #versions: VersionConverter;
  readonly #webhooks: AdmissionWebhooks;
  readonly #policies: ValidatingPolicies;
  readonly #mutations: MutatingPolicies;

  constructor(writer: ObjectWriter, storage: Storage, versions: VersionConverter, findKind: FindKind) {
    this.#writer = writer;
    this.#versions = versions;
    this.#storage = storage;
    this.#webhooks = new AdmissionWebhooks(storage);
    this.#policies = new ValidatingPolicies(storage, findKind);
    this.#mutations = new MutatingPolicies(storage, findKind);
  }

  async create(
    resource: ResourceInfo,
    namespace: string,
    body: ApiObject,
    options: WriteRequestOptions,
  ): Promise<WriteResult> {
    if (resource.hasExpressions && mayHaveCelRules(resource, body)) await loadCel();
    if (this.#isExempt(resource)) return this.#writer.create(resource, namespace, body, options);
    const { draft, warnings } = this.#writer.draft(resource, namespace, jsonClone(body), options);
    const attributes = this.#attributesOf(resource, "CREATE", namespace, draft.metadata.name ?? "", options, draft);
    if (!this.#matches(attributes)) return this.#writer.create(resource, namespace, body, options);
    const warn = (text: string) => void warnings.push(text);
    const mutated = (await this.#mutate(attributes, warn)) ?? draft;
    // `draft` has already reported the duplicate fields of the request's body.
    const withoutDuplicates: WriteRequestOptions = { ...options, duplicates: [] };
    const dryRunResult = await this.#writer.create(resource, namespace, jsonClone(mutated), {
      ...withoutDuplicates,
      dryRun: true,
    });
    await this.#validate({ ...attributes, object: dryRunResult.object }, warn);
    const result = options.dryRun
      ? dryRunResult
      : await this.#writer.create(resource, namespace, mutated, withoutDuplicates);
    return { ...result, warnings: [...warnings, ...result.warnings] };
  }

  async createOrReplace(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    body: ApiObject,
    options: WriteRequestOptions,
  ) {
    if (!this.#writer.isCreatedByPut(resource, namespace, name))
      return this.replace(resource, namespace, name, () => body, options);
    return this.create(resource, namespace, this.#writer.named(resource, namespace, name, body), options);
  }

  replace(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    options: WriteRequestOptions,
  ): Promise<WriteResult> {
    // A conversion can force a retry, and the writer mutates its input, so each attempt gets a copy.
    const makeDraft = resource.converter ? (old: StoredObject) => jsonClone(change(old)) : change;
    return whenConverted(() => this.#replace(resource, namespace, name, makeDraft, options));
  }

  async #replace(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    options: WriteRequestOptions,
  ): Promise<WriteResult> {
    // Load CEL only if needed. Internal writes add no rules to a CustomResourceDefinition, but internal writes of
    // custom resources are checked against the existing rules.
    if (resource.hasExpressions && !celIfLoaded() && (resource.isCustom || !options.isInternal)) await loadCel();
    // Admission sees neither a Scale, which is not an object of the kind, nor the binding of a pod to a node.
    const skipsAdmission = options.subresource === "scale" || options.subresource === "binding";
    if (skipsAdmission || this.#isExempt(resource))
      return this.#writer.replace(resource, namespace, name, change, options);
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const result = await this.#replaceOnce(resource, namespace, name, change, options);
      if (result) return result;
    }
    throw conflict(resource, name);
  }

  /** Returns undefined if the object changed while webhooks and policies were consulted. */
  async #replaceOnce(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    options: WriteRequestOptions,
  ): Promise<WriteResult | undefined> {
    const old = this.#versions.latest(resource, namespace, name);
    if (!old) throw notFound(resource, name);
    const attributes = this.#attributesOf(resource, "UPDATE", namespace, name, options, old, old);
    if (!this.#matches(attributes)) {
      // Selectors may match only the labels that this update sets.
      const draft = change(old);
      if (!this.#matches({ ...attributes, object: { ...draft } }))
        return this.#writer.replace(resource, namespace, name, () => draft, options);
    }
    const warnings: string[] = [];
    const warn = (text: string) => void warnings.push(text);
    const dryRun = (makeDraft: (old: StoredObject) => ApiObject) =>
      this.#writer.replace(resource, namespace, name, (each) => jsonClone(makeDraft(each)), {
        ...options,
        dryRun: true,
      });
    let dryRunResult = await dryRun(change);
    const mutated = (await this.#mutate({ ...attributes, object: dryRunResult.object }, warn)) ?? dryRunResult.object;
    const isChanged = !jsonEqual(mutated, dryRunResult.object);
    const makeDraft = isChanged ? () => jsonClone(mutated) : change;
    if (isChanged) dryRunResult = await dryRun(makeDraft);
    await this.#validate({ ...attributes, object: dryRunResult.object }, warn);
    const current = this.#storage.latest(resource.key, namespace, name);
    if (current && current.metadata.resourceVersion !== old.metadata.resourceVersion) return undefined;
    const result = options.dryRun
      ? dryRunResult
      : await this.#writer.replace(resource, namespace, name, makeDraft, options);
    return { ...result, warnings: [...warnings, ...result.warnings] };
  }

  remove(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    options: DeleteOptions & { readonly user?: RequestUser },
  ) {
    return whenConverted(() => this.#remove(resource, namespace, name, options));
  }

  async #remove(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    options: DeleteOptions & { readonly user?: RequestUser },
  ) {
    const old = this.#isExempt(resource) ? undefined : this.#versions.latest(resource, namespace, name);
    if (old) {
      const attributes = this.#attributesOf(resource, "DELETE", namespace, name, options, undefined, old);
      if (this.#matches(attributes)) {
        await this.#webhooks.mutate(attributes, ignore);
        await this.#validate(attributes, ignore);
      }
    }
    return this.#writer.remove(resource, namespace, name, options);
  }

  /** Undefined if no webhook or policy matches. */
  connect(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    connection: ConnectRequest,
  ): Promise<void> | undefined {
    if (this.#isExempt(resource)) return undefined;
    const attributes = this.#attributesOf(resource, "CONNECT", namespace, name, connection, connection.object);
    if (!this.#matches(attributes)) return undefined;
    return this.#webhooks.mutate(attributes, ignore).then(() => this.#validate(attributes, ignore));
  }

  #isExempt({ group }: ResourceInfo): boolean {
    return group === ADMISSION_GROUP || (this.#webhooks.isEmpty && this.#policies.isEmpty && this.#mutations.isEmpty);
  }

  #matches(attributes: AdmissionAttributes): boolean {
    return (
      this.#webhooks.matches(attributes) || this.#policies.matches(attributes) || this.#mutations.matches(attributes)
    );
  }

  /** As in Kubernetes, policies run before webhooks. */
  async #mutate(attributes: AdmissionAttributes, warn: (text: string) => void): Promise<ApiObject | undefined> {
    return this.#webhooks.mutate({ ...attributes, object: await this.#mutations.mutate(attributes) }, warn);
  }

  async #validate(attributes: AdmissionAttributes, warn: (text: string) => void): Promise<void> {
    await this.#policies.validate(attributes, warn);
    await this.#webhooks.validate(attributes, warn);
  }

  #attributesOf(
    resource: ResourceInfo,
    operation: Operation,
    namespace: string,
    name: string,
    options: Pick<WriteRequestOptions, "user" | "fieldManager" | "dryRun" | "subresource">,
    object: ApiObject | undefined,
    old?: ApiObject,
  ): AdmissionAttributes {
    const namespaceObject = resource.namespaced ? this.#storage.latest("namespaces", "", namespace) : undefined;
    const { subresource = "", dryRun: isDryRun = false } = options;
    const user = options.user ?? controllerUser(options.fieldManager);
    return { resource, operation, namespace, name, subresource, object, old, user, isDryRun, namespaceObject };
  }
}

/** Most definitions have no rules, so they need not wait until the expression language is loaded. */
const mayHaveCelRules = (resource: ResourceInfo, body: ApiObject): boolean =>
  resource.isCustom === true || resource.group === ADMISSION_GROUP || hasRules(body.spec);

const ignore = (): undefined => undefined;

/** The cluster's own parts write under the service accounts of Kubernetes' controllers. */
const controllerUser = (manager = "kube-controller-manager"): RequestUser => ({
  username: `system:serviceaccount:kube-system:${manager}`,
  groups: ["system:serviceaccounts", "system:serviceaccounts:kube-system", "system:authenticated"],
});
