/** The Kubernetes kind HorizontalPodAutoscaler: its defaults, validation and columns in `kubectl get`. */
import type { HorizontalPodAutoscaler } from "kubernetes-types/autoscaling/v2.js";
import { items, setDefaults, specOf } from "../../defaulting.ts";
import { listMapKeys } from "../../merge-schema/merge-schema.ts";
import { ageColumn, column, count, nameColumn, printer, UNSET } from "../../print/columns.ts";
import type { Kind } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { initStatus } from "../status.ts";
import { formatTargets } from "./targets.ts";
import { validateHorizontalPodAutoscaler } from "./validation.ts";

export const horizontalPodAutoscaler: Kind = {
  apiVersion: "autoscaling/v2",
  kind: "HorizontalPodAutoscaler",
  plural: "horizontalpodautoscalers",
  scope: "Namespaced",
  shortNames: ["hpa"],
  categories: ["all"],
  subresources: ["status"],
  mergeSchema: { status: { fields: { conditions: listMapKeys(["type"]) } } },
  defaults,
  prepare: initStatus({ desiredReplicas: 0 }),
  validate: validateHorizontalPodAutoscaler,
  printer: printer<HorizontalPodAutoscaler>(
    nameColumn,
    column("Reference", ({ spec }) => `${spec?.scaleTargetRef.kind}/${spec?.scaleTargetRef.name}`),
    column("Targets", formatTargets),
    column("MinPods", ({ spec }) => (spec?.minReplicas === undefined ? UNSET : String(spec.minReplicas))),
    count("MaxPods", ({ spec }) => spec?.maxReplicas ?? 0),
    count("Replicas", ({ status }) => status?.currentReplicas ?? 0),
    ageColumn,
  ),
};

const cpuAtEightyPercent = () => ({
  type: "Resource",
  resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 80 } },
});

function defaults(autoscaler: ApiObject): void {
  const spec = setDefaults(specOf(autoscaler), { minReplicas: 1 });
  if (items(spec.metrics).length === 0) spec.metrics = [cpuAtEightyPercent()];
  if (spec.behavior) defaultScaling(spec.behavior);
}

function defaultScaling(behavior: ApiObject): void {
  behavior.scaleUp = setDefaults(behavior.scaleUp ?? {}, {
    stabilizationWindowSeconds: 0,
    selectPolicy: "Max",
    policies: [
      { type: "Pods", value: 4, periodSeconds: 15 },
      { type: "Percent", value: 100, periodSeconds: 15 },
    ],
  });
  behavior.scaleDown = setDefaults(behavior.scaleDown ?? {}, {
    selectPolicy: "Max",
    policies: [{ type: "Percent", value: 100, periodSeconds: 15 }],
  });
}
