/** Which part of an object a write through a subresource may change. The rest is kept from the stored object. */

import type { ResourceInfo } from "../resources/resource-info.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import type { Draft } from "./identity.ts";
import { preserveMetadata } from "./metadata.ts";

type Merge = (draft: Draft, old: StoredObject) => ApiObject;

const withSpec = (old: ApiObject, spec: ApiObject): ApiObject => ({ ...old, spec: { ...old.spec, ...spec } });

const merges: Readonly<Record<string, Merge>> = {
  status: (draft, old) => ({ ...old, status: draft.status }),
  approval: (draft, old) => ({ ...old, status: { ...old.status, conditions: draft.status?.conditions } }),
  // In custom kinds, the field that holds the replicas varies. `withScale` changed only that field, so take the whole
  // spec.
  scale: (draft, old) => ({ ...old, spec: draft.spec }),
  finalize: (draft, old) => withSpec(old, { finalizers: draft.spec?.finalizers }),
  binding: (draft, old) => ({ ...withSpec(old, { nodeName: draft.spec?.nodeName }), status: draft.status }),
  ephemeralcontainers: (draft, old) => withSpec(old, { ephemeralContainers: draft.spec?.ephemeralContainers }),
  resize: (draft, old) => ({ ...old, spec: draft.spec }),
};

/**
 * A write through a subresource keeps the stored metadata, and only the managers of fields are recorded. The status of
 * built-in kinds is the exception: as in Kubernetes, whoever writes it can also set labels and annotations.
 */
export function mergeSubresource(
  { isCustom }: Pick<ResourceInfo, "isCustom">,
  subresource: string,
  draft: Draft,
  old: StoredObject,
): Draft | undefined {
  const merge = merges[subresource];
  if (!merge) return undefined;
  if (subresource === "status" && !isCustom) {
    preserveMetadata(draft, old);
    return { ...merge(draft, old), metadata: draft.metadata };
  }
  const { managedFields } = draft.metadata;
  const metadata = { ...old.metadata, ...(managedFields && { managedFields }) };
  return { ...merge(draft, old), metadata };
}
