/**
 * Creates, replaces and deletes objects of every kind. Each operation runs without a pause from reading the latest
 * state to taking its place in the journal, so no other write can come between. Only then does it wait.
 */

import type { AddressPlan } from "../address-plan.ts";
import type { RequestOptions, WriteResult } from "../api-registry.ts";
import { trackUpdate } from "../apply/track.ts";
import type { SchemaSource } from "../fields/schema.ts";
import { jsonClone, jsonEqual } from "../json.ts";
import { generateName } from "../names.ts";
import type { WriteContext } from "../resources/kind.ts";
import {
  alreadyExists,
  badRequest,
  conflict,
  forbiddenObject,
  namespaceTerminating,
  notFound,
} from "../resources/refusals.ts";
import { qualifiedKind, type ResourceRow } from "../resources/row.ts";
import type { Storage, Unversioned } from "../storage/storage.ts";
import type { ApiObject, Clock, DeleteOptions, StoredObject } from "../types.ts";
import { invalid, invalidObject } from "../validation/field-error.ts";
import { validateMetadata } from "../validation/metadata.ts";
import { Unconverted } from "../versions/unconverted.ts";
import type { Versions } from "../versions/versions.ts";
import { Allocator } from "./allocator.ts";
import { checkBounds, checkQuotas } from "./bounds.ts";
import { type DecodeOptions, readFields } from "./decoding.ts";
import { checkPreconditions, decideDeletion, isReleased } from "./deletion.ts";
import { checkName, type Draft, dropNullFields, identify } from "./identity.ts";
import { beginMetadata, carryMetadata, differsInSpec } from "./metadata.ts";
import { applyDefaults, applyStrategy, refuse } from "./strategy.ts";
import { mergeSubresource } from "./subresources.ts";

export interface WriterParts {
  readonly storage: Storage;
  readonly plan: AddressPlan;
  readonly clock: Clock;
  /** If absent, the fields of the built-in kinds are not checked. */
  readonly schemas?: SchemaSource;
}

export interface Intent extends RequestOptions, DecodeOptions {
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

export class Writer {
  readonly #storage: Storage;
  readonly #versions: Versions;
  readonly #clock: Clock;
  readonly #plan: AddressPlan;
  readonly #allocator: Allocator;
  readonly #schemas: SchemaSource | undefined;

  constructor({ storage, plan, clock, schemas }: WriterParts, versions: Versions) {
    this.#versions = versions;
    this.#schemas = schemas;
    this.#storage = storage;
    this.#clock = clock;
    this.#plan = plan;
    this.#allocator = new Allocator(plan);
    this.#followServices();
  }

