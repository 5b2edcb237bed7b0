/** Reads metrics of pods through the API server, which can reach them on every cluster. */
import { formatBytes } from "@coracle/base";
import { oneLineEach } from "@coracle/base/quote";
import { isPodReady, type KubeClient, nameOf } from "@coracle/kube";
import { askPod } from "@coracle/kube/members";
import type { Pod } from "kubernetes-types/core/v1.js";

export interface MetricsRule {
  /** The port on which the pods serve `/metrics`. */
  readonly metricsPort: number;
  /** The label that names the pod which a value is about. Default: the value is about the pod that reports it. */
  readonly about?: string;
  /** `status` shows `text` after the name of each pod whose metrics have all the values in `when`. */
  readonly warnings?: readonly { readonly when: Values; readonly text: string }[];
  /** By metric: a warning for each of its samples, in which `{name}` stands for the value of that label. */
  readonly sampleWarnings?: Readonly<Record<string, string>>;
  /** The metric that says by how many bytes a pod's volume must grow before its data could be restored over itself. */
  readonly restoreShortfall?: string;
}

export type Values = Readonly<Record<string, number>>;

/** The values of the named metrics, by pod name. Pods that don't answer are omitted. */
export async function metricsOf(
  { metricsPort, about }: MetricsRule,
  names: readonly string[],
  pods: readonly Pod[],
  kube: KubeClient,
): Promise<ReadonlyMap<string, Values>> {
  return valuesByPod(await scrape(metricsPort, names, pods, kube), about);
}

type PodSample = Sample & { readonly pod: string };

async function scrape(
  port: number,
  names: readonly string[],
  pods: readonly Pod[],
  kube: KubeClient,
): Promise<PodSample[]> {
  const answers = pods.filter(isPodReady).map(async (pod) => {
    const text = await askPod(kube, pod, port, "/metrics").catch(() => "");
    return samplesOf(String(text), names).map((sample) => ({ ...sample, pod: nameOf(pod) }));
  });
  return (await Promise.all(answers)).flat();
}

function valuesByPod(samples: readonly PodSample[], about?: string): ReadonlyMap<string, Values> {
  const found = new Map<string, Values>();
  for (const { pod: reporter, labels, metric, value } of samples) {
    const pod = about ? labels[about] : reporter;
    if (pod !== undefined) found.set(pod, { ...found.get(pod), [metric]: value });
  }
  return found;
}

export async function metricWarningsOf(
  { metricsPort, warnings = [], sampleWarnings = {}, restoreShortfall }: MetricsRule,
  pods: readonly Pod[],
  kube: KubeClient,
): Promise<string[]> {
  const names = [...warnings.flatMap(({ when }) => Object.keys(when)), ...Object.keys(sampleWarnings)];
  if (restoreShortfall) names.push(restoreShortfall);
  if (names.length === 0) return [];
  const samples = await scrape(metricsPort, names, pods, kube);
  const ofPods = [...valuesByPod(samples)].flatMap(([pod, values]) =>
    warnings
      .filter(({ when }) => Object.entries(when).every(([name, value]) => values[name] === value))
      .map(({ text }) => `${pod} ${text}`),
  );
  const ofSamples = samples.flatMap(
    ({ metric, labels }) => sampleWarnings[metric]?.replace(/\{(\w+)\}/g, (_, name) => labels[name] ?? "") ?? [],
  );
  const shortfalls = samples.filter(({ metric, value }) => metric === restoreShortfall && value > 0);
  return [...ofPods, ...new Set(ofSamples), ...(shortfalls.length > 0 ? [shortfallWarning(shortfalls)] : [])];
}

const shortfallWarning = (samples: readonly PodSample[]): string =>
  "This store could not be restored in place, which needs room for the old and the new data. " +
  `Enlarge the volume of ${samples.map(({ pod }) => pod).join(", ")} by at least ${formatBytes(Math.max(...samples.map(({ value }) => value)))}.`;

/** A GET through the API server's proxy. JSON is parsed, and each of its strings is one line. */
export const getFromPod = (kube: KubeClient, pod: Pod, port: number, path: string): Promise<unknown> =>
  askPod(kube, pod, port, path).then(oneLineEach);

interface Sample {
  readonly metric: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/**
 * Parses the named metrics in Prometheus' text format
 * (https://prometheus.io/docs/instrumenting/exposition_formats/#text-based-format).
 */
export function samplesOf(text: string, names: readonly string[]): Sample[] {
  return text.split("\n").flatMap((line) => {
    const [, metric = "", labels = "", value = ""] = /^([\w:]+)(?:\{(.*)\})? (\S+)/.exec(line) ?? [];
    return names.includes(metric) ? [{ metric, labels: labelsOf(labels), value: Number(value) }] : [];
  });
}

const labelsOf = (text: string): Readonly<Record<string, string>> =>
  Object.fromEntries([...text.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, name, value]) => [name, value]));
