/**
 * Stores the objects, assigns their versions, and decides when a change becomes visible.
 *
 * A write becomes visible (to get, list and watchers) only once it is durable. It would be simpler to show it at once
 * and only delay the response, but that was rejected: a crash in between would undo a change on which a watcher has
 * already acted. The next run would then give the same resourceVersion to another object, and no client could tell the
 * two apart. A Lease that was read that way would break fencing.
 *
 * But writers must not wait for the disk, or group commit would have nothing to group. So there are two views. `latest`
 * includes changes that are on their way to the disk; writers decide on it (preconditions, allocation of names and
 * addresses, admission). `collection` has only what is committed. `#pending` holds the difference between the two.
 * Records become durable in the order of their versions, so a write that was based on a pending one can't survive
 * without it.
 *
 * Without a journal, a change commits within the call.
 */

import { reportError } from "../background.ts";
import { deepFreeze } from "../json.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { Collection } from "./collection.ts";
import { History, type ObjectChange } from "./history.ts";
import type { Journal, JournalRecord } from "./journal.ts";
import { entryBytes } from "./snapshot.ts";

export type ChangeListener = (change: ObjectChange) => void;

/** An object that is complete except for its version, which the storage assigns. */
export type Unversioned = ApiObject & { metadata: { name: string; namespace?: string; resourceVersion?: string } };

type ObjectRecord = Pick<JournalRecord, "operation" | "resource" | "object">;

interface ResourceStore {
  readonly committed: Collection;
  readonly history: History;
  readonly listeners: Set<ChangeListener>;
}

interface Pending {
  /** Undefined if the object is being deleted. */
  readonly object: StoredObject | undefined;
  readonly done: Promise<void>;
}

export interface StorageOptions {
  readonly journal?: Journal;
  /** How many changes are kept per resource for watchers that resume. */
  readonly historyLimit: number;
}

export class Storage {
  readonly #stores = new Map<string, ResourceStore>();
  readonly #pending = new Map<string, Pending>();
  readonly #json = new WeakMap<StoredObject, Buffer>();
  readonly #options: StorageOptions;
  readonly #queue: { readonly version: number; readonly record: JournalRecord }[] = [];
  readonly #deliveries: { readonly listeners: Set<ChangeListener>; readonly change: ObjectChange }[] = [];
  #assignedVersion = 1;
  #committedVersion = 1;
  #oldestVersion = 1;

  constructor(options: StorageOptions) {
    this.#options = options;
  }

  /** The version of the last committed change. */
  get version(): number {
    return this.#committedVersion;
  }

  collection(resource: string): Collection {
    return this.#storeOf(resource).committed;
  }

  history(resource: string): History {
    return this.#storeOf(resource).history;
  }

