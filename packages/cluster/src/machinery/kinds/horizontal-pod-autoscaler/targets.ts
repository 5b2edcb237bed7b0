/** The column TARGETS of `kubectl get hpa`: each metric as its present value and its target. */
import type {
  HorizontalPodAutoscaler,
  MetricSpec,
  MetricStatus,
  MetricTarget,
  MetricValueStatus,
} from "kubernetes-types/autoscaling/v2.js";
import { NONE } from "../../print/columns.ts";

const MAX_METRICS = 2;

export function formatTargets({ spec, status }: HorizontalPodAutoscaler): string {
  const metrics = spec?.metrics ?? [];
  if (metrics.length === 0) return NONE;
  const shown = metrics
    .slice(0, MAX_METRICS)
    .map((metric, i) => formatTarget(metric, status?.currentMetrics?.[i]))
    .join(", ");
  return metrics.length > MAX_METRICS ? `${shown} + ${metrics.length - MAX_METRICS} more...` : shown;
}

function formatTarget(metric: MetricSpec, current: MetricStatus | undefined): string {
  const resource = metric.resource ?? metric.containerResource;
  if (resource !== undefined) {
    const measured = (current?.resource ?? current?.containerResource)?.current;
    return `${resource.name}: ${currentAndTarget(measured, resource.target)}`;
  }
  const other = metric.pods ?? metric.object ?? metric.external;
  const measured = (current?.pods ?? current?.object ?? current?.external)?.current;
  const suffix = other?.target.averageValue !== undefined && metric.pods === undefined ? " (avg)" : "";
  return other === undefined ? "<unknown type>" : `${currentAndTarget(measured, other.target)}${suffix}`;
}

function currentAndTarget(measured: MetricValueStatus | undefined, target: MetricTarget): string {
  const unknown = "<unknown>";
  if (target.averageValue !== undefined) return `${measured?.averageValue ?? unknown}/${target.averageValue}`;
  if (target.averageUtilization !== undefined) {
    const now = measured?.averageUtilization;
    return `${now === undefined ? unknown : `${now}%`}/${target.averageUtilization}%`;
  }
  return `${measured?.value ?? unknown}/${target.value ?? "<auto>"}`;
}
