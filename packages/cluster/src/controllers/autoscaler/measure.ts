/** How many replicas one metric asks for, by the arithmetic of Kubernetes' horizontal pod autoscaler. Pure. */
import { lookup } from "@coracle/base";
import type { MetricSpec, MetricStatus } from "kubernetes-types/autoscaling/v2.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { quantityMilli, quantityValue } from "../../machinery/quantity.ts";
import { isActive } from "../harness/pods.ts";
import type { ContainerUsage } from "../metrics-source.ts";
import { isStarting } from "./starting.ts";

export interface Sample {
  readonly pod: Pod;
  /** Undefined if there is no measurement yet. */
  readonly usage: readonly ContainerUsage[] | undefined;
}

export interface Measured {
  readonly replicas: number;
  readonly status: MetricStatus;
  readonly metricName: string;
}

export interface Unmeasured {
  readonly failure: string;
}

export type Measurement = Measured | Unmeasured;

export const isMeasured = (measurement: Measurement): measurement is Measured => "replicas" in measurement;

/** If usage is within a tenth of the target, nothing changes. */
const TOLERANCE = 0.1;

interface ResourceUnit {
  /** In the same unit as `value`: millicores or bytes. */
  used(usage: readonly ContainerUsage[]): number;
  value(quantity: string): number;
  format(value: number): string;
}

const units: Readonly<Record<string, ResourceUnit>> = {
  cpu: {
    used: (usage) => usage.reduce((sum, { cpuNanoCores }) => sum + cpuNanoCores / 1e6, 0),
    value: quantityMilli,
    format: (milli) => `${Math.round(milli)}m`,
  },
  memory: {
    used: (usage) => usage.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
    value: quantityValue,
    format: (bytes) => String(Math.round(bytes)),
  },
};

function requestOf({ spec }: Pod, resource: string, unit: ResourceUnit): number | undefined {
  const requests = (spec?.containers ?? []).map(({ resources }) => resources?.requests?.[resource]);
  return requests.includes(undefined) ? undefined : requests.reduce((sum, each) => sum + unit.value(each ?? "0"), 0);
}

interface Target {
  readonly resource: string;
  readonly unit: ResourceUnit;
  readonly utilization?: number;
  readonly averageValue?: number;
}

function targetOf({ type, resource }: MetricSpec): Target | undefined {
  const unit = lookup(units, resource?.name ?? "");
  if (type !== "Resource" || !resource || !unit) return undefined;
  const { averageUtilization, averageValue } = resource.target;
  if (averageUtilization !== undefined) return { resource: resource.name, unit, utilization: averageUtilization };
  return averageValue === undefined
    ? undefined
    : { resource: resource.name, unit, averageValue: unit.value(averageValue) };
}

interface PodGroups {
  readonly measured: readonly Sample[];
  readonly missing: readonly Sample[];
  /** Pods that are starting or waiting for a node. Their usage says nothing about the load. */
  readonly starting: readonly Sample[];
}

function groupPods(samples: readonly Sample[], resource: string, now: number): PodGroups {
  const groups = { measured: [] as Sample[], missing: [] as Sample[], starting: [] as Sample[] };
  for (const sample of samples) if (isActive(sample.pod)) groups[groupOf(sample, resource, now)].push(sample);
  return groups;
}

function groupOf({ pod, usage }: Sample, resource: string, now: number): keyof PodGroups {
  if (pod.status?.phase === "Pending") return "starting";
  if (usage === undefined) return "missing";
  return resource === "cpu" && isStarting(pod, now) ? "starting" : "measured";
}

const noMetrics = (resource: string) =>
  `unable to get metrics for resource ${resource}: no metrics returned from resource metrics API`;

/** The number of replicas that one metric asks for at `now`. `replicas` is the target's current number. */
export function measure(metric: MetricSpec, samples: readonly Sample[], replicas: number, now: number): Measurement {
  const target = targetOf(metric);
  if (!target) return { failure: `${metric.type} metrics are not served by this cluster` };
  const { resource, utilization } = target;
  const groups = groupPods(samples, resource, now);
  if (groups.measured.length === 0) {
    const hasNoMetrics = groups.starting.every(({ usage }) => usage === undefined);
    return { failure: failureMessage(target, hasNoMetrics ? noMetrics(resource) : NONE_READY) };
  }
  if (utilization === undefined) return byValue(target, groups, replicas);
  const withoutRequest = samples.find(
    ({ pod }) => isActive(pod) && requestOf(pod, resource, target.unit) === undefined,
  );
  if (withoutRequest) return { failure: failureMessage(target, missingRequest(resource, withoutRequest.pod)) };
  return byUtilization(target, utilization, groups, replicas);
}

