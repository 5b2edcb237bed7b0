/**
 * Shows custom resources in every served version, and stores them in the one that their definition names. If that
 * storage version changes, existing objects are migrated at their next write. As in Kubernetes, defaults are also
 * filled in when an object is read, so a new default applies to objects of any age.
 */

import { deepFreeze, jsonClone, jsonEqual } from "../json.ts";
import { apiVersionOf, type ResourceInfo } from "../resources/resource-info.ts";
import type { Storage, Unversioned } from "../storage/storage.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { ConversionNeededError, whenConverted } from "./unconverted.ts";
import { convertByWebhook } from "./webhook.ts";

export class VersionConverter {
  readonly #storage: Storage;
  /** What each object looks like in the versions in which it was read. Stored objects never change. */
  readonly #views = new WeakMap<StoredObject, WeakMap<ResourceInfo, StoredObject>>();

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  latest(resource: ResourceInfo, namespace: string, name: string): StoredObject | undefined {
    const item = this.#storage.latest(resource.key, namespace, name);
    return item && this.inVersion(resource, item);
  }

  /** The object in the resource's version. Throws ConversionNeededError if a webhook has to make it first. */
  inVersion(resource: ResourceInfo, item: StoredObject): StoredObject {
    return resource.isCustom ? (this.allInVersion(resource, [item])[0] as StoredObject) : item;
  }

  /** Returns `items` itself if conversion and defaults change none of them. */
  allInVersion(resource: ResourceInfo, items: readonly StoredObject[]): readonly StoredObject[] {
    if (!resource.isCustom) return items;
    const views = items.map((item) => this.#views.get(item)?.get(resource) ?? this.#read(resource, item));
    const missing = items.filter((_, index) => views[index] === undefined);
    if (missing.length > 0) throw new ConversionNeededError(() => this.#convert(resource, missing));
    return views.every((item, index) => item === items[index]) ? items : (views as StoredObject[]);
  }

  /** Whether the object is still stored in another version than its definition names. */
  needsMigration({ key, group, storageVersion }: ResourceInfo, { metadata }: StoredObject): boolean {
    const stored = this.#storage.latest(key, metadata.namespace ?? "", metadata.name);
    return storageVersion !== undefined && stored?.apiVersion !== apiVersionOf({ group, version: storageVersion });
  }

  /**
   * Stores an object that is complete in the resource's version, and returns it in that version. If a webhook has to convert
   * it, `confirm` is called afterwards, and throws if the write is no longer valid.
   */
  async put(resource: ResourceInfo, draft: Unversioned, confirm: () => void): Promise<StoredObject> {
    const { key, version, storageVersion = version } = resource;
    if (version === storageVersion) return this.#storage.put(key, draft);
    const inStorage = { ...resource, version: storageVersion };
    let stored: Unversioned = { ...draft, apiVersion: apiVersionOf(inStorage) };
    if (resource.converter) {
      [stored = stored] = await convertByWebhook(this.#storage, inStorage, [draft as StoredObject]);
      confirm();
    }
    const item = await this.#storage.put(key, stored);
    return whenConverted(() => this.inVersion(resource, item));
  }

  /** Undefined if a webhook is needed. */
  #read(resource: ResourceInfo, item: StoredObject): StoredObject | undefined {
    if (resource.converter && item.apiVersion !== apiVersionOf(resource)) return undefined;
    return this.#cacheView(resource, item, item);
  }

  async #convert(resource: ResourceInfo, items: readonly StoredObject[]): Promise<void> {
    const converted = await convertByWebhook(this.#storage, resource, items);
    for (const [index, item] of items.entries()) this.#cacheView(resource, item, converted[index] as StoredObject);
  }

  #cacheView(resource: ResourceInfo, item: StoredObject, converted: StoredObject): StoredObject {
    const draft = { ...jsonClone<ApiObject>(converted), apiVersion: apiVersionOf(resource) };
    resource.strategy.defaults?.(draft);
    const view = jsonEqual(draft, item) ? item : (deepFreeze(draft) as StoredObject);
    const viewsByResource = this.#views.get(item) ?? new WeakMap<ResourceInfo, StoredObject>();
    this.#views.set(item, viewsByResource.set(resource, view));
    return view;
  }
}
