/** Decides the number of replicas from what the metrics ask for, by applying bounds, rates and stabilization. Pure. */
import type {
  HorizontalPodAutoscalerBehavior,
  HorizontalPodAutoscalerSpec,
  HPAScalingPolicy,
  HPAScalingRules,
} from "kubernetes-types/autoscaling/v2.js";
import { SECOND_MS } from "../../machinery/time.ts";

export interface Sample {
  readonly atMs: number;
  readonly replicas: number;
}

/** The history of an autoscaler. It is limited to the longest window, an hour. */
export interface ScalingHistory {
  /** What the metrics asked for. */
  readonly recommendations: readonly Sample[];
  /** The number of replicas that were added; negative if they were removed. */
  readonly changes: readonly Sample[];
}

export interface ScalingLimit {
  readonly isLimited: boolean;
  readonly reason: string;
  readonly message: string;
}

export interface Recommendation {
  readonly replicas: number;
  /** Set if the stabilization window held back scaling in this direction. */
  readonly stabilized: "up" | "down" | undefined;
  readonly limit: ScalingLimit;
}

const MAX_WINDOW_MS = 3_600_000;

const defaultUp: HPAScalingRules = {
  stabilizationWindowSeconds: 0,
  policies: [
    { type: "Pods", value: 4, periodSeconds: 15 },
    { type: "Percent", value: 100, periodSeconds: 15 },
  ],
};
const defaultDown: HPAScalingRules = {
  stabilizationWindowSeconds: 300,
  policies: [{ type: "Percent", value: 100, periodSeconds: 15 }],
};

const rulesOf = (behavior: HorizontalPodAutoscalerBehavior | undefined) => ({
  up: { ...defaultUp, ...behavior?.scaleUp },
  down: { ...defaultDown, ...behavior?.scaleDown },
});

export const pruneHistory = ({ recommendations, changes }: ScalingHistory, now: number): ScalingHistory => {
  const isRecent = ({ atMs }: Sample) => now - atMs <= MAX_WINDOW_MS;
  return { recommendations: recommendations.filter(isRecent), changes: changes.filter(isRecent) };
};

/** Grows at most to the lowest recent recommendation, and shrinks at most to the highest. */
function stabilize(
  desired: number,
  current: number,
  { recommendations }: ScalingHistory,
  rules: ReturnType<typeof rulesOf>,
  now: number,
): number {
  const recommendationsInWindow = ({ stabilizationWindowSeconds = 0 }: HPAScalingRules) =>
    recommendations
      .filter(({ atMs }) => now - atMs < stabilizationWindowSeconds * SECOND_MS)
      .map(({ replicas }) => replicas);
  const lowest = Math.min(desired, ...recommendationsInWindow(rules.up));
  const highest = Math.max(desired, ...recommendationsInWindow(rules.down));
  return Math.min(Math.max(current, lowest), highest);
}

/** The furthest replica count that the scaling policies allow now, upwards (`direction` 1) or downwards (-1). */
function rateLimitedReplicas(
  rules: HPAScalingRules,
  current: number,
  { changes }: ScalingHistory,
  now: number,
  direction: 1 | -1,
): number {
  if (rules.selectPolicy === "Disabled") return current;
  const bounds = (rules.policies ?? []).map((policy) => {
    const recent = changes.filter(
      ({ atMs, replicas }) => now - atMs < policy.periodSeconds * SECOND_MS && replicas * direction > 0,
    );
    const periodStartReplicas = current - recent.reduce((sum, { replicas }) => sum + replicas, 0);
    return boundOf(policy, periodStartReplicas, direction);
  });
  // selectPolicy Min means the smallest change: the lowest bound when growing, the highest when shrinking.
  const pick = (rules.selectPolicy === "Min") === (direction === 1) ? Math.min : Math.max;
  return direction === 1 ? Math.max(current, pick(...bounds)) : Math.min(current, pick(...bounds));
}

function boundOf({ type, value }: HPAScalingPolicy, periodStartReplicas: number, direction: 1 | -1): number {
  if (type === "Pods") return periodStartReplicas + direction * value;
  const scaled = (periodStartReplicas * (100 + direction * value)) / 100;
  return direction === 1 ? Math.ceil(scaled) : Math.floor(scaled);
}

const inRange: ScalingLimit = {
  isLimited: false,
  reason: "DesiredWithinRange",
  message: "the desired count is within the acceptable range",
};
const limited = (reason: string, rest: string): ScalingLimit => ({
  isLimited: true,
  reason,
  message: `the desired replica count is ${rest}`,
});

export function recommend(
  spec: HorizontalPodAutoscalerSpec,
  desired: number,
  current: number,
  history: ScalingHistory,
  now: number,
): Recommendation {
  const { minReplicas = 1, maxReplicas, behavior } = spec;
  const rules = rulesOf(behavior);
  const stable = stabilize(desired, current, history, rules, now);
  const stabilized = stable === desired ? undefined : stable < desired ? "up" : "down";
  const max = rateLimitedReplicas(rules.up, current, history, now, 1);
  const min = rateLimitedReplicas(rules.down, current, history, now, -1);
  const bounded = Math.min(Math.max(stable, minReplicas), maxReplicas);
  if (bounded > current && bounded > max)
    return {
      replicas: max,
      stabilized,
      limit: limited("ScaleUpLimit", "increasing faster than the maximum scale rate"),
    };
  if (bounded < current && bounded < min)
    return {
      replicas: min,
      stabilized,
      limit: limited("ScaleDownLimit", "decreasing faster than the maximum scale rate"),
    };
  if (stable < minReplicas)
    return { replicas: bounded, stabilized, limit: limited("TooFewReplicas", "less than the minimum replica count") };
  if (stable > maxReplicas)
    return {
      replicas: bounded,
      stabilized,
      limit: limited("TooManyReplicas", "more than the maximum replica count"),
    };
  return { replicas: bounded, stabilized, limit: inRange };
}
