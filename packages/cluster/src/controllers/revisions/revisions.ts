/**
 * ControllerRevisions: the numbered history of the pod template of a StatefulSet or DaemonSet. `kubectl rollout` reads
 * it.
 */

import type { ControllerRevision } from "kubernetes-types/apps/v1.js";
import type { PodTemplateSpec } from "kubernetes-types/core/v1.js";
import { jsonEqual } from "../../machinery/json.ts";
import type { Stored, StoredObject } from "../../machinery/types.ts";
import { contentHash } from "../harness/hash.ts";
import { controllerReference } from "../harness/owners.ts";

export type Revision = Stored<ControllerRevision>;

/** The data of a revision: a strategic merge patch that restores the template. */
interface RevisionData {
  readonly spec: { readonly template: PodTemplateSpec & { readonly $patch: "replace" } };
}

const HASH_LABEL = "controller.kubernetes.io/hash";

export const byNumber = (a: ControllerRevision, b: ControllerRevision) => a.revision - b.revision;

const dataOf = (template: PodTemplateSpec): RevisionData => ({
  spec: { template: { ...template, $patch: "replace" } },
});

export function templateOf({ data }: ControllerRevision): PodTemplateSpec {
  const { $patch: _, ...template } = (data as RevisionData).spec.template;
  return template;
}

export const hasTemplate = (revision: ControllerRevision, template: PodTemplateSpec) =>
  jsonEqual(revision.data, dataOf(template));

/** The short hash that identifies a revision. */
export const hashOf = (revision: ControllerRevision) => revision.metadata?.labels?.[HASH_LABEL] ?? "";

/** A new revision with the owner's template and the given number. */
export function newRevision(
  owner: StoredObject,
  template: PodTemplateSpec,
  number: number,
  collisionCount: number,
): ControllerRevision {
  const hash = contentHash(template, collisionCount);
  const { name, namespace, annotations } = owner.metadata;
  return {
    apiVersion: "apps/v1",
    kind: "ControllerRevision",
    metadata: {
      name: `${name}-${hash}`,
      namespace,
      labels: { ...template.metadata?.labels, [HASH_LABEL]: hash },
      ...(annotations && { annotations: { ...annotations } }),
      ownerReferences: [controllerReference(owner)],
    },
    data: dataOf(template),
    revision: number,
  } as ControllerRevision;
}

/** The oldest revisions that exceed the limit and are not in use. */
export function revisionsBeyondLimit(
  revisions: readonly Revision[],
  limit: number,
  inUse: ReadonlySet<string>,
): Revision[] {
  const unused = revisions.filter(({ metadata }) => !inUse.has(metadata.name)).sort(byNumber);
  return unused.slice(0, Math.max(0, unused.length - limit));
}
