/** The Kubernetes Events to record for each lifecycle event of a pod. Pure. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { containerNamed } from "../containers.ts";
import type { LifecycleEvent } from "./lifecycle.ts";
import type { PodState } from "./state.ts";

export interface EventRecord {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
  /** The container concerned, for the event's fieldPath. */
  readonly container?: string;
}

const probeNames = { startup: "Startup", liveness: "Liveness", readiness: "Readiness" } as const;

type EventRecordsOf<F> = (event: F, after: PodState, pod: Pod) => readonly EventRecord[];

const events: { readonly [T in LifecycleEvent["type"]]?: EventRecordsOf<Extract<LifecycleEvent, { type: T }>> } = {
  prepareFailed: ({ message }) => [warning("FailedMount", message)],
  started: ({ name }, _, pod) => [
    ...pulled(pod, name),
    normal("Created", "Container created", name),
    normal("Started", "Container started", name),
  ],
  startFailed: ({ name, reason, message }, _, pod) =>
    reason === "ErrImagePull"
      ? [
          normal("Pulling", `Pulling image "${imageOf(pod, name)}"`, name),
          warning("Failed", `Failed to pull image "${imageOf(pod, name)}": ${message}`, name),
          warning("Failed", "Error: ErrImagePull", name),
        ]
      : [
          ...(reason === "CreateContainerConfigError" ? pulled(pod, name) : []),
          warning(
            reason === "InvalidImageName" ? "InspectFailed" : "Failed",
            reason === "InvalidImageName" ? message : `Error: ${message}`,
            name,
          ),
        ],
  exited: ({ name, reason, message }, _, pod) =>
    reason === "StartError"
      ? [
          ...pulled(pod, name),
          normal("Created", "Container created", name),
          warning("Failed", `Error: ${message}`, name),
        ]
      : [],
  hookFailed: ({ name, message }) => [warning("FailedPostStartHook", `PostStartHook failed: ${message}`, name)],
  probed: ({ name, kind, ok, output }, after) => {
    const counted = after.containers[name]?.probes[kind]?.failures ?? 0;
    const { killReason } = after.containers[name] ?? {};
    if (ok || counted === 0) return [];
    const unhealthy = warning("Unhealthy", `${probeNames[kind]} probe failed: ${output}`, name);
    return killReason === undefined
      ? [unhealthy]
      : [unhealthy, normal("Killing", `Container ${name} failed ${killReason} probe, will be restarted`, name)];
  },
  backoffShown: ({ name }, after, pod) =>
    after.containers[name]?.waiting?.reason === "ImagePullBackOff"
      ? [
          normal("BackOff", `Back-off pulling image "${imageOf(pod, name)}"`, name),
          warning("Failed", "Error: ImagePullBackOff", name),
        ]
      : [warning("BackOff", `Back-off restarting failed container ${name} in pod ${podTag(pod)}`, name)],
  stopping: ({ name }, after) =>
    after.containers[name]?.killReason === undefined ? [normal("Killing", `Stopping container ${name}`, name)] : [],
  failed: ({ reason, message }) => [warning(reason, message)],
};

/** Images are never really pulled here. The events correspond to the pull policy. */
function pulled(pod: Pod, name: string): readonly EventRecord[] {
  const image = imageOf(pod, name);
  if (containerNamed(pod, name).imagePullPolicy !== "Always") {
    return [
      normal("Pulled", `Container image "${image}" already present on machine and can be accessed by the pod`, name),
    ];
  }
  const message = `Successfully pulled image "${image}" in 1ms (1ms including waiting). Image size: 0 bytes.`;
  return [normal("Pulling", `Pulling image "${image}"`, name), normal("Pulled", message, name)];
}

export function eventRecordsFor(event: LifecycleEvent, after: PodState, pod: Pod): readonly EventRecord[] {
  const write = events[event.type] as EventRecordsOf<LifecycleEvent> | undefined;
  return write?.(event, after, pod) ?? [];
}

const eventOfType =
  (type: EventRecord["type"]) =>
  (reason: string, message: string, container?: string): EventRecord => ({
    type,
    reason,
    message,
    ...(container !== undefined && { container }),
  });
const normal = eventOfType("Normal");
const warning = eventOfType("Warning");

const imageOf = (pod: Pod, name: string): string => containerNamed(pod, name).image ?? "";

const podTag = ({ metadata }: Pod): string => `${metadata?.name}_${metadata?.namespace}(${metadata?.uid})`;

/** The event's fieldPath, such as `spec.containers{web}`. */
export function fieldPathOf(pod: Pod, container: string): string {
  const lists = ["initContainers", "ephemeralContainers"] as const;
  const list = lists.find((each) => pod.spec?.[each]?.some(({ name }) => name === container)) ?? "containers";
  return `spec.${list}{${container}}`;
}
