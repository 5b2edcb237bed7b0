/**
 * Creates, replaces and deletes objects of every kind. Each operation is synchronous from reading the latest state to
 * queueing its journal record, so no other write can interleave. Only then does it await durability.
 */

import type { AddressPlan } from "../address-plan.ts";
import type { RequestOptions, WriteResult } from "../api-registry.ts";
import { isSameExceptTimes, trackUpdate } from "../apply/track.ts";
import type { SchemaSource } from "../fields/schema.ts";
import { jsonClone, jsonEqual } from "../json.ts";
import { generateName } from "../names.ts";
import {
  alreadyExists,
  badRequest,
  conflict,
  forbiddenObject,
  namespaceTerminating,
  notFound,
} from "../resources/errors.ts";
import type { WriteContext } from "../resources/kind.ts";
import { qualifiedKind, type ResourceInfo } from "../resources/resource-info.ts";
import type { Storage, Unversioned } from "../storage/storage.ts";
import type { ApiObject, Clock, DeleteOptions, StoredObject } from "../types.ts";
import { invalid, invalidObject } from "../validation/field-error.ts";
import { validateMetadata } from "../validation/metadata.ts";
import { ConversionNeededError } from "../versions/unconverted.ts";
import type { VersionConverter } from "../versions/versions.ts";
import { ServiceAllocator } from "./allocator.ts";
import { checkLimitsAndQuotas, checkQuotas } from "./bounds.ts";
import { type DecodeOptions, readFields } from "./decoding.ts";
import { checkPreconditions, decideDeletion, isReadyForRemoval } from "./deletion.ts";
import { checkName, type Draft, dropNullFields, withIdentity } from "./identity.ts";
import { initMetadata, preserveMetadata, raisesGeneration } from "./metadata.ts";
import { applyDefaults, applyStrategy, throwIfInvalid } from "./strategy.ts";
import { mergeSubresource } from "./subresources.ts";

export interface WriterDependencies {
  readonly storage: Storage;
  readonly plan: AddressPlan;
  readonly clock: Clock;
  /** If absent, the fields of the built-in kinds are not checked. */
  readonly schemas?: SchemaSource;
}

export interface WriteRequestOptions extends RequestOptions, DecodeOptions {
  /** Whether the writer is a part of the cluster itself. */
  readonly isInternal?: boolean;
  /** Whether server-side apply has already computed the owners of the fields. */
  readonly isApplied?: boolean;
}

interface Transaction {
  readonly context: WriteContext;
  readonly warnings: string[];
  /** Frees the addresses and ports that the write allocated. */
  abort(): void;
}

const MAX_NAME_TRIES = 8;

export class ObjectWriter {
  readonly #storage: Storage;
  readonly #versions: VersionConverter;
  readonly #clock: Clock;
  readonly #plan: AddressPlan;
  readonly #allocator: ServiceAllocator;
  readonly #schemas: SchemaSource | undefined;

  constructor({ storage, plan, clock, schemas }: WriterDependencies, versions: VersionConverter) {
    this.#versions = versions;
    this.#schemas = schemas;
    this.#storage = storage;
    this.#clock = clock;
    this.#plan = plan;
    this.#allocator = new ServiceAllocator(plan);
    this.#loadServiceAllocations();
  }