  /** The caller must not use `body` afterwards. */
  async create(row: ResourceRow, namespace: string, body: ApiObject, intent: Intent): Promise<WriteResult> {
    const transaction = this.#begin(intent);
    return this.#guard(transaction, async () => {
      const named = identify(row, namespace, body);
      this.#readFields(row, named, intent, transaction.context);
      applyDefaults(row, named);
      const asked = jsonClone<ApiObject>(named);
      const draft = this.#composeNew(row, named, transaction.context);
      this.#track(row, undefined, draft, intent, asked);
      const object = await this.#store(row, draft, intent, transaction);
      return { object, created: true, warnings: transaction.warnings };
    });
  }

  /**
   * Reads the object that a request asks to create and applies the defaults, before the server adds anything else. The
   * caller must not use `body` afterwards.
   */
  draft(row: ResourceRow, namespace: string, body: ApiObject, intent: Intent): { draft: Draft; warnings: string[] } {
    const { context, warnings } = this.#begin(intent);
    const draft = identify(row, namespace, body);
    this.#readFields(row, draft, intent, context);
    applyDefaults(row, draft);
    const { name, generateName: prefix } = draft.metadata;
    if (!name && prefix) draft.metadata.name = generateName(prefix);
    return { draft, warnings };
  }

  /** Whether a PUT to this address creates an object. */
  createsBy(row: ResourceRow, namespace: string, name: string): boolean {
    return row.strategy.isCreatedByPut === true && this.#storage.latest(row.key, namespace, name) === undefined;
  }

  /** Returns `body` as the object of that name. Throws BadRequest if it has another name. */
  named(row: ResourceRow, namespace: string, name: string, body: ApiObject): Draft {
    const draft = identify(row, namespace, body);
    checkName(draft, name);
    return draft;
  }

  /**
   * Replaces the object with the result of `change`, which must be a new draft. Nobody else may use that draft
   * afterwards.
   */
  async replace(
    row: ResourceRow,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    intent: Intent,
  ): Promise<WriteResult> {
    const old = this.#require(row, namespace, name);
    const transaction = this.#begin(intent);
    return this.#guard(transaction, async () => {
      const named = identify(row, namespace, change(old));
      this.#readFields(row, named, intent, transaction.context);
      const draft = this.#composeNext(row, old, named, intent, transaction.context);
      this.#track(row, old, draft, intent);
      const object = await this.#storeNext(row, old, draft, intent, transaction);
      return { object, created: false, warnings: transaction.warnings };
    });
  }

  async remove(row: ResourceRow, namespace: string, name: string, options: DeleteOptions) {
    const old = this.#require(row, namespace, name);
    checkPreconditions(row, old, options);
    const { deletion: rules } = row.strategy;
    const refusal = rules?.refusal?.(old);
    if (refusal !== undefined) throw forbiddenObject(row, name, refusal);
    const finalizers = rules?.finalizers?.(old, (resource) => this.#storage.collection(resource).list()) ?? [];
    const deletion = decideDeletion(row, old, { ...options, finalizers }, this.#clock.now());
    if (deletion.kind === "drop") return { object: options.dryRun ? old : await this.#drop(row, old), gone: true };
    if (deletion.kind === "none" || options.dryRun) {
      await this.#storage.settled(row.key, namespace, name);
      return { object: old, gone: false };
    }
    return { object: await this.#put(row, deletion.object as Unversioned), gone: false };
  }

  #require(row: ResourceRow, namespace: string, name: string): StoredObject {
    const object = this.#versions.latest(row, namespace, name);
    if (!object) throw notFound(row, name);
    return object;
  }

  #composeNew(row: ResourceRow, draft: Draft, context: WriteContext): Draft {
    if (draft.metadata.resourceVersion) throw badRequest("resourceVersion should not be set on objects to be created");
    beginMetadata(row, draft, context.now);
    if (hasStatus(row) && row.key !== "nodes") delete draft.status;
    this.#checkNamespace(row, draft);
    applyStrategy(row, draft, context);
    checkBounds(row, draft, context);
    this.#checkFree(row, draft);
    return draft;
  }

  /** The cluster's own parts need no check, since the compiler checks their types. */
  #readFields(row: ResourceRow, draft: Draft, intent: Intent, context: WriteContext): void {
    const schema = row.fields ?? this.#schemas?.schemaOf(row);
    if (schema && !intent.isInternal) readFields(row, draft, schema, intent, context.warn);
    if (!row.isCustom) dropNullFields(draft);
  }

  #checkNamespace(row: ResourceRow, { metadata }: Draft): void {
    if (!row.namespaced) return;
    const { namespace = "", name = "" } = metadata;
    const holder = this.#storage.latest("namespaces", "", namespace);
    if (!holder) throw notFound({ group: "", plural: "namespaces" }, namespace);
    if (holder.metadata.deletionTimestamp) throw namespaceTerminating(row, name, namespace);
  }

  /** If a generated name is taken, generates another. */
  #checkFree(row: ResourceRow, { metadata }: Draft): void {
    const isTaken = () => this.#storage.latest(row.key, metadata.namespace ?? "", metadata.name!) !== undefined;
    for (let tries = 1; isTaken(); tries++) {
      if (!metadata.generateName || tries > MAX_NAME_TRIES) throw alreadyExists(row, metadata.name!);
      metadata.name = generateName(metadata.generateName);
    }
  }

  #composeNext(row: ResourceRow, old: StoredObject, body: Draft, intent: Intent, context: WriteContext): Draft {
    checkName(body, old.metadata.name);
    checkVersion(row, body, old, context);
    const { subresource } = intent;
    if (subresource) return this.#composeSubresource(row, old, body, subresource, context);
    carryMetadata(body, old);
    if (hasStatus(row)) carryStatus(body, old);
    applyStrategy(row, body, context, old);
    checkQuotas(row, body, context, old);
    if (row.strategy.hasGeneration && differsInSpec(body, old))
      body.metadata.generation = (old.metadata.generation ?? 0) + 1;
    return body;
  }

  #composeSubresource(
    row: ResourceRow,
    old: StoredObject,
    body: Draft,
    subresource: string,
    context: WriteContext,
  ): Draft {
    const draft = mergeSubresource(row, subresource, body, old);
    if (!draft) throw badRequest(`${row.key} has no subresource ${subresource} that can be written`);
    refuse(row, draft, validateMetadata(row.strategy, draft, old));
    const rules = row.strategy.subresourceRules?.[subresource];
    if (rules) {
      // Without the defaults, the next write of the object would seem to change it.
      applyDefaults(row, draft);
      refuse(row, draft, rules(draft, old));
      checkQuotas(row, draft, context, old);
    }
    if (row.isCustom) refuse(row, draft, row.strategy.validate?.(draft, old) ?? []);
    // Binding a pod to a node does not change what its author wants, so the generation stays.
    if (subresource !== "binding" && row.strategy.hasGeneration && differsInSpec(draft, old))
      draft.metadata.generation = (old.metadata.generation ?? 0) + 1;
    return draft;
  }

  #track(row: ResourceRow, old: StoredObject | undefined, draft: Draft, intent: Intent, asked?: ApiObject): void {
    const { fieldManager: manager, subresource, isApplied } = intent;
    // As in Kubernetes, nobody owns the fields that a binding sets.
    if (!isApplied && subresource !== "binding")
      trackUpdate(row, old, draft, { manager, subresource, now: this.#clock.now() }, asked);
  }

  async #storeNext(
    row: ResourceRow,
    old: StoredObject,
    draft: Draft,
    intent: Intent,
    transaction: Transaction,
  ): Promise<StoredObject> {
    if (jsonEqual(draft, old) && !this.#versions.mustMove(row, old)) {
      await this.#storage.settled(row.key, old.metadata.namespace ?? "", old.metadata.name);
      return old;
    }
    if (isReleased(row, draft) && !intent.dryRun) return this.#drop(row, draft as StoredObject);
    const object = await this.#store(row, draft, intent, transaction);
    if (row.key === "services" && !intent.dryRun) this.#allocator.settle(old.metadata.uid, old, object);
    return object;
  }

  async #store(row: ResourceRow, draft: Draft, intent: Intent, transaction: Transaction): Promise<StoredObject> {
    if (!intent.dryRun) return this.#put(row, draft as Unversioned);
    transaction.abort();
    return draft as StoredObject;
  }

  /** While a webhook converts the object, others may write. Then the draft is based on a state that has passed. */
  #put(row: ResourceRow, draft: Unversioned): Promise<StoredObject> {
    const { namespace = "", name } = draft.metadata;
    const basis = this.#storage.latest(row.key, namespace, name);
    return this.#versions.put(row, draft, () => {
      if (basis === undefined) this.#checkNamespace(row, draft);
      if (this.#storage.latest(row.key, namespace, name) === basis) return;
      throw basis ? new Unconverted(async () => undefined) : alreadyExists(row, name);
    });
  }

  async #drop(row: ResourceRow, object: StoredObject): Promise<StoredObject> {
    const gone = await this.#storage.drop(row.key, object);
    if (row.key === "services") this.#allocator.settle(object.metadata.uid, object, undefined);
    return gone;
  }

  #begin(intent: Intent): Transaction {
    const warnings: string[] = [];
    const allocations = this.#allocator.begin();
    const context: WriteContext = {
      latest: (resource, namespace, name) => this.#storage.latest(resource, namespace, name),
      present: (resource, namespace) => this.#storage.present(resource, namespace),
      list: (resource) => this.#storage.collection(resource).list(),
      plan: this.#plan,
      now: this.#clock.now(),
      isInternal: intent.isInternal ?? false,
      allocations,
      warn: (message) => warnings.push(message),
    };
    return { context, warnings, abort: () => allocations.release() };
  }

  async #guard<T>(transaction: Transaction, write: () => Promise<T>): Promise<T> {
    try {
      return await write();
    } catch (error) {
      transaction.abort();
      throw error;
    }
  }

  #followServices(): void {
    for (const service of this.#storage.collection("services").list())
      this.#allocator.adopt(service.metadata.uid, service);
  }
}

const hasStatus = (row: ResourceRow) => row.subresources.includes("status");

function carryStatus(draft: Draft, old: StoredObject): void {
  if (old.status === undefined) delete draft.status;
  else draft.status = jsonClone(old.status); // defaults write into it, and the stored one is frozen
}

function checkVersion(row: ResourceRow, { metadata }: Draft, old: StoredObject, { isInternal }: WriteContext): void {
  const { uid, resourceVersion, name } = old.metadata;
  if (metadata.uid && metadata.uid !== uid)
    throw conflict(row, name, `Precondition failed: UID in precondition: ${metadata.uid}, UID in object meta: ${uid}`);
  if (metadata.resourceVersion && metadata.resourceVersion !== resourceVersion) throw conflict(row, name);
  if (!metadata.resourceVersion && row.strategy.isVersionRequired && !isInternal)
    throw invalidObject(qualifiedKind(row), name, [versionMissing]);
}

const versionMissing = invalid("metadata.resourceVersion", 0, "must be specified for an update");
