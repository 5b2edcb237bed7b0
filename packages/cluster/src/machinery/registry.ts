/**
 * The registry: the cluster's store of API objects, with admission, validation and watches. It serves both typed calls
 * from controllers and the kubelet, and requests that came over HTTP.
 */

import type { FindKind } from "./admission/bound-policies.ts";
import { AdmissionChain } from "./admission/chain.ts";
import type {
  ApiRegistry,
  ConnectRequest,
  PageOptions,
  PatchType,
  RequestOptions,
  WatchMessage,
  WatchOptions,
  WriteResult,
} from "./api-registry.ts";
import { applyConfig, readConfig } from "./apply/apply.ts";
import { checkTyped } from "./apply/typed.ts";
import { Catalogue } from "./catalogue/catalogue.ts";
import type { ResourceDescriptor } from "./descriptor.ts";
import { isStatus } from "./errors.ts";
import type { FieldSchema } from "./fields/schema.ts";
import { jsonClone, jsonEqual } from "./json.ts";
import { awaitAccount } from "./kinds/pod/await-account.ts";
import { withBinding } from "./kinds/pod/binding.ts";
import { patched, quotePatch } from "./patch/patch.ts";
import { readPage } from "./read/page.ts";
import { startWatch } from "./read/watch.ts";
import { notFound } from "./resources/errors.ts";
import { apiVersionOf, keyOfResource, type ResourceInfo } from "./resources/resource-info.ts";
import { matchesSelector, parseSelector, selectorOfLabels } from "./selectors.ts";
import type { Storage } from "./storage/storage.ts";
import type { ApiObject, Change, Clock, DeleteOptions, ListOptions, StoredObject, WriteOptions } from "./types.ts";
import { invalidObject, required } from "./validation/field-error.ts";
import { whenConverted } from "./versions/unconverted.ts";
import { VersionConverter } from "./versions/versions.ts";
import { checkName } from "./write/identity.ts";
import { scaleOf, withScale } from "./write/scale.ts";
import { ObjectWriter, type WriteRequestOptions, type WriterDependencies } from "./write/writer.ts";

const MAX_MODIFY_TRIES = 10;

export class StorageRegistry implements ApiRegistry {
  readonly #storage: Storage;
  readonly #clock: Clock;
  readonly #catalogue: Catalogue;
  readonly #versions: VersionConverter;
  readonly #admission: AdmissionChain;
  readonly #schemas: WriterDependencies["schemas"];

  constructor(parts: WriterDependencies) {
    this.#storage = parts.storage;
    this.#clock = parts.clock;
    this.#schemas = parts.schemas;
    this.#catalogue = new Catalogue();
    const findKind: FindKind = (apiVersion, kind) =>
      this.#catalogue.resources().find((resource) => resource.kind === kind && apiVersionOf(resource) === apiVersion)
        ?.key;
    this.#versions = new VersionConverter(parts.storage);
    this.#admission = new AdmissionChain(
      new ObjectWriter(parts, this.#versions),
      parts.storage,
      this.#versions,
      findKind,
    );
    this.#followDefinitions();
  }