const failureMessage = ({ resource, utilization }: Target, why: string) =>
  utilization === undefined
    ? `failed to get ${resource} usage: ${why}`
    : `failed to get ${resource} utilization: ${why}`;

const NONE_READY = "did not receive metrics for targeted pods (pods might be unready)";

const missingRequest = (resource: string, { spec, metadata }: Pod) =>
  `missing request for ${resource} in container ${spec?.containers[0]?.name} of Pod ${metadata?.name}`;

function byUtilization(
  { resource, unit }: Target,
  utilization: number,
  groups: PodGroups,
  replicas: number,
): Measurement {
  const { measured } = groups;
  const used = usedBy(measured, unit);
  const requested = (samples: readonly Sample[]) =>
    samples.reduce((sum, { pod }) => sum + (requestOf(pod, resource, unit) ?? 0), 0);
  const current = Math.floor((used / requested(measured)) * 100);
  const averageValue = unit.format(used / measured.length);
  // When shrinking, pods without data count as using their whole request, or the target utilization if higher.
  const assumedShareOfRequest = Math.max(100, utilization) / 100;
  const ratioIncluding: RatioIncluding = (unmeasured, isGrowing) => {
    const assumed = isGrowing ? 0 : requested(unmeasured) * assumedShareOfRequest;
    return (((used + assumed) / requested([...measured, ...unmeasured])) * 100) / utilization;
  };
  return {
    replicas: replicasFor(current / utilization, groups, replicas, ratioIncluding),
    metricName: `${resource} resource utilization (percentage of request)`,
    status: { type: "Resource", resource: { name: resource, current: { averageUtilization: current, averageValue } } },
  };
}

function byValue({ resource, unit, averageValue = 0 }: Target, groups: PodGroups, replicas: number): Measurement {
  const { measured } = groups;
  const used = usedBy(measured, unit);
  const average = used / measured.length;
  const ratioIncluding: RatioIncluding = (unmeasured, isGrowing) => {
    const assumed = isGrowing ? 0 : unmeasured.length * averageValue;
    return (used + assumed) / ((measured.length + unmeasured.length) * averageValue);
  };
  return {
    replicas: replicasFor(average / averageValue, groups, replicas, ratioIncluding),
    metricName: `${resource} resource`,
    status: { type: "Resource", resource: { name: resource, current: { averageValue: unit.format(average) } } },
  };
}

const usedBy = (samples: readonly Sample[], unit: ResourceUnit) =>
  samples.reduce((sum, { usage }) => sum + unit.used(usage ?? []), 0);

/** The ratio of usage to target, with an assumed usage for the pods without data. */
type RatioIncluding = (unmeasured: readonly Sample[], isGrowing: boolean) => number;

/**
 * Assumes that pods without data are idle if the target grows, and busy if it shrinks, so that they never make the
 * change larger. If this assumption reverses the direction, nothing changes. Pods that are starting count only when the
 * target grows.
 */
function replicasFor(
  ratio: number,
  { measured, missing, starting }: PodGroups,
  replicas: number,
  ratioIncluding: RatioIncluding,
) {
  const isGrowing = ratio > 1;
  const unmeasured = isGrowing ? [...missing, ...starting] : missing;
  if (unmeasured.length === 0) return scaleBy(ratio, measured.length, replicas);
  const cautiousRatio = ratioIncluding(unmeasured, isGrowing);
  if (cautiousRatio > 1 !== isGrowing) return replicas;
  const scaled = scaleBy(cautiousRatio, measured.length + unmeasured.length, replicas);
  return isGrowing ? Math.max(scaled, replicas) : Math.min(scaled, replicas);
}

/** `toFixed` keeps a floating-point error from being rounded up to one more replica. */
const scaleBy = (ratio: number, count: number, replicas: number) =>
  Math.abs(ratio - 1) <= TOLERANCE ? replicas : Math.ceil(Number((ratio * count).toFixed(6)));
