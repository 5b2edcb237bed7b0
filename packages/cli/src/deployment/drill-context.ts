/** Gives a drill (a fault-injection run) access to a running system: the API, exec in pods, and their ports. */

import { quoted } from "@coracle/base/quote";
import { type DrillContext, findLeader, isScenarioPlugin } from "@coracle/drill";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { officialConfig } from "../connection/connect.ts";
import { execInPod, forwardPorts } from "../connection/pod-streams.ts";
import { CliError } from "../errors.ts";
import { type ClusterRef, targetFlags } from "../hints.ts";
import { ignoring, isPodOf, selectedLabels } from "../objects/objects.ts";
import {
  type DeployedObject,
  getCurrent,
  installationAccess,
  ofKind,
  podsOf,
  type SystemDeployment,
} from "./deployment.ts";
import { drillPluginOf, serverOf, workloadOf } from "./drill-plugin.ts";
import type { Roles } from "./roles.ts";

export interface OpenDrillContext extends DrillContext {
  /** Ends forwarded ports, and commands that still run. */
  close(): void;
}

/**
 * In the embedded cluster, pods are reached at their own addresses. In other clusters, `ports` are forwarded. Rejects
 * with CliError if the system is not up.
 */
export async function openDrillContext(
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  ports: readonly number[],
): Promise<OpenDrillContext> {
  const { kube } = deployment;
  const { metadata: { name = "", namespace = "" } = {}, spec } = await membersWorkload(
    deployment,
    clusterRef,
    ports[0],
  );
  const config = await officialConfig(clusterRef);
  const forwarded = clusterRef.context === undefined ? [] : ports;
  const pods = forwarded.length === 0 ? [] : (await podsOf(deployment)).map(({ metadata }) => metadata?.name ?? "");
  const forwards = await Promise.all(forwarded.map((port) => forwardPorts(config, namespace, pods, port)));
  const end = new AbortController();
  return {
    kube,
    namespace,
    ...installationAccess(deployment),
    statefulSet: name,
    labels: selectedLabels(spec),
    ...(deployment.system.folder !== undefined && {
      isMember: (pod) => deployment.items.some(({ object }) => isPodOf(object, pod)),
    }),
    exec: (pod, container, command) => execInPod(config, { namespace, pod, container, command }, end.signal),
    // Another cluster's addresses mean nothing here, so a port that is not forwarded is closed.
    reach: (pod, port) =>
      clusterRef.context === undefined
        ? { host: pod.address, port }
        : (forwards[ports.indexOf(port)]?.reach(pod.name, port) ?? { host: "127.0.0.1", port: 0 }),
    reachesServices: clusterRef.context === undefined,
    close() {
      end.abort();
      for (const each of forwards) each.stop();
    },
  };
}

/** The StatefulSet or Deployment whose pods the drill tests. For a built-in system, its first StatefulSet. */
async function membersWorkload(
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  port: number | undefined,
): Promise<StatefulSet> {
  const { system, items } = deployment;
  const objects = items.map(({ object }) => object);
  const [first] = system.folder === undefined ? ofKind(deployment, "StatefulSet") : [];
  const item = first ?? (items[objects.indexOf(workloadOf(system, objects, port))] as DeployedObject);
  const found = await getCurrent<StatefulSet>(deployment, item).catch(ignoring("not-found"));
  if (found) return found;
  throw new CliError(
    `${system.name} is not up. Bring it up: coracle up ${quoted(system.name)}${targetFlags(clusterRef)}`,
  );
}

const roleOf = (leads: boolean | undefined): string =>
  leads === undefined ? "unknown" : leads ? "leader" : "follower";

/** The roles in a user's own service, found as its drill would find them. Pods that are not members have none. */
export async function serviceRoles(deployment: SystemDeployment, clusterRef: ClusterRef): Promise<Roles> {
  const { system } = deployment;
  const leader = system.service?.leader;
  const plugin =
    system.drill === undefined && leader ? { ...(await serverOf(system)), leader } : await drillPluginOf(system);
  if (isScenarioPlugin(plugin)) return new Map();
  const { port = 0 } = plugin;
  const context = await openDrillContext(deployment, clusterRef, [port]);
  try {
    const found = await findLeader(context, { ...plugin, port });
    return new Map([...found.leads].map(([name, leads]) => [name, roleOf(leads)]));
  } finally {
    context.close();
  }
}
