/** Reconciles a system's manifests with what runs. A chart's values leave objects out, add others, and change all. */
import { type KubeObject, nameOf, type Resource, resource, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Service, Volume } from "kubernetes-types/core/v1.js";
import { agentName, guardName, installationOf, selectorOf } from "../installations/labels.ts";
import { isNumbered, isStatefulSetOf } from "../namespaces/installed.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";
import { type DeployedObject, itemName, namespaceOf, objectsOf, ofKind, type SystemDeployment } from "./deployment.ts";
import type { System } from "./systems.ts";

/** The kinds whose content commands read. */
export const SERVING_KINDS: Readonly<Record<string, Resource>> = {
  Service: resources.services,
  StatefulSet: resources.statefulSets,
  Deployment: resources.deployments,
  CronJob: resource("batch/v1", "cronjobs"),
  Ingress: resource("networking.k8s.io/v1", "ingresses"),
};

const itemOf = (object: KubeObject, kind: string, type: Resource): DeployedObject => ({
  object: { ...object, kind } as Manifest,
  resource: type,
  namespace: object.metadata?.namespace ?? "",
});

/** Without the backup agent's. Undefined if the cluster lacks the kind, or the user may not list it. */
export async function labelledObjects(
  deployment: SystemDeployment,
  kind: string,
  type: Resource,
): Promise<DeployedObject[] | undefined> {
  const { kube, system } = deployment;
  const selection = { namespace: namespaceOf(deployment), labelSelector: selectorOf(system) };
  const found = await kube.list(type, selection).catch(ignoring("forbidden", "not-found"));
  return found?.items.filter((each) => nameOf(each) !== agentName(system)).map((each) => itemOf(each, kind, type));
}

/** For an installation that a chart has made. Within a kind, the manifests' objects come first, in their order. */
export async function withLabelledObjects(planned: SystemDeployment): Promise<SystemDeployment> {
  const names = planned.items.map(itemName);
  const rank = (item: DeployedObject): number => [...names, itemName(item)].indexOf(itemName(item));
  const running = await Promise.all(
    Object.entries(SERVING_KINDS).map(
      async ([kind, type]) =>
        (await labelledObjects(planned, kind, type))?.sort((a, b) => rank(a) - rank(b)) ?? ofKind(planned, kind),
    ),
  );
  const serving = running.flat().filter(({ object }) => nameOf(object) !== guardName(planned.system));
  const items = [...planned.items.filter(({ object }) => !(object.kind in SERVING_KINDS)), ...serving];
  return { ...planned, items, system: withRunningRestore({ ...planned, items }) };
}

/** Without the CronJob, the system's module takes backups and restores them. The Service may have another port. */
function withRunningRestore(deployment: SystemDeployment): System {
  const { restore, ...system } = deployment.system;
  const find = (kind: string, name?: string) => ofKind(deployment, kind).find(({ object }) => nameOf(object) === name);
  if (!restore || !find("CronJob", restore.cronJob)) return system;
  const service = find("Service", restore.args[restore.args.indexOf("--host") + 1])?.object as Service | undefined;
  const port = service?.spec?.ports?.[0]?.port;
  const args = restore.args.map((word, at) => (restore.args[at - 1] === "--port" ? String(port ?? word) : word));
  return { ...system, restore: { ...restore, args } };
}

/** For plain manifests: mezo's validators and kvstore's shards come and go. With `keepsPlanned`, only shards are added. */
export async function withNumberedSets(planned: SystemDeployment, keepsPlanned: boolean): Promise<SystemDeployment> {
  const { kube, system, items } = planned;
  const listed = await kube
    .list(resources.statefulSets, { namespace: namespaceOf(planned) })
    .catch(ignoring("forbidden"));
  const isShard = (set: StatefulSet): boolean =>
    nameOf(set).startsWith(`${system.name}-shard-`) && set.spec?.selector.matchLabels?.app === system.name;
  const numbered = (listed?.items ?? [])
    .filter((set) => isNumbered(nameOf(set)) && !installationOf(set))
    .filter((set) => isShard(set) || (!keepsPlanned && isStatefulSetOf(objectsOf(planned), set)))
    .map((set) => itemOf(set, "StatefulSet", resources.statefulSets));
  const others = items.filter(
    ({ object }) => keepsPlanned || object.kind !== "StatefulSet" || !isNumbered(nameOf(object)),
  );
  return { ...planned, items: [...others, ...numbered] };
}

/** For `secretReader`: the volume that `deployment` has in place of each one with which `plain` mounts a Secret. */
export function secretMountsOf(plain: SystemDeployment, deployment: SystemDeployment): ReadonlyMap<string, Volume> {
  const [planned = [], running = []] = [plain, deployment].map(
    (each) => (ofKind(each, "StatefulSet")[0]?.object as StatefulSet | undefined)?.spec?.template.spec?.volumes,
  );
  return new Map(
    planned.flatMap(({ name, secret }) =>
      secret?.secretName ? [[secret.secretName, running.find((each) => each.name === name) ?? { name }] as const] : [],
    ),
  );
}
