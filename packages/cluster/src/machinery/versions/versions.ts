/**
 * Shows custom resources in every served version, and stores them in the one that their definition names. Objects from
 * before a change of that version move when they are next written. As in Kubernetes, defaults are also filled in when an
 * object is read, so a new default applies to objects of any age.
 */

import { deepFreeze, jsonClone, jsonEqual } from "../json.ts";
import { apiVersionOf, type ResourceRow } from "../resources/row.ts";
import type { Storage, Unversioned } from "../storage/storage.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { Unconverted, whenConverted } from "./unconverted.ts";
import { convertByWebhook } from "./webhook.ts";

export class Versions {
  readonly #storage: Storage;
  /** What each object looks like in the versions in which it was read. Stored objects never change. */
  readonly #seen = new WeakMap<StoredObject, WeakMap<ResourceRow, StoredObject>>();

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  latest(row: ResourceRow, namespace: string, name: string): StoredObject | undefined {
    const item = this.#storage.latest(row.key, namespace, name);
    return item && this.one(row, item);
  }

  /** The object in the row's version. Throws Unconverted if a webhook has to make it first. */
  one(row: ResourceRow, item: StoredObject): StoredObject {
    return row.isCustom ? (this.all(row, [item])[0] as StoredObject) : item;
  }

  /** Returns `items` itself if none of them looks different. */
  all(row: ResourceRow, items: readonly StoredObject[]): readonly StoredObject[] {
    if (!row.isCustom) return items;
    const found = items.map((item) => this.#seen.get(item)?.get(row) ?? this.#read(row, item));
    const missing = items.filter((_, index) => found[index] === undefined);
    if (missing.length > 0) throw new Unconverted(() => this.#convert(row, missing));
    return found.every((item, index) => item === items[index]) ? items : (found as StoredObject[]);
  }

  /** Whether the object is still stored in another version than its definition names. */
  mustMove({ key, group, storageVersion }: ResourceRow, { metadata }: StoredObject): boolean {
    const stored = this.#storage.latest(key, metadata.namespace ?? "", metadata.name);
    return storageVersion !== undefined && stored?.apiVersion !== apiVersionOf({ group, version: storageVersion });
  }

  /**
   * Stores an object that is complete in the row's version, and returns it in that version. If a webhook has to convert
   * it, `confirm` is called afterwards, and throws if the write is no longer valid.
   */
  async put(row: ResourceRow, draft: Unversioned, confirm: () => void): Promise<StoredObject> {
    const { key, version, storageVersion = version } = row;
    if (version === storageVersion) return this.#storage.put(key, draft);
    const inStorage = { ...row, version: storageVersion };
    let stored: Unversioned = { ...draft, apiVersion: apiVersionOf(inStorage) };
    if (row.converter) {
      [stored = stored] = await convertByWebhook(this.#storage, inStorage, [draft as StoredObject]);
      confirm();
    }
    const item = await this.#storage.put(key, stored);
    return whenConverted(() => this.one(row, item));
  }

  /** Undefined if a webhook is needed. */
  #read(row: ResourceRow, item: StoredObject): StoredObject | undefined {
    if (row.converter && item.apiVersion !== apiVersionOf(row)) return undefined;
    return this.#remember(row, item, item);
  }

  async #convert(row: ResourceRow, items: readonly StoredObject[]): Promise<void> {
    const converted = await convertByWebhook(this.#storage, row, items);
    for (const [index, item] of items.entries()) this.#remember(row, item, converted[index] as StoredObject);
  }

  #remember(row: ResourceRow, item: StoredObject, inVersion: StoredObject): StoredObject {
    const draft = { ...jsonClone<ApiObject>(inVersion), apiVersion: apiVersionOf(row) };
    row.strategy.defaults?.(draft);
    const seen = jsonEqual(draft, item) ? item : (deepFreeze(draft) as StoredObject);
    const known = this.#seen.get(item) ?? new WeakMap<ResourceRow, StoredObject>();
    this.#seen.set(item, known.set(row, seen));
    return seen;
  }
}
