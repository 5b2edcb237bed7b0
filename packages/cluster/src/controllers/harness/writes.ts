/** The writes that many controllers make. Like `Registry.modify`, they resolve with undefined if the object is gone. */
import type { ApiObject, Clock, Registry } from "../../machinery/types.ts";
import { type Condition, withCondition } from "./conditions.ts";

interface Named {
  readonly metadata: { readonly namespace?: string; readonly name: string };
}

export const modifyStatus = <R extends string>(
  registry: Registry,
  resource: R,
  { metadata }: Named,
  change: Parameters<typeof registry.modify<R>>[3],
) => registry.modify(resource, metadata.namespace ?? "", metadata.name, change, { subresource: "status" });

/** Sets some fields of the status, and keeps the others. */
export const patchStatus = (registry: Registry, resource: string, object: Named, fields: object | undefined) =>
  modifyStatus(registry, resource, object, (draft) => {
    draft.status = { ...draft.status, ...fields };
  });

export const writeConditions = (
  { registry, clock }: { readonly registry: Registry; readonly clock: Clock },
  resource: string,
  object: Named,
  ...conditions: readonly Condition[]
) =>
  modifyStatus(registry, resource, object, (draft) => {
    for (const next of conditions)
      draft.status = { ...draft.status, conditions: withCondition(draft.status?.conditions, next, clock.now()) };
  });

/** Adds the finalizer to an object, or removes it from one that is being deleted. */
export const syncFinalizer = (registry: Registry, resource: string, { metadata }: Named, finalizer: string) =>
  registry.modify(resource, metadata.namespace ?? "", metadata.name, ({ metadata: draft = {} }) => {
    const others = (draft.finalizers ?? []).filter((each) => each !== finalizer);
    draft.finalizers = draft.deletionTimestamp ? others : [...others, finalizer];
  });

/** Creates the object. If it exists, sets only `fields`. */
export async function createOrUpdate(registry: Registry, resource: string, object: ApiObject & Named, fields: object) {
  const { namespace = "", name } = object.metadata;
  if (!registry.get(resource, namespace, name)) await registry.create(resource, { ...object, ...fields });
  else await registry.modify(resource, namespace, name, (draft) => void Object.assign(draft, fields));
}
