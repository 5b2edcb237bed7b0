/** `coracle node`: stops, starts and lists the nodes of the embedded cluster. */

import { nodeFaultName } from "@coracle/cluster/faults";
import { type KubeClient, nameOf, resources } from "@coracle/kube";
import type { Node, Pod } from "kubernetes-types/core/v1.js";
import { connectEmbedded } from "../connection/connect.ts";
import { CliError } from "../errors.ts";
import { faults, inject, removeFault } from "../faults/faults.ts";
import { nodes, trueCondition } from "../objects/objects.ts";
import { table } from "../terminal/format-table.ts";
import type { CommandContext } from "./types.ts";

export async function stop({ home, output, options }: CommandContext, [node = ""]: readonly string[]): Promise<void> {
  using kube = await connectEmbedded(home);
  const outOfService = options.outOfService === true;
  if (await isStopped(kube, node)) throw new CliError(`${node} is stopped already. See: coracle node list`);
  await inject(kube, nodeFaultName(node), { kind: "node-stop", node, outOfService });
  output.result({ stopped: node, outOfService }, () => stoppedText(node, outOfService));
}

const stoppedText = (node: string, outOfService: boolean): string =>
  [
    `${node} is gone: its pods' processes are dead and it is silent.`,
    outOfService
      ? "As soon as it is NotReady its pods move, those of StatefulSets included."
      : "It will become NotReady, and later its pods are evicted; pods of StatefulSets wait for it.",
    `Bring it back: coracle node start ${node}`,
  ].join("\n");

export async function start({ home, output }: CommandContext, [node = ""]: readonly string[]): Promise<void> {
  using kube = await connectEmbedded(home);
  const wasStopped = await removeFault(kube, nodeFaultName(node));
  if (!wasStopped) throw new CliError(`${node} is not stopped. See: coracle node list`);
  output.result({ started: node }, () => `${node} is back; its pods start again.`);
}

const isStopped = async (kube: KubeClient, node: string): Promise<boolean> =>
  (await kube.list(faults)).items.some(({ metadata }) => metadata?.name === nodeFaultName(node));

export async function list({ home, output }: CommandContext): Promise<void> {
  using kube = await connectEmbedded(home);
  const reports = await nodeReports(kube);
  output.result(reports, () => listText(reports));
}

interface NodeReport {
  readonly name: string;
  /** Whether the node was stopped with `node stop`. */
  readonly isStopped: boolean;
  readonly isReady: boolean;
  readonly isSchedulable: boolean;
  readonly pods: number;
}

async function nodeReports(kube: KubeClient): Promise<NodeReport[]> {
  const [nodeList, pods, activeFaults] = await Promise.all([
    kube.list(nodes),
    kube.list(resources.pods, { namespace: "*" }),
    kube.list(faults),
  ]);
  const stopped = new Set(activeFaults.items.map(({ metadata }) => metadata?.name));
  return nodeList.items.map((node) => reportOf(node, stopped.has(nodeFaultName(nameOf(node))), pods.items));
}

function reportOf(node: Node, isNodeStopped: boolean, pods: readonly Pod[]): NodeReport {
  const name = nameOf(node);
  return {
    name,
    isStopped: isNodeStopped,
    isReady: trueCondition(node, "Ready") !== undefined,
    isSchedulable: node.spec?.unschedulable !== true,
    pods: pods.filter((pod) => pod.spec?.nodeName === name).length,
  };
}

const listText = (reports: readonly NodeReport[]): string =>
  table([
    ["NAME", "STATE", "STATUS", "PODS"],
    ...reports.map(({ name, isStopped: isNodeStopped, isReady, isSchedulable, pods }) => [
      name,
      isNodeStopped ? "stopped" : "running",
      `${isReady ? "Ready" : "NotReady"}${isSchedulable ? "" : ",SchedulingDisabled"}`,
      String(pods),
    ]),
  ]);
