/**
 * The HorizontalPodAutoscaler (HPA) controller: scales workloads by what their pods use. It is the only controller that
 * runs at fixed intervals, since usage changes without an event.
 */

import { lookup } from "@coracle/base";
import type { HorizontalPodAutoscalerStatus, MetricSpec } from "kubernetes-types/autoscaling/v2.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import { jsonEqual } from "../../machinery/json.ts";
import { formatSelector, selectorOf } from "../../machinery/selectors.ts";
import { timestamp } from "../../machinery/time.ts";
import type { StoredObject } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { scalableResources } from "../harness/scale.ts";
import { selects } from "../harness/selectors.ts";
import { formatKey, keyOf, type ObjectKey, type Watch } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { isMeasured, type Measurement, measure, type Sample, type Unmeasured } from "./measure.ts";
import { pruneHistory, recommend, type ScalingHistory } from "./recommend.ts";
import { createStatusReporter, type Hpa, NAME, type StatusReporter } from "./report.ts";

const RESOURCE = "horizontalpodautoscalers.autoscaling";

type Target = StoredObject;
type Status = Partial<HorizontalPodAutoscalerStatus>;

interface Evaluation {
  readonly hpa: Hpa;
  readonly key: string;
  readonly report: StatusReporter;
}

export function autoscalerController(context: ControllerContext): Controller {
  const autoscaler = new Autoscaler(context);
  return { name: NAME, watches: [watchHpas], reconcile: (key) => autoscaler.reconcile(key) };
}

class Autoscaler {
  readonly #context: ControllerContext;
  readonly #histories = new Map<string, ScalingHistory>();

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  async reconcile(objectKey: ObjectKey): Promise<number | undefined> {
    const key = formatKey(objectKey);
    const hpa = this.#context.registry.get<string>(RESOURCE, objectKey.namespace, objectKey.name) as Hpa | undefined;
    if (!hpa) {
      this.#histories.delete(key);
      return undefined;
    }
    const report = createStatusReporter(this.#context, hpa);
    const next = await this.#evaluate({ hpa, key, report });
    await modifyStatus<string>(this.#context.registry, RESOURCE, hpa, (draft) => {
      draft.status = { desiredReplicas: 0, ...draft.status, ...next, conditions: report.conditions() };
    });
    return this.#context.options.autoscalerPeriodMs;
  }

