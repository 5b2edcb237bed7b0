/** Peer discovery by a watch on pods in the Kubernetes API. */
import {
  isKubeError,
  isPodReady,
  type KubeClient,
  KubeError,
  type KubeWatch,
  mainContainer,
  resources,
  type WatchEvent,
} from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { PeerReporter, PeerSource } from "./feed.ts";
import type { Peer } from "./types.ts";

export interface ApiOptions {
  readonly labelSelector: string;
  readonly namespace: string;
  /** Name of the container port to dial; default: the first port. */
  readonly portName: string | undefined;
  /** Used if the pods don't declare such a port. */
  readonly port: number | undefined;
}

/**
 * Finds pods by label, and follows them as they start, become ready, are told to stop, and disappear. RBAC: `list` and
 * `watch` on pods.
 */
export function apiSource(options: ApiOptions, connect: () => Promise<KubeClient>): PeerSource {
  const { namespace, labelSelector } = options;
  let watch: KubeWatch<Pod> | undefined;
  return {
    kind: "api",
    silentMs: () => watch?.silentMs() ?? Number.POSITIVE_INFINITY,
    async run(report, signal) {
      const onInterrupt = (error: Error, retryInMs: number) => {
        if (!isKubeError(error, "gone")) report.failed(explain(error, labelSelector), retryInMs);
      };
      const kube = await connect();
      watch = kube.watch(resources.pods, { namespace, labelSelector, signal, onInterrupt });
      await follow(watch, options, report);
    },
  };
}

async function follow(watch: KubeWatch<Pod>, options: ApiOptions, report: PeerReporter): Promise<void> {
  const pods = new Map<string, Pod>();
  for await (const event of watch) {
    applyEvent(pods, event);
    report.peers([...pods.values()].map((pod) => peerOf(pod, options)).filter((peer) => peer !== undefined));
  }
}

function applyEvent(pods: Map<string, Pod>, event: WatchEvent<Pod>): void {
  if (event.type === "replaced") {
    pods.clear();
    for (const pod of event.objects) pods.set(pod.metadata?.name ?? "", pod);
  } else if (event.type === "deleted") {
    pods.delete(event.object.metadata?.name ?? "");
  } else {
    pods.set(event.object.metadata?.name ?? "", event.object);
  }
}

/** Returns undefined for a pod that can't be dialled: it has no address yet, or has finished. */
function peerOf(pod: Pod, options: ApiOptions): Peer | undefined {
  const { metadata, status } = pod;
  const port = portOf(pod, options);
  if (!metadata?.name || !status?.podIP || port === undefined) return undefined;
  if (status.phase === "Succeeded" || status.phase === "Failed") return undefined;
  return {
    id: metadata.name,
    host: status.podIP,
    port,
    ready: isPodReady(pod),
    terminating: metadata.deletionTimestamp !== undefined,
    labels: metadata.labels ?? {},
    ...(metadata.annotations && { annotations: metadata.annotations }),
  };
}

function portOf(pod: Pod, { portName, port }: ApiOptions): number | undefined {
  const ports = pod.spec?.containers.flatMap((container) => container.ports ?? []) ?? [];
  const named = portName === undefined ? undefined : ports.find(({ name }) => name === portName);
  return named?.containerPort ?? port ?? (mainContainer(pod)?.ports?.[0] ?? ports[0])?.containerPort;
}

const explain = (error: Error, labelSelector: string): Error =>
  isKubeError(error, "forbidden")
    ? new KubeError("forbidden", `${error.message}; discovery by "${labelSelector}" needs list and watch on pods`)
    : error;
