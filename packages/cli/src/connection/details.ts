/**
 * Details about each pod in the summary of a system. Either a command in the pod prints them as JSON, or they are among
 * the pod's metrics. Some of them are shown as columns.
 */
import { oneLineEach } from "@coracle/base/quote";
import { isKubeError, type KubeClient, mainContainerName, nameOf } from "@coracle/kube";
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
  /**
   * Where the container serves the same over HTTP, by the name of its port. That starts no program, so it is tried
   * first. The command remains for clusters whose API server can't reach the port, or does not let this user.
   */
  readonly httpGet?: { readonly port: string; readonly path: string };
}

const HTTP_TIMEOUT_MS = 2_000;

/** How pods are asked. `config` is only called for commands. */
export interface ClusterAccess {
  readonly kube: KubeClient;
  readonly config: () => Promise<OfficialConfig>;
}

export type Details = Readonly<Record<string, unknown>>;

/** The pod does not have to be ready: people want to see details of pods that have problems. */
const isRunning = ({ status }: Pod, container: string): boolean =>
  status?.containerStatuses?.some(({ name, state }) => name === container && state?.running !== undefined) ?? false;

/** The details by pod name. Pods that don't respond are omitted. */
export async function detailsOf(
  rule: DetailsRule | undefined,
  pods: readonly Pod[],
  access: ClusterAccess,
): Promise<ReadonlyMap<string, Details>> {
  if (!rule) return new Map();
  if ("metricsPort" in rule) return metricsOf(rule, Object.values(rule.columns), pods, access.kube);
  const answers = await Promise.all(
    pods.map(async (pod) => [nameOf(pod), await fetchDetails(rule, pod, access).catch(() => undefined)] as const),
  );
  return new Map(answers.flatMap(([name, details]) => (details ? [[name, oneLineEach(details)] as const] : [])));
}

async function fetchDetails(
  rule: CommandRule,
  pod: Pod,
  { kube, config }: ClusterAccess,
): Promise<Details | undefined> {
  const { container = mainContainerName(pod), command, httpGet } = rule;
  if (!isRunning(pod, container)) return undefined;
  const { name = "", namespace = "" } = pod.metadata ?? {};
  const ports = pod.spec?.containers.find((each) => each.name === container)?.ports;
  const port = httpGet && ports?.find((each) => each.name === httpGet.port)?.containerPort;
  if (httpGet && port) {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}:${port}/proxy${httpGet.path}`;
    try {
      const answer = await kube.raw({ method: "GET", path, timeoutMs: HTTP_TIMEOUT_MS });
      if (typeof answer === "object") return answer as Details;
    } catch (error) {
      if (isKubeError(error) && error.status === 404) return undefined;
    }
  }
  const { code, output } = await execInPod(await config(), { namespace, pod: name, container, command });
  return code === 0 ? (JSON.parse(output) as Details) : undefined;
}

/** The cells for the details of one pod. */
export const detailCellsOf = (rule: DetailsRule, details: Details | undefined): string[] =>
  Object.values(rule.columns).map((field) => {
    const value = details?.[field];
    return value === undefined ? "" : String(value);
  });
