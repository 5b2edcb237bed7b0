/** Performs the guard's actions, and tells the operator of them. */
import { type KubeClient, type KubeObject, nameOf, resources } from "@coracle/kube";
import type { Action, GuardEvent } from "../core/actions.ts";
import { FIELD_MANAGER } from "../core/field-owners.ts";
import type { GuardLogger } from "./options.ts";

/** Each write names the version or the uid that was decided by, and fails with a conflict if that has changed. */
export async function perform(kube: KubeClient, action: Action): Promise<unknown> {
  const { name, object } = action.set;
  const { resourceVersion = "" } = object.metadata ?? {};
  const patchSet = ({ metadata, ...rest }: KubeObject & { readonly status?: object }, options = {}) => {
    const patch = { ...rest, metadata: { ...metadata, resourceVersion } };
    return kube.patch(resources.statefulSets, name, patch, { fieldManager: FIELD_MANAGER, ...options });
  };
  switch (action.do) {
    case "patch":
      return patchSet(action.patch);
    case "patch-status":
      return patchSet({ status: action.status }, { subresource: "status" });
    case "delete-set":
      return kube.delete(resources.statefulSets, name, { preconditions: { resourceVersion } });
    case "delete-pod": {
      const preconditions = { uid: action.pod.uid, resourceVersion: action.pod.resourceVersion };
      return kube.delete(resources.pods, action.pod.name, { preconditions });
    }
    case "evict-pod": {
      const deleteOptions = { preconditions: { uid: action.pod.uid } };
      const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: action.pod.name }, deleteOptions };
      const path = `/api/v1/namespaces/${kube.namespace}/pods/${action.pod.name}/eviction`;
      return kube.raw({ method: "POST", path, body });
    }
    case "report":
      return undefined;
  }
}

/** Kubernetes forgets an Event after an hour, so a lasting one is repeated. */
const REPEAT_MS = 600_000;

export type Reporter = (object: KubeObject, event: GuardEvent) => Promise<void>;

/** Logs an event, and records it for `kubectl describe`. Never rejects. */
export function createReporter(kube: KubeClient, logger: GuardLogger): Reporter {
  const reportedAtMs = new Map<string, number>();
  return async (object, event) => {
    const { apiVersion = "", kind = "", metadata: { uid = "", generation } = {} } = object;
    const key = `${uid} ${generation} ${event.message}`;
    for (const [old, atMs] of reportedAtMs) if (Date.now() - atMs > REPEAT_MS) reportedAtMs.delete(old);
    if (reportedAtMs.has(key)) return;
    reportedAtMs.set(key, Date.now());
    logger[event.type === "Warning" ? "warn" : "info"](event.message);
    const now = new Date().toISOString().replace(/\.\d+/, "");
    await kube
      .create(resources.events, {
        metadata: { generateName: `${nameOf(object)}-` },
        involvedObject: { apiVersion, kind, uid, name: nameOf(object), namespace: kube.namespace },
        source: { component: FIELD_MANAGER },
        firstTimestamp: now,
        lastTimestamp: now,
        ...event,
      })
      .catch((error: unknown) => logger.warn("could not record the Event", { error }));
  };
}
