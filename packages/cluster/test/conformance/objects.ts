/** Objects that several areas of the walk create. */
import { eventually } from "@coracle/testing";
import type { ApiObject } from "../../src/machinery/types.ts";
import { must } from "./server.ts";

/** A pod that runs until it is deleted, and then ends at once. */
export const podSpec = (container: ApiObject = {}, spec: ApiObject = {}): ApiObject => ({
  terminationGracePeriodSeconds: 0,
  containers: [{ name: "main", image: "registry.k8s.io/pause:3.10", ...container }],
  ...spec,
});

/** A pod that runs a shell script. */
export const script = (text: string, spec: ApiObject = {}): ApiObject =>
  podSpec({ image: "busybox:1.36", command: ["sh", "-c", text] }, { restartPolicy: "Never", ...spec });

/** The metadata and spec of a Deployment, ReplicaSet, StatefulSet or DaemonSet. */
export const workload = (name: string, replicas: number | undefined, spec: ApiObject = {}, pod = podSpec()) => ({
  metadata: { name, labels: { app: name } } as NonNullable<ApiObject["metadata"]>,
  spec: {
    ...(replicas !== undefined && { replicas }),
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: pod },
    ...spec,
  },
});

/** A ReplicationController with the pods of `workload`. */
export function replicationController(name: string, replicas: number, spec: ApiObject = {}, pod = podSpec()) {
  return workload(name, replicas, { selector: { app: name }, ...spec }, pod);
}

/** The pods of a `workload`. */
export async function podsOf(space: string, app: string): Promise<readonly ApiObject[]> {
  return (await must("GET", `/api/v1/namespaces/${space}/pods?labelSelector=app%3D${app}`)).items;
}

export const isRunning = ({ status, metadata }: ApiObject): boolean =>
  status?.phase === "Running" && metadata?.deletionTimestamp === undefined;

/** Waits until exactly `count` pods of a `workload` run, and returns them. */
export const running = (space: string, app: string, count: number): Promise<readonly ApiObject[]> =>
  eventually(
    () => podsOf(space, app),
    (pods) => pods.length === count && pods.every(isRunning),
    60_000,
  );

export const namesOf = (objects: readonly ApiObject[]): readonly string[] =>
  objects.map(({ metadata }) => metadata?.name ?? "").sort();

export const condition = ({ status }: ApiObject, type: string): ApiObject | undefined =>
  status?.conditions?.find((each: ApiObject) => each.type === type);

export const isTrue = (object: ApiObject, type: string): boolean => condition(object, type)?.status === "True";

export const core = (space: string, plural: string) => `/api/v1/namespaces/${space}/${plural}`;
export const apps = (space: string, plural: string) => `/apis/apps/v1/namespaces/${space}/${plural}`;

export const statusCondition = {
  conditions: [{ type: "StatusUpdate", status: "True", reason: "E2E", message: "Set from the walk" }],
};

export const hasEnded = ({ status }: ApiObject): boolean => ["Succeeded", "Failed"].includes(status?.phase);