  /** Measures the usage, decides, and scales the target. Returns the changes of the status. */
  async #evaluate(evaluation: Evaluation): Promise<Status> {
    const { hpa, report } = evaluation;
    const { namespace = "" } = hpa.metadata;
    const { metrics = [] } = hpa.spec!;
    const target = this.#targetOf(hpa);
    if (!target) {
      report.targetNotFound();
      return {};
    }
    const current: number = target.spec?.replicas ?? 1;
    report.targetFound(current);
    if (current === 0) return { currentReplicas: 0, desiredReplicas: 0 };
    this.#initHistory(evaluation.key, current);
    const bound = outOfBounds(hpa, current);
    if (bound) return this.#scaleToBound(evaluation, target, current, bound);
    const samples = await this.#sample(namespace, target.spec?.selector);
    const competitors = this.#hpasOf(namespace, samples);
    if (competitors.length > 1) {
      report.selectorAmbiguous(formatSelector(selectorOf(target.spec?.selector)), competitors);
      return { currentReplicas: current };
    }
    const now = this.#context.clock.now();
    const measurements = metrics.map((metric: MetricSpec) => measure(metric, samples, current, now));
    return this.#decide(evaluation, target, current, measurements);
  }

  #targetOf({ metadata, spec }: Hpa): Target | undefined {
    const { kind, name: target } = spec!.scaleTargetRef;
    return this.#context.registry.get<string>(lookup(scalableResources, kind) ?? "", metadata.namespace ?? "", target);
  }

  /** The autoscalers whose targets select any of the pods. If there are several, they would work against each other. */
  #hpasOf(namespace: string, samples: readonly Sample[]): string[] {
    const controls = (hpa: Hpa): boolean => {
      const target = this.#targetOf(hpa);
      return target !== undefined && samples.some(({ pod }) => selects(target.spec?.selector, pod.metadata?.labels));
    };
    return (this.#context.registry.list<string>(RESOURCE, { namespace }) as readonly unknown[] as readonly Hpa[])
      .filter(controls)
      .map(({ metadata }) => `${namespace}/${metadata.name}`);
  }

  /** As in Kubernetes, the first replica count is a recommendation, so that stabilization applies from the start. */
  #initHistory(key: string, replicas: number): void {
    const recommendations = [{ atMs: this.#context.clock.now(), replicas }];
    if (!this.#histories.has(key)) this.#histories.set(key, { recommendations, changes: [] });
  }

  #historyOf(key: string, now: number): ScalingHistory {
    return pruneHistory(this.#histories.get(key) ?? { recommendations: [], changes: [] }, now);
  }

  /** The user's bounds apply at once, without measuring or stabilizing. */
  async #scaleToBound({ key, report }: Evaluation, target: Target, current: number, { replicas, cause }: ReplicaBound) {
    const now = this.#context.clock.now();
    this.#histories.set(key, withChange(this.#historyOf(key, now), replicas - current, now));
    await this.#scale(target, replicas);
    report.rescaled(replicas, cause);
    return { currentReplicas: current, desiredReplicas: replicas, lastScaleTime: timestamp(now) };
  }

  async #sample(namespace: string, selector: LabelSelector | undefined): Promise<Sample[]> {
    const { registry, options } = this.#context;
    const pods = registry.list("pods", { namespace }).filter(({ metadata }) => selects(selector, metadata.labels));
    return Promise.all(
      pods.map(async (pod) => ({ pod, usage: await options.metrics?.usage({ namespace, name: pod.metadata.name }) })),
    );
  }

  async #decide(
    { hpa, key, report }: Evaluation,
    target: Target,
    current: number,
    measurements: readonly Measurement[],
  ) {
    const failure = measurements.find((each): each is Unmeasured => !isMeasured(each));
    const successes = measurements.filter(isMeasured);
    const desired = Math.max(...successes.map(({ replicas }) => replicas));
    if (failure) report.metricFailed(failure.failure);
    // If some metrics are missing, it is safe to grow, but not to shrink.
    if (successes.length === 0 || (failure && desired <= current)) return { currentReplicas: current };
    const highest = successes.find(({ replicas }) => replicas === desired) ?? successes[0]!;
    if (!failure) report.metricChosen(highest.metricName);
    const now = this.#context.clock.now();
    const history = this.#historyOf(key, now);
    const result = recommend(hpa.spec!, desired, current, history, now);
    const change = result.replicas - current;
    const recommendations = [...history.recommendations, { atMs: now, replicas: desired }];
    this.#histories.set(key, { ...withChange(history, change, now), recommendations });
    report.limitsApplied(result, current);
    if (change !== 0) {
      await this.#scale(target, result.replicas);
      report.rescaled(result.replicas, change > 0 ? `${highest.metricName} above target` : "All metrics below target");
    }
    return {
      currentReplicas: current,
      desiredReplicas: result.replicas,
      currentMetrics: successes.map(({ status }) => status),
      ...(change !== 0 && { lastScaleTime: timestamp(now) }),
    };
  }

  async #scale({ kind, metadata }: Target, replicas: number): Promise<void> {
    const { registry } = this.#context;
    await registry.modify<string>(
      lookup(scalableResources, kind) ?? "",
      metadata.namespace ?? "",
      metadata.name,
      (draft) => {
        draft.spec.replicas = replicas;
      },
    );
  }
}

interface ReplicaBound {
  readonly replicas: number;
  readonly cause: string;
}

function outOfBounds({ spec }: Hpa, current: number): ReplicaBound | undefined {
  const { minReplicas = 1, maxReplicas = minReplicas } = spec ?? {};
  if (current > maxReplicas)
    return { replicas: maxReplicas, cause: "Current number of replicas above Spec.MaxReplicas" };
  if (current < minReplicas)
    return { replicas: minReplicas, cause: "Current number of replicas below Spec.MinReplicas" };
  return undefined;
}

const withChange = (history: ScalingHistory, change: number, atMs: number): ScalingHistory =>
  change === 0 ? history : { ...history, changes: [...history.changes, { atMs, replicas: change }] };

/** Reacts to new, changed and removed autoscalers, but not to changes of their status. */
const watchHpas: Watch = (registry, add) =>
  registry.subscribe<string>(RESOURCE, ({ type, object, previous }) => {
    if (type !== "MODIFIED" || !jsonEqual(object.spec, previous?.spec)) add(keyOf(object));
  });