  #followDefinitions(): void {
    this.subscribe<ApiObject>("customresourcedefinitions.apiextensions.k8s.io", ({ type, object }) => {
      if (type === "DELETED") this.#catalogue.forget(object);
      else this.#catalogue.define(object);
    });
  }

  get resourceVersion(): string {
    return String(this.#storage.version);
  }

  find(group: string, version: string, plural: string): ResourceDescriptor | undefined {
    return this.#catalogue.find(group, version, plural);
  }

  descriptors(): readonly ResourceDescriptor[] {
    return this.#catalogue.resources();
  }

  fieldsOf(resource: ResourceDescriptor): FieldSchema | undefined {
    return this.#catalogue.infoOf(resource).fields ?? this.#schemas?.schemaOf(resource);
  }

  json(object: StoredObject): Buffer {
    return this.#storage.json(object);
  }

  read(resource: ResourceDescriptor, namespace: string, name: string): StoredObject | undefined {
    const item = this.#storage.collection(keyOfResource(resource)).get(namespace, name);
    return item && resource.isCustom ? this.#versions.inVersion(this.#catalogue.infoOf(resource), item) : item;
  }

  page(resource: ResourceDescriptor, options: PageOptions) {
    return readPage(this.#storage, this.#versions, this.#catalogue.infoOf(resource), options);
  }

  watch(resource: ResourceDescriptor, options: WatchOptions, listener: (message: WatchMessage) => void): () => void {
    const sources = { storage: this.#storage, clock: this.#clock, versions: this.#versions };
    return startWatch(sources, this.#catalogue.infoOf(resource), options, listener);
  }

  async post(resource: ResourceDescriptor, namespace: string, body: ApiObject, options: RequestOptions) {
    const info = this.#catalogue.infoOf(resource);
    if (options.subresource === "binding") return this.#bind(info, namespace, body, options);
    if (info.key === "pods") await this.#awaitDefaultAccount(namespace, body);
    return this.#admission.create(info, namespace, body, options);
  }

  /** A pod in a new namespace waits until the controller has created the ServiceAccount `default` there. */
  async #awaitDefaultAccount(namespace: string, { spec }: ApiObject): Promise<void> {
    const wanted = spec?.serviceAccountName ?? spec?.serviceAccount ?? "default";
    if (wanted === "default" && this.#storage.latest("namespaces", "", namespace))
      await awaitAccount(this.#storage, this.#clock, namespace, wanted);
  }

  #bind(resource: ResourceInfo, namespace: string, body: ApiObject, options: RequestOptions): Promise<WriteResult> {
    const bind = (pod: StoredObject) => withBinding(pod, body, this.#clock.now());
    return this.#admission.replace(resource, namespace, body.metadata?.name ?? "", bind, options);
  }

  async put(resource: ResourceDescriptor, namespace: string, name: string, body: ApiObject, options: RequestOptions) {
    const info = this.#catalogue.infoOf(resource);
    if (options.subresource) return this.#replace(info, namespace, name, () => body, options);
    return this.#admission.createOrReplace(info, namespace, name, body, options);
  }

  async patch(
    resource: ResourceDescriptor,
    namespace: string,
    name: string,
    type: PatchType,
    body: unknown,
    options: RequestOptions,
  ): Promise<WriteResult> {
    const info = this.#catalogue.infoOf(resource);
    if (type === "apply") return this.#apply(info, namespace, name, readConfig(info, body), options);
    const writeOptions = { ...options, quotePatch: quotePatch(type, body) };
    return this.#replace(info, namespace, name, (old) => patched(info, old, type, body), writeOptions);
  }

  async #apply(resource: ResourceInfo, namespace: string, name: string, config: ApiObject, options: RequestOptions) {
    const { fieldManager: manager, force = false, subresource } = options;
    if (!manager) throw invalidObject("PatchOptions.meta.k8s.io", "", [managerMissing]);
    const schema = resource.fields ?? this.#schemas?.schemaOf(resource);
    if (schema) checkTyped(resource, config, schema, `${namespace}/${name}`);
    const apply = (live?: StoredObject) =>
      applyConfig(resource, live, config, { manager, force, subresource, now: this.#clock.now() });
    const writeOptions = { ...options, isApplied: true };
    if (this.#storage.latest(resource.key, namespace, name))
      return this.#admission.replace(resource, namespace, name, apply, writeOptions);
    if (subresource) throw notFound(resource, name);
    return this.#admission.create(resource, namespace, named(apply(), name), writeOptions);
  }

  /** Through the scale subresource, requests read and write a Scale instead of the object. */
  async #replace(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    options: WriteRequestOptions,
  ) {
    if (options.subresource !== "scale") return this.#admission.replace(resource, namespace, name, change, options);
    const rescale = (old: StoredObject) => withScale(resource, old, change(scaleOf(resource, old)));
    const result = await this.#admission.replace(resource, namespace, name, rescale, options);
    return { ...result, object: scaleOf(resource, result.object) };
  }

  async remove(resource: ResourceDescriptor, namespace: string, name: string, options: DeleteOptions) {
    return this.#admission.remove(this.#catalogue.infoOf(resource), namespace, name, options);
  }

  connect(resource: ResourceDescriptor, namespace: string, name: string, connection: ConnectRequest) {
    return this.#admission.connect(this.#catalogue.infoOf(resource), namespace, name, connection);
  }

  get<T>(resource: string, namespace: string, name: string): T | undefined {
    return this.#storage.collection(resource).get(namespace, name) as T | undefined;
  }

  list<T>(resource: string, { namespace = "", labels }: ListOptions = {}): readonly T[] {
    const items = this.#storage.collection(resource).list(namespace);
    if (!labels) return items as readonly T[];
    const selector = typeof labels === "string" ? parseSelector(labels) : selectorOfLabels(labels);
    return items.filter((item) =>
      matchesSelector(selector, item.metadata.labels),
    ) as readonly unknown[] as readonly T[];
  }

  async create<T>(resource: string, object: ApiObject, options: WriteOptions = {}): Promise<T> {
    const info = this.#catalogue.require(resource);
    const body = jsonClone(object);
    const namespace = namespaceOf(info, body);
    return (await this.#admission.create(info, namespace, body, internal(options))).object as T;
  }

  async update<T>(resource: string, object: ApiObject, options: WriteOptions = {}): Promise<T> {
    const info = this.#catalogue.require(resource);
    const body = jsonClone(object);
    const name = body.metadata?.name ?? "";
    return (await this.#admission.replace(info, namespaceOf(info, body), name, () => body, internal(options)))
      .object as T;
  }

  /** A conflict is only possible if webhooks or policies are consulted between reading and storing. */
  async modify<T>(
    resource: string,
    namespace: string,
    name: string,
    // biome-ignore lint/suspicious/noConfusingVoidType: as in the contract.
    change: (draft: never) => false | void,
    options: WriteOptions = {},
  ): Promise<T | undefined> {
    for (let tries = 1; ; tries++)
      try {
        return await whenConverted(() => this.#modifyOnce<T>(resource, namespace, name, change, options));
      } catch (error) {
        if (tries === MAX_MODIFY_TRIES || !isStatus(error, "Conflict")) throw error;
      }
  }

  /** Reading, changing and storing usually happen synchronously, so no other write can interleave. */
  async #modifyOnce<T>(
    resource: string,
    namespace: string,
    name: string,
    // biome-ignore lint/suspicious/noConfusingVoidType: as in the contract.
    change: (draft: never) => false | void,
    options: WriteOptions,
  ): Promise<T | undefined> {
    const info = this.#catalogue.require(resource);
    const old = this.#versions.latest(info, namespace, name);
    if (!old) return undefined;
    const draft = jsonClone<ApiObject>(old);
    if (change(draft as never) === false) return undefined;
    if (jsonEqual(draft, old)) {
      await this.#storage.settled(info.key, namespace, name);
      return old as T;
    }
    return (await this.#admission.replace(info, namespace, name, () => draft, internal(options))).object as T;
  }

  async delete(resource: string, namespace: string, name: string, options: DeleteOptions = {}): Promise<void> {
    await this.#admission.remove(this.#resourceToDelete(resource, namespace, name), namespace, name, options);
  }

  /** Deletes in the API version in which the object is stored, since its conversion webhook may be gone already. */
  #resourceToDelete(key: string, namespace: string, name: string): ResourceInfo {
    const resource = this.#catalogue.require(key);
    if (!resource.converter) return resource;
    const { apiVersion = "" } = this.#storage.latest(key, namespace, name) ?? {};
    return (
      this.#catalogue.find(resource.group, apiVersion.slice(resource.group.length + 1), resource.plural) ?? resource
    );
  }

  subscribe<T>(resource: string, listener: (change: Change<T>) => void): () => void {
    const notify = listener as unknown as (change: Change<ApiObject>) => void;
    for (const object of this.#storage.collection(resource).list()) notify({ type: "ADDED", object });
    return this.#storage.listen(resource, notify);
  }

  async close(): Promise<void> {
    await this.#storage.close();
  }
}

const managerMissing = required("fieldManager", "is required for apply patch");

/** Throws BadRequest if the configuration names another object than the request. */
function named(config: ApiObject, name: string): ApiObject {
  const draft = { ...config, metadata: { ...config.metadata } };
  checkName(draft, name);
  return draft;
}

const internal = (options: WriteOptions) => ({ ...options, isInternal: true });

function namespaceOf(resource: ResourceInfo, body: ApiObject): string {
  return resource.namespaced ? (body.metadata?.namespace ?? "default") : "";
}
