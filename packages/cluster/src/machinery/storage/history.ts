/** A bounded history of recent changes, like the watch cache of kube-apiserver. */
import type { ApiObject, Change, StoredObject } from "../types.ts";

export type ObjectChange = Change<ApiObject>;

const versionOf = (change: ObjectChange): number => Number(change.object.metadata.resourceVersion);

/**
 * The latest changes of one resource. Watchers that resume need them, and so do pages that show an older version.
 * Invariant: every change with a version above `oldestVersion` is here, in order.
 */
export class History {
  readonly #limit: number;
  #changes: ObjectChange[] = [];
  #oldestVersion: number;

  constructor(limit: number, oldestVersion: number) {
    this.#limit = limit;
    this.#oldestVersion = oldestVersion;
  }

  /** The oldest version from which a watch can resume. */
  get oldestVersion(): number {
    return this.#oldestVersion;
  }

  /** Drops the older half at twice the limit, so that a push costs almost nothing on average. */
  push(change: ObjectChange): void {
    this.#changes.push(change);
    if (this.#changes.length < 2 * this.#limit) return;
    const dropped = this.#changes[this.#limit - 1] as ObjectChange;
    this.#oldestVersion = versionOf(dropped);
    this.#changes = this.#changes.slice(this.#limit);
  }

  /** The changes after `version`, or undefined if some of them were dropped. */
  since(version: number): readonly ObjectChange[] | undefined {
    if (version < this.#oldestVersion) return undefined;
    return this.#changes.slice(this.#firstAfter(version));
  }

  #firstAfter(version: number): number {
    let low = 0;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (versionOf(this.#changes[middle] as ObjectChange) <= version) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Undoes the changes after `version` in `current`. Undefined if some of them were dropped. */
  rewind(current: readonly StoredObject[], version: number): Map<string, StoredObject> | undefined {
    const changes = this.since(version);
    if (!changes) return undefined;
    const items = new Map(current.map((item) => [keyOf(item), item]));
    for (const { object, previous } of changes.toReversed()) {
      if (previous) items.set(keyOf(object), previous);
      else items.delete(keyOf(object));
    }
    return items;
  }
}

/** The key by which objects of a resource are sorted. */
export const keyOf = (object: StoredObject): string => `${object.metadata.namespace ?? ""}/${object.metadata.name}`;
