/** Lists, creates and prunes the ControllerRevisions of a StatefulSet or DaemonSet. */

import type { PodTemplateSpec } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import { isStatus } from "../../machinery/errors.ts";
import type { Registry, StoredObject } from "../../machinery/types.ts";
import { claimChildren } from "../harness/adoption.ts";
import { byNumber, hasTemplate, newRevision, type Revision, revisionsBeyondLimit } from "./revisions.ts";

const RESOURCE = "controllerrevisions.apps";

/** The owner's revisions, oldest first. Revisions without an owner are adopted if the selector matches them. */
export async function listRevisions(
  registry: Registry,
  owner: StoredObject,
  selector: LabelSelector | undefined,
): Promise<Revision[]> {
  const claimed = (await claimChildren(registry, RESOURCE, owner, selector)) as Revision[];
  return claimed.sort(byNumber);
}

/**
 * The revision for this template. If the newest revision has another template, an older one with this template becomes
 * the newest (a rollback), or a new one is created.
 */
export async function syncRevision(
  registry: Registry,
  owner: StoredObject,
  template: PodTemplateSpec,
  revisions: readonly Revision[],
): Promise<Revision> {
  const newest = revisions.at(-1);
  const matching = revisions.findLast((revision) => hasTemplate(revision, template));
  if (matching && matching === newest) return matching;
  const number = (newest?.revision ?? 0) + 1;
  if (!matching) return createRevision(registry, owner, template, number);
  const { namespace = "", name } = matching.metadata;
  const renumbered = await registry.modify(RESOURCE, namespace, name, (draft) => {
    draft.revision = number;
  });
  return renumbered ?? createRevision(registry, owner, template, number);
}

/** How many names are tried if revisions with different contents have the same hash. */
const MAX_COLLISIONS = 16;

async function createRevision(
  registry: Registry,
  owner: StoredObject,
  template: PodTemplateSpec,
  number: number,
): Promise<Revision> {
  const namespace = owner.metadata.namespace ?? "";
  for (let collisions = owner.status?.collisionCount ?? 0; ; collisions += 1) {
    const wanted = newRevision(owner, template, number, collisions);
    try {
      return await registry.create(RESOURCE, wanted);
    } catch (error) {
      if (!isStatus(error, "AlreadyExists") || collisions >= MAX_COLLISIONS) throw error;
      const existing = registry.get(RESOURCE, namespace, wanted.metadata?.name ?? "");
      if (existing && hasTemplate(existing, template)) return existing;
    }
  }
}

export async function trimHistory(
  registry: Registry,
  revisions: readonly Revision[],
  limit: number,
  inUse: ReadonlySet<string>,
): Promise<void> {
  const surplus = revisionsBeyondLimit(revisions, limit, inUse);
  await Promise.all(surplus.map(({ metadata }) => registry.delete(RESOURCE, metadata.namespace ?? "", metadata.name)));
}
