/** The garbage collector's index from owners to their dependents. */
import type { OwnerReference } from "kubernetes-types/meta/v1.js";
import type { ApiObject } from "../../machinery/types.ts";
import { formatKey } from "../harness/watch.ts";

export interface ObjectRef {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

/** The dependents of each owner, by the owner's uid. Has one entry per owner reference in the cluster. */
export class OwnerGraph {
  readonly #dependents = new Map<string, Map<string, ObjectRef>>();

  dependentsOf(uid: string): readonly ObjectRef[] {
    return [...(this.#dependents.get(uid)?.values() ?? [])];
  }

  /** Replaces the previous owners of a dependent with its current ones. */
  update(ref: ObjectRef, before: readonly OwnerReference[], after: readonly OwnerReference[]): void {
    const key = formatKey(ref);
    for (const { uid } of before) this.#remove(uid, key);
    for (const { uid } of after) this.#add(uid, key, ref);
  }

  #add(uid: string, key: string, ref: ObjectRef): void {
    const dependents = this.#dependents.get(uid) ?? new Map<string, ObjectRef>();
    this.#dependents.set(uid, dependents.set(key, ref));
  }

  #remove(uid: string, key: string): void {
    const dependents = this.#dependents.get(uid);
    dependents?.delete(key);
    if (dependents?.size === 0) this.#dependents.delete(uid);
  }
}

export const ownersOf = (object: ApiObject | undefined): readonly OwnerReference[] =>
  object?.metadata?.ownerReferences ?? [];