  resources(): readonly string[] {
    return [...this.#stores.keys()];
  }

  /** The object as the next writer must see it: either committed, or on its way to the disk. */
  latest(resource: string, namespace: string, name: string): StoredObject | undefined {
    const pending = this.#pending.get(pendingKey(resource, namespace, name));
    return pending ? pending.object : this.collection(resource).get(namespace, name);
  }

  /** All objects of a namespace, as the next writer must see them. */
  listLatest(resource: string, namespace: string): readonly StoredObject[] {
    const committed = this.collection(resource).list(namespace);
    const prefix = pendingKey(resource, namespace, "");
    const uncommitted = [...this.#pending].filter(([key]) => key.startsWith(prefix));
    if (uncommitted.length === 0) return committed;
    const names = new Set(uncommitted.map(([key]) => key.slice(prefix.length)));
    const others = committed.filter(({ metadata }) => !names.has(metadata.name));
    return [...others, ...uncommitted.flatMap(([, { object }]) => object ?? [])];
  }

  /** Resolves when the object is durable as `latest` returns it. */
  async settled(resource: string, namespace: string, name: string): Promise<void> {
    await this.#pending.get(pendingKey(resource, namespace, name))?.done;
  }

  /** The object's JSON. It is made once and then cached. */
  json(object: StoredObject): Buffer {
    const known = this.#json.get(object);
    if (known) return known;
    const json = Buffer.from(JSON.stringify(object));
    this.#json.set(object, json);
    return json;
  }

  /**
   * Creates or replaces an object. The caller must not use `object` afterwards, since it is frozen. Resolves when the
   * change is durable and visible.
   */
  async put(resource: string, object: Unversioned): Promise<StoredObject> {
    return this.#write("put", resource, object);
  }

  /** Deletes an object. Resolves with its last state, under the version of the deletion. */
  async drop(resource: string, object: StoredObject): Promise<StoredObject> {
    return this.#write("drop", resource, { ...object, metadata: { ...object.metadata } });
  }

  /** Calls `listener` with every later change of the resource, in commit order. Returns a function to unsubscribe. */
  listen(resource: string, listener: ChangeListener): () => void {
    const { listeners } = this.#storeOf(resource);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  /** Adds an object from a snapshot. Must be called before the first write. */
  load(resource: string, object: StoredObject): void {
    this.collection(resource).set(deepFreeze(object));
  }

  /** Sets the version of the loaded objects. Earlier changes are unknown. */
  startAt(version: number): void {
    this.#assignedVersion = version;
    this.#committedVersion = version;
    this.#oldestVersion = version;
  }

  /** Applies a change from the journal, before the first write. A deletion's record may hold only the identity. */
  replay({ operation, resource, object }: ObjectRecord): void {
    const { namespace = "", name, resourceVersion } = object.metadata;
    this.#assignedVersion = Number(resourceVersion);
    const last = operation === "drop" ? this.collection(resource).get(namespace, name) : undefined;
    const state = last ? { ...last, metadata: { ...last.metadata, resourceVersion } } : object;
    this.#commit({ operation, resource, object: deepFreeze(state) });
  }

  async close(): Promise<void> {
    await this.#options.journal?.close();
  }

  /** Discards the changes that are not durable yet. The journal has removed them from the log, and rejects them. */
  rollBack(): void {
    this.#assignedVersion = this.#committedVersion;
    this.#queue.length = 0;
    this.#pending.clear();
  }

  async #write(operation: JournalRecord["operation"], resource: string, draft: Unversioned): Promise<StoredObject> {
    const version = this.#assignedVersion + 1;
    draft.metadata.resourceVersion = String(version);
    const object = deepFreeze(draft) as StoredObject;
    const record = { operation, resource, object };
    const { journal } = this.#options;
    if (journal) await this.#log(journal, version, { ...record, ...this.#measureGrowth(record) });
    else {
      this.#assignedVersion = version;
      this.#commit(record);
    }
    return object;
  }

  #measureGrowth({ operation, resource, object }: ObjectRecord) {
    const { namespace = "", name } = object.metadata;
    const old = this.latest(resource, namespace, name);
    const json = this.json(object);
    const before = old ? entryBytes(resource, this.json(old)) : 0;
    return { json, growthBytes: (operation === "put" ? entryBytes(resource, json) : 0) - before };
  }

  async #log(journal: Journal, version: number, record: JournalRecord): Promise<void> {
    const { namespace = "", name, deletionTimestamp } = record.object.metadata;
    // An object that is being deleted may always change, since its deletion frees room.
    if (!deletionTimestamp) journal.check(record.growthBytes);
    this.#assignedVersion = version;
    const key = pendingKey(record.resource, namespace, name);
    this.#queue.push({ version, record });
    const done = journal.append(record).then(() => this.#commitUpTo(version));
    const pending = { object: record.operation === "put" ? record.object : undefined, done };
    this.#pending.set(key, pending);
    try {
      await done;
    } finally {
      if (this.#pending.get(key) === pending) this.#pending.delete(key);
    }
  }

  /**
   * All records before a durable one are durable too. They are committed together, so the order holds even if the
   * journal's promises resolve in another order.
   */
  #commitUpTo(version: number): void {
    while (this.#queue[0] && this.#queue[0].version <= version) this.#commit(this.#queue.shift()!.record);
  }

  #commit({ operation, resource, object }: ObjectRecord): void {
    const { committed, history, listeners } = this.#storeOf(resource);
    const { namespace = "", name } = object.metadata;
    const previous = committed.get(namespace, name);
    if (operation === "put") committed.set(object);
    else committed.delete(namespace, name);
    this.#committedVersion = Number(object.metadata.resourceVersion);
    const type = operation === "drop" ? "DELETED" : previous ? "MODIFIED" : "ADDED";
    const change: ObjectChange = previous ? { type, object, previous } : { type, object };
    history.push(change);
    if (previous) this.#json.delete(previous);
    this.#deliveries.push({ listeners, change });
    // With more than one, `#deliver` is already running further up the stack.
    if (this.#deliveries.length === 1) this.#deliver();
  }

  /**
   * A listener may write, which can commit another change before the other listeners have seen this one. The queue lets
   * all of them see the changes in order.
   */
  #deliver(): void {
    for (let next = this.#deliveries[0]; next; next = this.#deliveries[0]) {
      for (const listener of [...next.listeners]) notify(listener, next.change);
      this.#deliveries.shift();
    }
  }

  #storeOf(resource: string): ResourceStore {
    let store = this.#stores.get(resource);
    if (!store) {
      const history = new History(this.#options.historyLimit, this.#oldestVersion);
      store = { committed: new Collection(), history, listeners: new Set() };
      this.#stores.set(resource, store);
    }
    return store;
  }
}

/** An exception in a listener must not fail the write or stop other listeners. */
function notify(listener: ChangeListener, change: ObjectChange): void {
  try {
    listener(change);
  } catch (error) {
    reportError(error);
  }
}

const pendingKey = (resource: string, namespace: string, name: string) => `${resource}/${namespace}/${name}`;
