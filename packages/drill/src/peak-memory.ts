/** Samples the memory of pods from the metrics API, which is what `kubectl top pods` shows. */
import { setTimeout as delay } from "node:timers/promises";
import { type KubeObject, nameOf, quantity, resource } from "@coracle/kube";
import type { DrillContext } from "./context.ts";

interface PodMetrics extends KubeObject {
  readonly containers?: readonly { readonly usage?: { readonly memory?: string } }[];
}

/** The highest sample of each pod, in bytes. Empty if the cluster has no metrics, or the user may not read them. */
export type PeakMemory = Readonly<Record<string, number>>;

const POD_METRICS = resource<PodMetrics>("metrics.k8s.io/v1beta1", "pods");
const SAMPLE_EVERY_MS = 250;

/** Samples until `signal` aborts. A sample that the API refuses is left out. */
export async function samplePeakMemory(
  { kube, namespace }: Pick<DrillContext, "kube" | "namespace">,
  pods: readonly string[],
  signal: AbortSignal,
): Promise<PeakMemory> {
  const peaks: Record<string, number> = {};
  const sample = async (): Promise<void> => {
    const list = await kube.list(POD_METRICS, { namespace }).catch(() => undefined);
    for (const metrics of list?.items ?? []) {
      const name = nameOf(metrics);
      const bytes = (metrics.containers ?? []).reduce((sum, { usage }) => sum + quantity(usage?.memory), 0);
      if (pods.includes(name) && bytes > (peaks[name] ?? 0)) peaks[name] = bytes;
    }
  };
  for (await sample(); !signal.aborted; await sample())
    await delay(SAMPLE_EVERY_MS, undefined, { signal }).catch(() => undefined);
  return peaks;
}

/** The pods with their peaks, the highest first. */
export const peakMemoryText = (peaks: PeakMemory): string =>
  Object.entries(peaks)
    .sort(([, a], [, b]) => b - a)
    .map(([pod, bytes]) => `${pod} ${Math.round(bytes / 2 ** 20)} MiB`)
    .join(", ") || "not measured";
