import type { DaemonSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { claimChildren } from "../harness/adoption.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isControlledBy, isDeleting } from "../harness/owners.ts";
import { podControl } from "../harness/pod-control.ts";
import { availableInMs } from "../harness/pods.ts";
import { shortestDelay } from "../harness/queue.ts";
import { type ObjectKey, watchAll, watchOwned, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { listRevisions, syncRevision, trimHistory } from "../revisions/history.ts";
import { hashOf } from "../revisions/revisions.ts";
import { daemonPod, daemonSetStatus, HASH_LABEL, planDaemonSet } from "./plan.ts";

const NAME = "daemonset-controller";
const RESOURCE = "daemonsets.apps";

/** Keeps one pod on every node that a DaemonSet selects. */
export function daemonSetController(context: ControllerContext): Controller {
  const { registry, clock } = context;
  const pods = podControl(context, NAME);

  async function reconcile({ namespace, name: setName }: ObjectKey): Promise<number | undefined> {
    const set = registry.get(RESOURCE, namespace, setName);
    if (!set) return undefined;
    const { selector, template } = set.spec!;
    const owned = (await claimChildren(registry, "pods", set, selector)) as Stored<Pod>[];
    const revisions = await listRevisions(registry, set, selector);
    const current = await syncRevision(registry, set, template, revisions);
    const observed = { set, nodes: registry.list("nodes"), pods: owned, hash: hashOf(current), now: clock.now() };
    if (!isDeleting(set)) {
      const { create, remove } = planDaemonSet(observed);
      await Promise.all(remove.map((pod) => pods.remove(set, pod)));
      await Promise.all(create.map((node) => pods.create(set, daemonPod(set, template, node, observed.hash))));
    }
    const present = registry.list("pods", { namespace }).filter((pod) => isControlledBy(pod, set));
    await writeStatus(set, daemonSetStatus({ ...observed, pods: present }));
    const inUse = new Set(
      revisions.filter((each) => usesRevision(present, hashOf(each))).map(({ metadata }) => metadata.name),
    );
    await trimHistory(registry, revisions, set.spec?.revisionHistoryLimit ?? 10, inUse.add(current.metadata.name));
    // Use the plan's `now`. With a later time, a pod that became available in between would never be counted.
    return shortestDelay(present.map((pod) => availableInMs(pod, set.spec?.minReadySeconds ?? 0, observed.now)));
  }

  const writeStatus = (set: Stored<DaemonSet>, status: DaemonSet["status"]) =>
    modifyStatus(registry, RESOURCE, set, (draft) => {
      const { numberAvailable: _, numberUnavailable: __, ...others } = draft.status ?? {}; // omitted if zero
      Object.assign(draft, { status: { ...others, ...status } });
    });

  return {
    name: NAME,
    watches: [watchSelf(RESOURCE), watchOwned("pods", "DaemonSet"), watchAll(RESOURCE, "nodes")],
    reconcile,
  };
}

const usesRevision = (pods: readonly Pod[], hash: string) =>
  pods.some(({ metadata }) => metadata?.labels?.[HASH_LABEL] === hash);
