/** Keeps an APIService for every version that this server serves itself, as kube-apiserver does. */

import type { ApiRegistry } from "../../machinery/api-registry.ts";
import { isStatus } from "../../machinery/errors.ts";
import { jsonEqual } from "../../machinery/json.ts";
import { apiVersionOf } from "../../machinery/resources/resource-info.ts";
import type { ApiObject, StoredObject } from "../../machinery/types.ts";
import { servedGroups } from "../discovery/catalogue.ts";
import { groupPriority, isKubernetesGroup } from "../groups.ts";

const RESOURCE = "apiservices.apiregistration.k8s.io";
const AUTOMANAGED = "kube-aggregator.kubernetes.io/automanaged";

/** Returns the stop function. */
export function registerLocalApis(registry: ApiRegistry, report: (error: unknown) => void): () => void {
  let isPending = false;
  let isStopped = false;
  const sync = async () => {
    isPending = false;
    const wanted = new Map(localApis(registry).map((api) => [api.metadata?.name ?? "", api]));
    const surplus = registry
      .list<string>(RESOURCE)
      .filter(({ metadata }) => metadata.labels?.[AUTOMANAGED] && !wanted.has(metadata.name));
    await Promise.all([
      ...[...wanted.values()].map((api) => ensureApiService(registry, api)),
      ...surplus.map(({ metadata }) => registry.delete(RESOURCE, "", metadata.name)),
    ]);
  };
  const scheduleSync = () => {
    if (isPending) return;
    isPending = true;
    setImmediate(() => {
      if (!isStopped) sync().catch((error) => !isStopped && !isWriteRace(error) && report(error));
    });
  };
  const stops = [registry.subscribe("customresourcedefinitions.apiextensions.k8s.io", scheduleSync)];
  scheduleSync();
  return () => {
    isStopped = true;
    for (const stop of stops) stop();
  };
}

/** Somebody else wrote the same object at the same time. */
const isWriteRace = (error: unknown): boolean =>
  isStatus(error, "AlreadyExists") || isStatus(error, "NotFound") || isStatus(error, "Conflict");

/** Creates or updates the APIService. Leaves it alone if a user created it, or pointed it at a Service. */
async function ensureApiService(registry: ApiRegistry, api: ApiObject): Promise<void> {
  const name = api.metadata?.name ?? "";
  const present: StoredObject | undefined = registry.get<string>(RESOURCE, "", name);
  if (present === undefined) await registry.create<string>(RESOURCE, api);
  else if (present.metadata.labels?.[AUTOMANAGED] && !present.spec?.service && !jsonEqual(present.spec, api.spec))
    await registry.modify<string>(RESOURCE, "", name, (draft) => {
      draft.spec = api.spec;
    });
}

/** APIServices themselves need none, since the aggregator serves them. */
const localApis = (registry: ApiRegistry): ApiObject[] =>
  servedGroups(registry.descriptors())
    .filter(({ group }) => group !== "apiregistration.k8s.io")
    .flatMap(({ group, versions }) =>
      versions.map(({ version, resources }) => ({
        apiVersion: "apiregistration.k8s.io/v1",
        kind: "APIService",
        metadata: {
          name: `${version}.${group}`,
          labels: { [AUTOMANAGED]: resources.some(({ isCustom }) => isCustom) ? "true" : "onstart" },
        },
        spec: { ...(group && { group }), version, ...priorities(group, version) },
      })),
    );

const versionPriorities: Readonly<Record<string, number>> = {
  v1: 1,
  "autoscaling/v2": 30,
  "flowcontrol.apiserver.k8s.io/v1": 21,
  "resource.k8s.io/v1": 21,
};

const priorities = (group: string, version: string) => ({
  groupPriorityMinimum: groupPriority(group),
  versionPriority: versionPriorities[apiVersionOf({ group, version })] ?? (isKubernetesGroup(group) ? 15 : 100),
});
