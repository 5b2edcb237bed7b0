import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { claimChildren } from "../harness/adoption.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isControlledBy } from "../harness/owners.ts";
import { shortestDelay } from "../harness/queue.ts";
import { keyOf, type ObjectKey, type Watch, watch, watchOwned, watchSelected, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { listRevisions, syncRevision, trimHistory } from "../revisions/history.ts";
import { performAction, type SetWithHistory } from "./actions.ts";
import { alignClaimOwners } from "./claims.ts";
import { ordinalOf, podNameOf, revisionOf } from "./identity.ts";
import { type ObservedStatefulSet, planStatefulSet } from "./plan.ts";
import { createReplacementDelay } from "./replacement-delay.ts";
import { statusOf } from "./status.ts";

const NAME = "statefulset-controller";
const RESOURCE = "statefulsets.apps";

type View = ObservedStatefulSet & SetWithHistory;

/** Maintains a StatefulSet's pods and claims: one pod per ordinal, created in order and with the right revision. */
export function statefulSetController(context: ControllerContext): Controller {
  const { registry } = context;
  const replacementDelay = createReplacementDelay(context.clock, context.options.replacementDelayMs);

  async function reconcile({ namespace, name }: ObjectKey): Promise<number | undefined> {
    const set = registry.get(RESOURCE, namespace, name);
    if (!set) return undefined;
    const view = await observe(context, set);
    const plan = planStatefulSet(view);
    for (const pod of view.pods) await alignClaimOwners(context, set, pod);
    const delaysMs = plan.actions.map((action) =>
      action.do === "create" ? replacementDelay.remainingMs(namespace, podNameOf(set, action.ordinal)) : 0,
    );
    const actions = plan.actions.filter((_, index) => delaysMs[index] === 0);
    const outcomes = await Promise.allSettled(actions.map((action) => performAction(context, view, action)));
    await writeStatus(context, view);
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
    await trimRevisions(context, view);
    return shortestDelay([...delaysMs, plan.againInMs]);
  }

  return {
    name: NAME,
    watches: [
      replacementDelay.watch,
      watchSelf(RESOURCE),
      watchOwned("pods", "StatefulSet"),
      watchSelected(RESOURCE, ({ spec }) => spec.selector, "pods"),
      watchLostClaims,
    ],
    reconcile,
  };
}

/** When a claim has finally been deleted, a new one can be created. */
const watchLostClaims: Watch = watch("persistentvolumeclaims", ({ type, object }, registry) =>
  type === "DELETED"
    ? registry
        .list(RESOURCE, { namespace: object.metadata.namespace ?? "" })
        .filter(({ spec }) => spec?.volumeClaimTemplates?.length)
        .map(keyOf)
    : [],
);

async function observe({ registry, clock }: ControllerContext, set: Stored<StatefulSet>): Promise<View> {
  const { selector, template } = set.spec!;
  const hasOrdinal = (pod: Pod) => ordinalOf(set, pod) !== undefined;
  const pods = (await claimChildren(registry, "pods", set, selector, hasOrdinal)) as Stored<Pod>[];
  const known = await listRevisions(registry, set, selector);
  const update = await syncRevision(registry, set, template, known);
  const revisions = [...known.filter(({ metadata }) => metadata.name !== update.metadata.name), update];
  const current = revisions.find(({ metadata }) => metadata.name === set.status?.currentRevision) ?? update;
  const names = { currentRevision: current.metadata.name, updateRevision: update.metadata.name };
  return { set, pods, revisions, ...names, now: clock.now() };
}

async function writeStatus({ registry, clock }: ControllerContext, view: View) {
  const { namespace = "", uid, generation } = view.set.metadata;
  const pods = registry.list("pods", { namespace }).filter((pod) => isControlledBy(pod, view.set));
  await modifyStatus(registry, RESOURCE, view.set, (draft) => {
    if (draft.metadata?.uid !== uid) return false;
    const set = { ...draft, metadata: { ...draft.metadata, generation } };
    draft.status = statusOf({ ...view, set, pods, now: clock.now() });
    return undefined;
  });
}

async function trimRevisions(
  { registry }: ControllerContext,
  { set, pods, revisions, currentRevision, updateRevision }: View,
) {
  const inUse = new Set([currentRevision, updateRevision, ...pods.map((pod) => revisionOf(pod) ?? "")]);
  await trimHistory(registry, revisions, set.spec?.revisionHistoryLimit ?? 10, inUse);
}
