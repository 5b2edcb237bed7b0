/** The in-memory index of one resource's objects, by namespace and name. */
import type { StoredObject } from "../types.ts";

/** The objects of one namespace. They are sorted only when someone lists them, so a write only sets a map entry. */
class Bucket {
  readonly #byName = new Map<string, StoredObject>();
  #names: string[] | undefined;
  #items: readonly StoredObject[] | undefined;

  get size(): number {
    return this.#byName.size;
  }

  get(name: string): StoredObject | undefined {
    return this.#byName.get(name);
  }

  set(item: StoredObject): void {
    if (!this.#byName.has(item.metadata.name)) this.#names = undefined;
    this.#byName.set(item.metadata.name, item);
    this.#items = undefined;
  }

  delete(name: string): void {
    this.#byName.delete(name);
    this.#names = undefined;
    this.#items = undefined;
  }

  list(): readonly StoredObject[] {
    this.#names ??= [...this.#byName.keys()].sort(compareText);
    this.#items ??= this.#names.map((name) => this.#byName.get(name) as StoredObject);
    return this.#items;
  }
}

/** Compares code units. For names, this is the byte order that etcd uses. */
const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** All committed objects of one resource. Lists are shared arrays that later writes never change. */
export class Collection {
  readonly #buckets = new Map<string, Bucket>();
  #all: readonly StoredObject[] | undefined;

  get(namespace: string, name: string): StoredObject | undefined {
    return this.#buckets.get(namespace)?.get(name);
  }

  /** Sorted by namespace, then by name; `""` lists every namespace. */
  list(namespace = ""): readonly StoredObject[] {
    if (namespace !== "") return this.#buckets.get(namespace)?.list() ?? [];
    this.#all ??= this.#sortedNamespaces().flatMap((name) => this.#buckets.get(name)?.list() ?? []);
    return this.#all;
  }

  set(item: StoredObject): void {
    const namespace = item.metadata.namespace ?? "";
    const bucket = this.#buckets.get(namespace) ?? new Bucket();
    this.#buckets.set(namespace, bucket);
    bucket.set(item);
    this.#all = undefined;
  }

  delete(namespace: string, name: string): void {
    const bucket = this.#buckets.get(namespace);
    bucket?.delete(name);
    if (bucket?.size === 0) this.#buckets.delete(namespace);
    this.#all = undefined;
  }

  /** `a-b` sorts before `a`, because etcd sorts the keys `a-b/…` and `a/…`. */
  #sortedNamespaces(): string[] {
    return [...this.#buckets.keys()].sort((a, b) => compareText(`${a}/`, `${b}/`));
  }
}
