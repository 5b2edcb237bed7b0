/** Compiles all NetworkPolicies into one JSON file, and keeps it current. The processes in the pods watch that file. */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Node, Pod, Service } from "kubernetes-types/core/v1.js";
import { systemClock } from "../../machinery/clock.ts";
import type { Change, Clock, Registry } from "../../machinery/types.ts";
import { PodConfigFiles } from "../pod-config-files.ts";
import { addressKey } from "../proxy/messages.ts";
import { serviceRows } from "../proxy/service-rows.ts";
import { SliceIndex } from "../slices.ts";
import { compilePolicies, policyPod } from "./compile.ts";
import type { PolicyTable } from "./decide.ts";

export interface NetworkPoliciesOptions {
  readonly registry: Pick<Registry, "list" | "subscribe">;
  /** The folder of the file. It is created if missing. */
  readonly dir: string;
  readonly clock?: Clock;
}

export interface NetworkPolicies {
  /**
   * The file for the pod's `preloadEnvironment`. It is up to date and includes the pod's address. The file may not
   * exist, which means that there are no restrictions.
   */
  fileFor(pod: Pod, address: string): string;
  /** Call this when the processes of a pod from `fileFor` are gone. Until then it has its rules, even if it is deleted. */
  ended(pod: Pod): void;
  stop(): void;
}

const POLICIES_RESOURCE = "networkpolicies.networking.k8s.io";

/**
 * Changes of pods and Services within this time are written together. The time grows with the number of pods, since
 * each update is more work then: every process in every pod reads the file again.
 */
const DEBOUNCE_MS = 50;
const DEBOUNCE_MS_PER_POD = 2;

export function startNetworkPolicies({ registry, dir, clock = systemClock }: NetworkPoliciesOptions): NetworkPolicies {
  const files = new PodConfigFiles(dir);
  const file = join(dir, "policies.json");
  const slices = new SliceIndex(() => markDirty());
  /** The addresses of pods that run or are about to, by uid. Used until the pod's status contains the address. */
  const startingAddresses = new Map<string | undefined, string>();
  /** Pods that were deleted by force, and still run. A real network does not cut their connections either. */
  const deletedPods = new Map<string | undefined, Pod>();
  let cancelRefresh: (() => void) | undefined;
  /** The uids of all pods that were considered when the file was written, whether or not a policy selects them. */
  let writtenPodUids: ReadonlySet<string | undefined> = new Set();
  const addressOf = ({ metadata, status }: Pod): string | undefined =>
    status?.podIP ?? startingAddresses.get(metadata?.uid);
  const refresh = (): void => {
    cancelRefresh?.();
    cancelRefresh = undefined;
    const table = policyTable(registry, slices, addressOf, [...deletedPods.values()]);
    writtenPodUids = new Set(registry.list("pods").flatMap((pod) => (addressOf(pod) ? [pod.metadata.uid] : [])));
    files.replaceAll(new Map(table ? [[file, JSON.stringify(table)]] : []));
  };
  // Without policies there is nothing to write.
  const markDirty = (): void => {
    if (registry.list(POLICIES_RESOURCE).length === 0) return;
    cancelRefresh ??= clock.after(DEBOUNCE_MS + DEBOUNCE_MS_PER_POD * registry.list("pods").length, refresh);
  };
  const stops = [
    registry.subscribe("pods", (change) => {
      const { uid } = change.object.metadata;
      if (change.type === "DELETED" && startingAddresses.has(uid)) deletedPods.set(uid, change.object);
      if (hasChanged(change, (pod) => policyPod(pod))) markDirty();
    }),
    registry.subscribe("namespaces", (change) => hasChanged(change, ({ metadata }) => metadata?.labels) && markDirty()),
    registry.subscribe("nodes", (change) => hasChanged(change, addressesOf) && markDirty()),
    registry.subscribe(
      "services",
      (change) => hasChanged(change, ({ spec, status }) => ({ spec, status })) && markDirty(),
    ),
    registry.subscribe("endpointslices.discovery.k8s.io", (change) => slices.apply(change)),
    registry.subscribe(POLICIES_RESOURCE, () => {
      // Changed policies take effect at once, which matters for network partitions.
      cancelRefresh?.();
      cancelRefresh = clock.after(0, refresh);
    }),
  ];
  refresh();
  return {
    fileFor(pod, address) {
      startingAddresses.set(pod.metadata?.uid, address);
      const startingPod = policyPod(pod, address);
      const policies = registry.list(POLICIES_RESOURCE);
      // A pod that a policy selects must not start before its rules are written. For other pods, the next regular
      // update is early enough: it only tells their peers.
      const isIsolated =
        startingPod && address in compilePolicies({ policies, pods: [startingPod], namespaces: [] }).pods;
      if (isIsolated && !writtenPodUids.has(pod.metadata?.uid)) refresh();
      return file;
    },
    ended({ metadata }) {
      startingAddresses.delete(metadata?.uid);
      if (deletedPods.delete(metadata?.uid)) markDirty();
    },
    stop() {
      cancelRefresh?.();
      for (const stop of stops) stop();
      files.replaceAll(new Map());
    },
  };
}

/** Whether the part of the object that `project` returns has changed. Ignores heartbeats and the like. */
function hasChanged<T>({ type, object, previous }: Change<T>, project: (object: T) => unknown): boolean {
  return type !== "MODIFIED" || !previous || !isDeepStrictEqual(project(object), project(previous));
}

/** Undefined if there are no policies. */
function policyTable(
  registry: Pick<Registry, "list">,
  slices: SliceIndex,
  addressOf: (pod: Pod) => string | undefined,
  deletedPods: readonly Pod[],
): PolicyTable | undefined {
  const policies = registry.list(POLICIES_RESOURCE);
  if (policies.length === 0) return undefined;
  const pods = [...registry.list("pods"), ...deletedPods].flatMap((pod) => policyPod(pod, addressOf(pod)) ?? []);
  return {
    ...compilePolicies({ policies, pods, namespaces: registry.list("namespaces") }),
    services: serviceEndpoints(registry, slices),
    podAddresses: pods.map(({ address }) => address),
    nodeAddresses: ["127.0.0.1", ...registry.list("nodes").flatMap(addressesOf)],
  };
}

const addressesOf = ({ status }: Node): string[] => (status?.addresses ?? []).map(({ address }) => address);

function serviceEndpoints(registry: Pick<Registry, "list">, slices: SliceIndex): Record<string, readonly string[]> {
  const context = { nodeAddresses: new Map(), loopbackLoadBalancer: false };
  const rowsOf = (service: Service) =>
    serviceRows(service, slices.of(`${service.metadata?.namespace}/${service.metadata?.name}`), context);
  return Object.fromEntries(
    registry
      .list("services")
      .flatMap(rowsOf)
      .flatMap(({ listen, endpoints }) => listen.map((at) => [addressKey(at), endpoints.map(addressKey)])),
  );
}
