/**
 * The registry: the cluster's store of API objects, with admission, validation and watches. It serves both typed calls
 * from controllers and the kubelet, and requests that came over HTTP.
 */

import type {
  ApiRegistry,
  Connection,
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
import { Gate } from "./gate/gate.ts";
import type { FindKind } from "./gate/in-force.ts";
import { jsonClone, jsonEqual } from "./json.ts";
import { awaitAccount } from "./kinds/pod/await-account.ts";
import { withBinding } from "./kinds/pod/binding.ts";
import { patched, quotePatch } from "./patch/patch.ts";
import { readPage } from "./read/page.ts";
import { startWatch } from "./read/watch.ts";
import { notFound } from "./resources/refusals.ts";
import { apiVersionOf, keyOfResource, type ResourceRow } from "./resources/row.ts";
import { matchesSelector, parseSelector, selectorOfLabels } from "./selectors.ts";
import type { Storage } from "./storage/storage.ts";
import type { ApiObject, Change, Clock, DeleteOptions, ListOptions, StoredObject, WriteOptions } from "./types.ts";
import { invalidObject, required } from "./validation/field-error.ts";
import { whenConverted } from "./versions/unconverted.ts";
import { Versions } from "./versions/versions.ts";
import { checkName } from "./write/identity.ts";
import { scaleOf, withScale } from "./write/scale.ts";
import { type Intent, Writer, type WriterParts } from "./write/writer.ts";

const MAX_MODIFY_TRIES = 10;

export class StorageRegistry implements ApiRegistry {
  readonly #storage: Storage;
  readonly #clock: Clock;
  readonly #catalogue: Catalogue;
  readonly #versions: Versions;
  readonly #writer: Gate;
  readonly #schemas: WriterParts["schemas"];

  constructor(parts: WriterParts) {
    this.#storage = parts.storage;
    this.#clock = parts.clock;
    this.#schemas = parts.schemas;
    this.#catalogue = new Catalogue();
    const findKind: FindKind = (apiVersion, kind) =>
      this.#catalogue.rows().find((row) => row.kind === kind && apiVersionOf(row) === apiVersion)?.key;
    this.#versions = new Versions(parts.storage);
    this.#writer = new Gate(new Writer(parts, this.#versions), parts.storage, this.#versions, findKind);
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
    return this.#catalogue.rows();
  }

  fieldsOf(resource: ResourceDescriptor): FieldSchema | undefined {
    return this.#catalogue.rowOf(resource).fields ?? this.#schemas?.schemaOf(resource);
  }

  json(object: StoredObject): Buffer {
    return this.#storage.json(object);
  }

  read(resource: ResourceDescriptor, namespace: string, name: string): StoredObject | undefined {
    const item = this.#storage.collection(keyOfResource(resource)).get(namespace, name);
    return item && resource.isCustom ? this.#versions.one(this.#catalogue.rowOf(resource), item) : item;
  }

  page(resource: ResourceDescriptor, options: PageOptions) {
    return readPage(this.#storage, this.#versions, this.#catalogue.rowOf(resource), options);
  }

  watch(resource: ResourceDescriptor, options: WatchOptions, listener: (message: WatchMessage) => void): () => void {
    const sources = { storage: this.#storage, clock: this.#clock, versions: this.#versions };
    return startWatch(sources, this.#catalogue.rowOf(resource), options, listener);
  }

  async post(resource: ResourceDescriptor, namespace: string, body: ApiObject, options: RequestOptions) {
    const row = this.#catalogue.rowOf(resource);
    if (options.subresource === "binding") return this.#bind(row, namespace, body, options);
    if (row.key === "pods") await this.#awaitDefaultAccount(namespace, body);
    return this.#writer.create(row, namespace, body, options);
  }

  /** Waits only for the default account, and only if the namespace exists. */
  async #awaitDefaultAccount(namespace: string, { spec }: ApiObject): Promise<void> {
    const wanted = spec?.serviceAccountName ?? spec?.serviceAccount ?? "default";
    if (wanted === "default" && this.#storage.latest("namespaces", "", namespace))
      await awaitAccount(this.#storage, this.#clock, namespace, wanted);
  }

  #bind(row: ResourceRow, namespace: string, body: ApiObject, options: RequestOptions): Promise<WriteResult> {
    const bind = (pod: StoredObject) => withBinding(pod, body, this.#clock.now());
    return this.#writer.replace(row, namespace, body.metadata?.name ?? "", bind, options);
  }

  async put(resource: ResourceDescriptor, namespace: string, name: string, body: ApiObject, options: RequestOptions) {
    const row = this.#catalogue.rowOf(resource);
    if (options.subresource) return this.#replace(row, namespace, name, () => body, options);
    return this.#writer.createOrReplace(row, namespace, name, body, options);
  }

  async patch(
    resource: ResourceDescriptor,
    namespace: string,
    name: string,
    type: PatchType,
    body: unknown,
    options: RequestOptions,
  ): Promise<WriteResult> {
    const row = this.#catalogue.rowOf(resource);
    if (type === "apply") return this.#apply(row, namespace, name, readConfig(row, body), options);
    const intent = { ...options, quotePatch: quotePatch(type, body) };
    return this.#replace(row, namespace, name, (old) => patched(row, old, type, body), intent);
  }

  async #apply(row: ResourceRow, namespace: string, name: string, config: ApiObject, options: RequestOptions) {
    const { fieldManager: manager, force = false, subresource } = options;
    if (!manager) throw invalidObject("PatchOptions.meta.k8s.io", "", [managerMissing]);
    const schema = row.fields ?? this.#schemas?.schemaOf(row);
    if (schema) checkTyped(row, config, schema, `${namespace}/${name}`);
    const apply = (live?: StoredObject) =>
      applyConfig(row, live, config, { manager, force, subresource, now: this.#clock.now() });
    const intent = { ...options, isApplied: true };
    if (this.#storage.latest(row.key, namespace, name))
      return this.#writer.replace(row, namespace, name, apply, intent);
    if (subresource) throw notFound(row, name);
    return this.#writer.create(row, namespace, named(apply(), name), intent);
  }

  /** Through the scale subresource, requests read and write a Scale instead of the object. */
  async #replace(
    row: ResourceRow,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    options: Intent,
  ) {
    if (options.subresource !== "scale") return this.#writer.replace(row, namespace, name, change, options);
    const rescale = (old: StoredObject) => withScale(row, old, change(scaleOf(row, old)));
    const result = await this.#writer.replace(row, namespace, name, rescale, options);
    return { ...result, object: scaleOf(row, result.object) };
  }

  async remove(resource: ResourceDescriptor, namespace: string, name: string, options: DeleteOptions) {
    return this.#writer.remove(this.#catalogue.rowOf(resource), namespace, name, options);
  }

  connect(resource: ResourceDescriptor, namespace: string, name: string, connection: Connection) {
    return this.#writer.connect(this.#catalogue.rowOf(resource), namespace, name, connection);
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
    const row = this.#catalogue.require(resource);
    const body = jsonClone(object);
    const namespace = namespaceOf(row, body);
    return (await this.#writer.create(row, namespace, body, internal(options))).object as T;
  }

  async update<T>(resource: string, object: ApiObject, options: WriteOptions = {}): Promise<T> {
    const row = this.#catalogue.require(resource);
    const body = jsonClone(object);
    const name = body.metadata?.name ?? "";
    return (await this.#writer.replace(row, namespaceOf(row, body), name, () => body, internal(options))).object as T;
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

  /** Reading, changing and storing usually happen without a pause, so no other write comes between. */
  async #modifyOnce<T>(
    resource: string,
    namespace: string,
    name: string,
    // biome-ignore lint/suspicious/noConfusingVoidType: as in the contract.
    change: (draft: never) => false | void,
    options: WriteOptions,
  ): Promise<T | undefined> {
    const row = this.#catalogue.require(resource);
    const old = this.#versions.latest(row, namespace, name);
    if (!old) return undefined;
    const draft = jsonClone<ApiObject>(old);
    if (change(draft as never) === false) return undefined;
    if (jsonEqual(draft, old)) {
      await this.#storage.settled(row.key, namespace, name);
      return old as T;
    }
    return (await this.#writer.replace(row, namespace, name, () => draft, internal(options))).object as T;
  }

  async delete(resource: string, namespace: string, name: string, options: DeleteOptions = {}): Promise<void> {
    await this.#writer.remove(this.#rowToDelete(resource, namespace, name), namespace, name, options);
  }

  /** The version in which the object is stored. Its conversion webhook may be gone already. */
  #rowToDelete(key: string, namespace: string, name: string): ResourceRow {
    const row = this.#catalogue.require(key);
    if (!row.converter) return row;
    const { apiVersion = "" } = this.#storage.latest(key, namespace, name) ?? {};
    return this.#catalogue.find(row.group, apiVersion.slice(row.group.length + 1), row.plural) ?? row;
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

function namespaceOf(row: ResourceRow, body: ApiObject): string {
  return row.namespaced ? (body.metadata?.namespace ?? "default") : "";
}