  /** The caller must not use `body` afterwards. */
  async create(
    resource: ResourceInfo,
    namespace: string,
    body: ApiObject,
    options: WriteRequestOptions,
  ): Promise<WriteResult> {
    const transaction = this.#begin(options);
    return this.#abortOnError(transaction, async () => {
      const named = withIdentity(resource, namespace, body);
      this.#readFields(resource, named, options, transaction.context);
      applyDefaults(resource, named);
      const requested = jsonClone<ApiObject>(named);
      const draft = this.#composeNew(resource, named, transaction.context);
      this.#trackManagedFields(resource, undefined, draft, options, requested);
      const object = await this.#store(resource, draft, options, transaction);
      return { object, created: true, warnings: transaction.warnings };
    });
  }

  /** The requested object with its defaults, as admission sees it. The caller must not use `body` afterwards. */
  draft(
    resource: ResourceInfo,
    namespace: string,
    body: ApiObject,
    options: WriteRequestOptions,
  ): { draft: Draft; warnings: string[] } {
    const { context, warnings } = this.#begin(options);
    const draft = withIdentity(resource, namespace, body);
    this.#readFields(resource, draft, options, context);
    applyDefaults(resource, draft);
    this.#generateNameIfMissing(resource, draft);
    return { draft, warnings };
  }

  /** Whether a PUT to this address creates an object. */
  isCreatedByPut(resource: ResourceInfo, namespace: string, name: string): boolean {
    return (
      resource.strategy.isCreatedByPut === true && this.#storage.latest(resource.key, namespace, name) === undefined
    );
  }

  /** Returns `body` as the object of that name. Throws BadRequest if it has another name. */
  named(resource: ResourceInfo, namespace: string, name: string, body: ApiObject): Draft {
    const draft = withIdentity(resource, namespace, body);
    checkName(draft, name);
    return draft;
  }

  /** Replaces the object with the result of `change`, which must be a new draft that nobody uses afterwards. */
  async replace(
    resource: ResourceInfo,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    options: WriteRequestOptions,
  ): Promise<WriteResult> {
    const old = this.#require(resource, namespace, name);
    const transaction = this.#begin(options);
    return this.#abortOnError(transaction, async () => {
      const named = withIdentity(resource, namespace, change(old));
      this.#readFields(resource, named, options, transaction.context);
      const draft = this.#composeUpdate(resource, old, named, options, transaction.context);
      this.#trackManagedFields(resource, old, draft, options);
      const object = await this.#storeUpdate(resource, old, draft, options, transaction);
      return { object, created: false, warnings: transaction.warnings };
    });
  }

  async remove(resource: ResourceInfo, namespace: string, name: string, options: DeleteOptions) {
    const old = this.#require(resource, namespace, name);
    checkPreconditions(resource, old, options);
    const { deletion: rules } = resource.strategy;
    const refusal = rules?.refusal?.(old);
    if (refusal !== undefined) throw forbiddenObject(resource, name, refusal);
    const finalizers = rules?.finalizers?.(old, (resource) => this.#storage.collection(resource).list()) ?? [];
    const deletion = decideDeletion(resource, old, { ...options, finalizers }, this.#clock.now());
    if (deletion.kind === "drop") return { object: options.dryRun ? old : await this.#drop(resource, old), gone: true };
    if (deletion.kind === "none" || options.dryRun) {
      await this.#storage.settled(resource.key, namespace, name);
      return { object: old, gone: false };
    }
    return { object: await this.#put(resource, deletion.object as Unversioned), gone: false };
  }

  #require(resource: ResourceInfo, namespace: string, name: string): StoredObject {
    const object = this.#versions.latest(resource, namespace, name);
    if (!object) throw notFound(resource, name);
    return object;
  }

  #composeNew(resource: ResourceInfo, draft: Draft, context: WriteContext): Draft {
    if (draft.metadata.resourceVersion) throw badRequest("resourceVersion should not be set on objects to be created");
    this.#generateNameIfMissing(resource, draft);
    initMetadata(resource, draft, context.now);
    if (hasStatus(resource) && resource.key !== "nodes") delete draft.status;
    this.#checkNamespace(resource, draft);
    applyStrategy(resource, draft, context);
    checkLimitsAndQuotas(resource, draft, context);
    if (this.#isNameTaken(resource, draft)) throw alreadyExists(resource, draft.metadata.name!);
    return draft;
  }

  /** Checks the fields against the schema, except in the cluster's own writes, which the compiler has checked. */
  #readFields(resource: ResourceInfo, draft: Draft, options: WriteRequestOptions, context: WriteContext): void {
    const schema = resource.fields ?? this.#schemas?.schemaOf(resource);
    if (schema && !options.isInternal) readFields(resource, draft, schema, options, context.warn);
    if (!resource.isCustom) dropNullFields(draft);
  }

  #checkNamespace(resource: ResourceInfo, { metadata }: Draft): void {
    if (!resource.namespaced) return;
    const { namespace = "", name = "" } = metadata;
    const namespaceObject = this.#storage.latest("namespaces", "", namespace);
    if (!namespaceObject) throw notFound({ group: "", plural: "namespaces" }, namespace);
    if (namespaceObject.metadata.deletionTimestamp) throw namespaceTerminating(resource, name, namespace);
  }

  #generateNameIfMissing(resource: ResourceInfo, draft: Draft): void {
    const { name, generateName: prefix } = draft.metadata;
    if (name || !prefix) return;
    for (let tries = 0; tries < MAX_NAME_TRIES; tries++) {
      draft.metadata.name = generateName(prefix);
      if (!this.#isNameTaken(resource, draft)) return;
    }
  }

  #isNameTaken({ key }: ResourceInfo, { metadata }: Draft): boolean {
    return this.#storage.latest(key, metadata.namespace ?? "", metadata.name!) !== undefined;
  }

  #composeUpdate(
    resource: ResourceInfo,
    old: StoredObject,
    body: Draft,
    options: WriteRequestOptions,
    context: WriteContext,
  ): Draft {
    checkName(body, old.metadata.name);
    checkVersion(resource, body, old, context);
    const { subresource } = options;
    if (subresource) return this.#composeSubresource(resource, old, body, subresource, context);
    preserveMetadata(body, old);
    if (hasStatus(resource)) preserveStatus(body, old);
    applyStrategy(resource, body, context, old);
    checkQuotas(resource, body, context, old);
    if (raisesGeneration(resource, body, old)) body.metadata.generation = (old.metadata.generation ?? 0) + 1;
    return body;
  }

  #composeSubresource(
    resource: ResourceInfo,
    old: StoredObject,
    body: Draft,
    subresource: string,
    context: WriteContext,
  ): Draft {
    const draft = mergeSubresource(resource, subresource, body, old);
    if (!draft) throw badRequest(`${resource.key} has no subresource ${subresource} that can be written`);
    throwIfInvalid(resource, draft, validateMetadata(resource.strategy, draft, old));
    const rules = resource.strategy.subresourceRules?.[subresource];
    if (rules) {
      // Without the defaults, the next write of the object would seem to change it.
      applyDefaults(resource, draft);
      throwIfInvalid(resource, draft, rules(draft, old));
      resource.strategy.admit?.(draft, context, old);
      checkQuotas(resource, draft, context, old);
    }
    if (resource.isCustom) throwIfInvalid(resource, draft, resource.strategy.validate?.(draft, old) ?? []);
    // Binding a pod to a node does not change what its author wants, so the generation stays.
    if (subresource !== "binding" && raisesGeneration(resource, draft, old))
      draft.metadata.generation = (old.metadata.generation ?? 0) + 1;
    return draft;
  }

  #trackManagedFields(
    resource: ResourceInfo,
    old: StoredObject | undefined,
    draft: Draft,
    options: WriteRequestOptions,
    requested?: ApiObject,
  ): void {
    const { fieldManager: manager, subresource, isApplied } = options;
    // As in Kubernetes, nobody owns the fields that a binding sets.
    if (!isApplied && subresource !== "binding")
      trackUpdate(resource, old, draft, { manager, subresource, now: this.#clock.now() }, requested);
  }

  async #storeUpdate(
    resource: ResourceInfo,
    old: StoredObject,
    draft: Draft,
    options: WriteRequestOptions,
    transaction: Transaction,
  ): Promise<StoredObject> {
    const isSame = options.isApplied ? isSameExceptTimes(draft, old) : jsonEqual(draft, old);
    if (isSame && !this.#versions.needsMigration(resource, old)) {
      await this.#storage.settled(resource.key, old.metadata.namespace ?? "", old.metadata.name);
      return old;
    }
    if (isReadyForRemoval(resource, draft) && !options.dryRun) return this.#drop(resource, draft as StoredObject);
    const object = await this.#store(resource, draft, options, transaction);
    if (resource.key === "services" && !options.dryRun) this.#allocator.releaseUnused(old.metadata.uid, old, object);
    return object;
  }

  async #store(
    resource: ResourceInfo,
    draft: Draft,
    options: WriteRequestOptions,
    transaction: Transaction,
  ): Promise<StoredObject> {
    if (!options.dryRun) return this.#put(resource, draft as Unversioned);
    transaction.abort();
    return draft as StoredObject;
  }

  /** Others may write while a webhook converts the object. Then ConversionNeededError makes the caller start over. */
  #put(resource: ResourceInfo, draft: Unversioned): Promise<StoredObject> {
    const { namespace = "", name } = draft.metadata;
    const objectBefore = this.#storage.latest(resource.key, namespace, name);
    return this.#versions.put(resource, draft, () => {
      if (objectBefore === undefined) this.#checkNamespace(resource, draft);
      if (this.#storage.latest(resource.key, namespace, name) === objectBefore) return;
      throw objectBefore ? new ConversionNeededError(async () => undefined) : alreadyExists(resource, name);
    });
  }

  async #drop(resource: ResourceInfo, object: StoredObject): Promise<StoredObject> {
    const deleted = await this.#storage.drop(resource.key, object);
    if (resource.key === "services") this.#allocator.releaseUnused(object.metadata.uid, object, undefined);
    return deleted;
  }

  #begin(options: WriteRequestOptions): Transaction {
    const warnings: string[] = [];
    const allocations = this.#allocator.begin();
    const context: WriteContext = {
      latest: (resource, namespace, name) => this.#storage.latest(resource, namespace, name),
      listLatest: (resource, namespace) => this.#storage.listLatest(resource, namespace),
      list: (resource) => this.#storage.collection(resource).list(),
      plan: this.#plan,
      now: this.#clock.now(),
      isInternal: options.isInternal ?? false,
      allocations,
      warn: (message) => warnings.push(message),
    };
    return { context, warnings, abort: () => allocations.release() };
  }

  async #abortOnError<T>(transaction: Transaction, write: () => Promise<T>): Promise<T> {
    try {
      return await write();
    } catch (error) {
      transaction.abort();
      throw error;
    }
  }

  #loadServiceAllocations(): void {
    for (const service of this.#storage.collection("services").list())
      this.#allocator.adopt(service.metadata.uid, service);
  }
}

const hasStatus = (resource: ResourceInfo) => resource.subresources.includes("status");

function preserveStatus(draft: Draft, old: StoredObject): void {
  if (old.status === undefined) delete draft.status;
  else draft.status = jsonClone(old.status); // defaults write into it, and the stored one is frozen
}

function checkVersion(
  resource: ResourceInfo,
  { metadata }: Draft,
  old: StoredObject,
  { isInternal }: WriteContext,
): void {
  const { uid, resourceVersion, name } = old.metadata;
  if (metadata.uid && metadata.uid !== uid)
    throw conflict(
      resource,
      name,
      `Precondition failed: UID in precondition: ${metadata.uid}, UID in object meta: ${uid}`,
    );
  if (metadata.resourceVersion && metadata.resourceVersion !== resourceVersion) throw conflict(resource, name);
  if (!metadata.resourceVersion && resource.strategy.isVersionRequired && !isInternal)
    throw invalidObject(qualifiedKind(resource), name, [versionMissing]);
}

const versionMissing = invalid("metadata.resourceVersion", 0, "must be specified for an update");
