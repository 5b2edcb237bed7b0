/** Reports what an autoscaler found and did, as conditions and events in Kubernetes' words. */
import type { HorizontalPodAutoscaler, HorizontalPodAutoscalerStatus } from "kubernetes-types/autoscaling/v2.js";
import type { Stored } from "../../machinery/types.ts";
import { withCondition } from "../harness/conditions.ts";
import type { ControllerContext } from "../harness/controller.ts";
import type { Recommendation } from "./recommend.ts";

export const NAME = "horizontal-pod-autoscaler";

export type Hpa = Stored<HorizontalPodAutoscaler>;

export interface StatusReporter {
  targetNotFound(): void;
  targetFound(replicas: number): void;
  metricFailed(failure: string): void;
  /** Several autoscalers control the pods. */
  selectorAmbiguous(selector: string, hpas: readonly string[]): void;
  /** This metric determined the replica count. */
  metricChosen(metricName: string): void;
  limitsApplied(result: Recommendation, current: number): void;
  rescaled(replicas: number, cause: string): void;
  /** The previous conditions, updated with everything reported since. */
  conditions(): HorizontalPodAutoscalerStatus["conditions"];
}

const stabilizations = {
  up: {
    reason: "ScaleUpStabilized",
    message: "recent recommendations were lower than current one, applying the lowest recent recommendation",
  },
  down: {
    reason: "ScaleDownStabilized",
    message: "recent recommendations were higher than current one, applying the highest recent recommendation",
  },
};

export function createStatusReporter(
  { clock, record }: Pick<ControllerContext, "clock" | "record">,
  hpa: Hpa,
): StatusReporter {
  let conditions = hpa.status?.conditions;
  const setCondition = (type: string, status: "True" | "False", reason: string, message: string): void => {
    conditions = withCondition(conditions, { type, status, reason, message }, clock.now());
  };
  const warn = (reason: string, message: string): void => record(hpa, "Warning", reason, message, NAME);
  return {
    targetNotFound() {
      const { kind, name: target } = hpa.spec!.scaleTargetRef;
      const message = `${kind.toLowerCase()}s "${target}" not found`;
      const failure = `the HPA controller was unable to get the target's current scale: ${message}`;
      setCondition("AbleToScale", "False", "FailedGetScale", failure);
      warn("FailedGetScale", message);
    },
    targetFound(replicas) {
      setCondition(
        "AbleToScale",
        "True",
        "SucceededGetScale",
        "the HPA controller was able to get the target's current scale",
      );
      const disabled = "scaling is disabled since the replica count of the target is zero";
      if (replicas === 0) setCondition("ScalingActive", "False", "ScalingDisabled", disabled);
    },
    metricFailed(failure) {
      const { metrics } = hpa.spec!;
      const metric = metrics?.[0]?.resource?.name ?? "";
      const message = `the HPA was unable to compute the replica count: ${failure}`;
      setCondition("ScalingActive", "False", "FailedGetResourceMetric", message);
      warn("FailedGetResourceMetric", failure);
      const all = `invalid metrics (1 invalid out of ${metrics?.length ?? 1}), first error is: failed to get ${metric} resource metric value: ${failure}`;
      warn("FailedComputeMetricsReplicas", all);
    },
    selectorAmbiguous(selector, hpas) {
      const failure = `pods by selector ${selector} are controlled by multiple HPAs: [${hpas.join(" ")}]`;
      setCondition("ScalingActive", "False", "AmbiguousSelector", failure);
      warn("AmbiguousSelector", failure);
      warn("FailedComputeMetricsReplicas", failure);
    },
    metricChosen(metricName) {
      const message = `the HPA was able to successfully calculate a replica count from ${metricName}`;
      setCondition("ScalingActive", "True", "ValidMetricFound", message);
    },
    limitsApplied({ stabilized, limit, replicas }, current) {
      setCondition("ScalingLimited", limit.isLimited ? "True" : "False", limit.reason, limit.message);
      if (replicas !== current) return;
      const matches = { reason: "ReadyForNewScale", message: "recommended size matches current size" };
      const { reason, message } = stabilized ? stabilizations[stabilized] : matches;
      setCondition("AbleToScale", "True", reason, message);
    },
    rescaled(replicas, cause) {
      const message = `the HPA controller was able to update the target scale to ${replicas}`;
      setCondition("AbleToScale", "True", "SucceededRescale", message);
      record(hpa, "Normal", "SuccessfulRescale", `New size: ${replicas}; reason: ${cause}`, NAME);
    },
    conditions: () => conditions,
  };
}
