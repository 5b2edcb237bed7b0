/** `metrics.k8s.io/v1beta1`: resource usage measured by the kubelet, for `kubectl top` and autoscaling. */
import type { Node, Pod } from "kubernetes-types/core/v1.js";
import type { ContainerUsage } from "../../controllers/metrics-source.ts";
import { StatusError } from "../../machinery/errors.ts";
import { notFound } from "../../machinery/resources/errors.ts";
import { timestamp } from "../../machinery/time.ts";
import type { ApiObject, Stored } from "../../machinery/types.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import type { VirtualResource } from "../handler.ts";
import { listOptions } from "../http/options.ts";
import { sendJson } from "../http/respond.ts";

const GROUP = "metrics.k8s.io";
const VERSION = "v1beta1";
const API_VERSION = `${GROUP}/${VERSION}`;
const WINDOW = "15s";

const commonFields = {
  group: GROUP,
  version: VERSION,
  singular: "",
  shortNames: [],
  categories: [],
  verbs: ["get", "list"],
  subresources: [],
};

export const metricsResources: readonly VirtualResource[] = [
  { ...commonFields, kind: "NodeMetrics", plural: "nodes", namespaced: false, serve: serveNodes },
  { ...commonFields, kind: "PodMetrics", plural: "pods", namespaced: true, serve: servePods },
];

async function servePods(context: ApiContext, { info, response }: ApiCall): Promise<void> {
  if (info.name === "") {
    const items = await Promise.all(selectObjects<Pod>(context, info).map((pod) => podMetrics(context, pod)));
    return sendList(context, response, "PodMetricsList", items);
  }
  const pod = context.registry.get("pods", info.namespace, info.name);
  const metrics = pod && (await podMetrics(context, pod));
  if (pod === undefined) throw notFound({ group: "", plural: "pods" }, info.name);
  if (metrics === undefined) throw metricsNotFound("podmetrics", `${info.namespace}/${info.name}`);
  sendJson(response, 200, metrics);
}

/** The pods or nodes whose metrics are listed. */
const selectObjects = <T extends Pod | Node>(
  { registry }: ApiContext,
  { query, namespace, resource: plural }: ApiCall["info"],
): readonly Stored<T>[] => {
  const resource = registry.find("", "v1", plural);
  if (resource === undefined) return [];
  const { labelSelector, fieldSelector } = listOptions(query, namespace);
  const options = {
    ...(namespace && { namespace }),
    ...(labelSelector && { labelSelector }),
    ...(fieldSelector && { fieldSelector }),
  };
  return registry.page(resource, options).items as readonly Stored<T>[];
};

async function podMetrics({ kubelet, clock }: ApiContext, pod: Stored<Pod>) {
  const { name, namespace = "", labels } = pod.metadata;
  const usage = await kubelet.usage({ namespace, name });
  if (usage === undefined) return undefined;
  const containers = usage.map((container) => ({ name: container.name, usage: quantities(container) }));
  return {
    kind: "PodMetrics",
    apiVersion: API_VERSION,
    metadata: metadata(clock.now(), name, namespace, labels),
    ...sampleTime(clock.now()),
    containers,
  };
}

async function serveNodes(context: ApiContext, { info, response }: ApiCall): Promise<void> {
  const names =
    info.name === "" ? selectObjects<Node>(context, info).map(({ metadata: { name } }) => name) : [info.name];
  if (info.name !== "" && context.registry.get("nodes", "", info.name) === undefined)
    throw notFound({ group: "", plural: "nodes" }, info.name);
  const items = await Promise.all(names.map((name) => nodeMetrics(context, name)));
  if (info.name !== "") return sendJson(response, 200, items[0]);
  sendList(context, response, "NodeMetricsList", items);
}

async function nodeMetrics({ registry, kubelet, clock }: ApiContext, node: string) {
  const pods = registry.list("pods").filter(({ spec }) => spec?.nodeName === node);
  const usages = await Promise.all(
    pods.map(({ metadata: { name, namespace = "" } }) => kubelet.usage({ namespace, name })),
  );
  const total = { cpuNanoCores: 0, memoryBytes: 0 };
  for (const container of usages.flatMap((usage) => usage ?? [])) {
    total.cpuNanoCores += container.cpuNanoCores;
    total.memoryBytes += container.memoryBytes;
  }
  const labels = registry.get("nodes", "", node)?.metadata.labels;
  return {
    kind: "NodeMetrics",
    apiVersion: API_VERSION,
    metadata: metadata(clock.now(), node, undefined, labels),
    ...sampleTime(clock.now()),
    usage: quantities(total),
  };
}

function sendList(
  { registry }: ApiContext,
  response: ApiCall["response"],
  kind: string,
  items: readonly (ApiObject | undefined)[],
): void {
  const present = items.filter((item) => item !== undefined);
  sendJson(response, 200, {
    kind,
    apiVersion: API_VERSION,
    metadata: { resourceVersion: registry.resourceVersion },
    items: present,
  });
}

const quantities = ({ cpuNanoCores, memoryBytes }: Omit<ContainerUsage, "name">) => ({
  cpu: `${Math.round(cpuNanoCores)}n`,
  memory: `${Math.round(memoryBytes / 1024)}Ki`,
});

const sampleTime = (now: number) => ({ timestamp: timestamp(now), window: WINDOW });

const metadata = (now: number, name: string, namespace?: string, labels?: Record<string, string>) => ({
  name,
  ...(namespace && { namespace }),
  ...(labels && { labels }),
  creationTimestamp: timestamp(now),
});

const metricsNotFound = (kind: string, name: string) =>
  new StatusError("NotFound", `${kind}.${GROUP} "${name}" not found`, { name, group: GROUP, kind });
