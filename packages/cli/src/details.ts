/**
 * Details about each pod in the summary of a system. Either a command in the pod prints them as JSON, or they are among
 * the pod's metrics. Some of them are shown as columns.
 */
import type { KubeClient } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { OfficialConfig } from "./connect.ts";
import { type MetricsRule, metricsOf } from "./metrics.ts";
import { execInPod } from "./pod-streams.ts";

export type DetailsRule = (CommandRule | MetricsRule) & {
  /** Maps the title of each column to a field or metric, in the order of the columns. */
  readonly columns: Readonly<Record<string, string>>;
};

interface CommandRule {
  /**
   * The container in which the command runs; default: the first one. Pods without this container are skipped. If the
   * command fails, there are no details.
   */
  readonly container?: string;
  readonly command: readonly string[];
}

/** How pods are asked. `config` is only called for commands. */
export interface ClusterAccess {
  readonly kube: KubeClient;
  readonly config: () => Promise<OfficialConfig>;
}

export type Details = Readonly<Record<string, unknown>>;

/** The pod does not have to be ready: people want to see details of pods that have problems. */
const isRunning = ({ status }: Pod, container: string): boolean =>
  status?.containerStatuses?.some(({ name, state }) => name === container && state?.running !== undefined) ?? false;

const firstOf = ({ spec }: Pod): string => spec?.containers[0]?.name ?? "";

/** The details by pod name. Pods that don't respond are omitted. */
export async function detailsOf(
  rule: DetailsRule | undefined,
  pods: readonly Pod[],
  { kube, config }: ClusterAccess,
): Promise<ReadonlyMap<string, Details>> {
  if (!rule) return new Map();
  if ("metricsPort" in rule) return metricsOf(rule, Object.values(rule.columns), pods, kube);
  const { command } = rule;
  const asked = pods
    .map((pod) => ({ ...pod, container: rule.container ?? firstOf(pod) }))
    .filter((pod) => isRunning(pod, pod.container));
  const answers = await Promise.all(
    asked
      .map(async ({ metadata: { name = "", namespace = "" } = {}, container }) => {
        const { code, output } = await execInPod(await config(), { namespace, pod: name, container, command });
        return [name, code === 0 ? (JSON.parse(output) as Details) : undefined] as const;
      })
      .map((answer) => answer.catch(() => undefined)),
  );
  return new Map(answers.flatMap((answer) => (answer?.[1] ? [[answer[0], answer[1]] as const] : [])));
}

/** The cells for the details of one pod. */
export const detailCellsOf = (rule: DetailsRule, details: Details | undefined): string[] =>
  Object.values(rule.columns).map((field) => {
    const value = details?.[field];
    return value === undefined ? "" : String(value);
  });
