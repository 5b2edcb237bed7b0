/** The Node objects. Each is registered once and kept alive by a Lease. */

import { createHash } from "node:crypto";
import { availableParallelism, cpus, hostname, machine, release, totalmem } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { packageVersion } from "@coracle/base/cli";
import type { Node, NodeCondition } from "kubernetes-types/core/v1.js";
import { ignoreAlreadyExists } from "../machinery/errors.ts";
import { microTimestamp, timestamp } from "../machinery/time.ts";
import type { Stored } from "../machinery/types.ts";
import { tryReadFile } from "./host-files.ts";
import type { KubeletOptions, KubeletTiming } from "./options.ts";

/** Requests are sized for production, and reserve nothing here. They should not keep pods off a small machine. */
const MIN_CPUS = 8;

/** The cores that a node offers. `cpus()` is empty without /proc. */
export const cpuCount = (): number => Math.max(MIN_CPUS, cpus().length || availableParallelism());

export interface RegisteredNodes {
  /** Stops renewing the node's Lease. */
  stopHeartbeat(name: string): void;
  /** Registers the node again and renews its Lease at once. */
  resumeHeartbeat(name: string): Promise<void>;
  stop(): void;
}

const LEASE_NAMESPACE = "kube-node-lease";
const LEASE_SECONDS = 40;
const PODS_PER_NODE = "110";

type NodeOptions = Pick<KubeletOptions, "registry" | "plan" | "clock" | "nodes" | "recordEvent">;

/** Creates or updates all Nodes, and renews their Leases until stopped. */
export async function startNodes(options: NodeOptions, timing: KubeletTiming): Promise<RegisteredNodes> {
  const { clock, nodes } = options;
  let cancel: (() => void) | undefined;
  let isStopped = false;
  const stoppedNodes = new Set<string>();
  const registerNode = (name: string) => register(options, name, options.plan.node(nodes.indexOf(name)));
  await Promise.all(nodes.map(registerNode));
  const renew = async (): Promise<void> => {
    const responsive = nodes.filter((name) => !stoppedNodes.has(name));
    await Promise.all(responsive.map((name) => renewLease(options, name).catch(() => undefined)));
    if (!isStopped) cancel = clock.after(timing.nodeLeaseMs, renew);
  };
  await renew();
  const unsubscribe = options.registry.subscribe("nodes", ({ type, object }) => {
    if (type !== "DELETED" && nodes.includes(object.metadata.name))
      void syncExtendedResources(options.registry, object);
  });
  return {
    stopHeartbeat: (name) => void stoppedNodes.add(name),
    async resumeHeartbeat(name) {
      stoppedNodes.delete(name);
      await registerNode(name);
      await renewLease(options, name);
    },
    stop() {
      isStopped = true;
      unsubscribe();
      cancel?.();
    },
  };
}

const isExtended = ([name]: readonly [string, unknown]): boolean =>
  name.includes("/") && !name.includes("kubernetes.io/");

/** Pods can use the extended resources that somebody adds to a node's capacity. */
async function syncExtendedResources(
  registry: NodeOptions["registry"],
  { status, metadata }: Stored<Node>,
): Promise<void> {
  const extended = (amounts: object = {}) => Object.fromEntries(Object.entries(amounts).filter(isExtended));
  if (isDeepStrictEqual(extended(status?.allocatable), extended(status?.capacity))) return;
  // The node may have changed since, so only its present state counts.
  const updateAllocatable = ({ status: present }: Node): void => {
    const others = Object.entries(present?.allocatable ?? {}).filter((each) => !isExtended(each));
    Object.assign(present ?? {}, { allocatable: { ...Object.fromEntries(others), ...extended(present?.capacity) } });
  };
  await registry
    .modify("nodes", "", metadata.name, updateAllocatable, { fieldManager: "kubelet", subresource: "status" })
    .catch(() => undefined);
}

async function register({ registry, clock, recordEvent }: NodeOptions, name: string, address: string): Promise<void> {
  // Kubernetes' controllers and kubelet set these.
  const annotations = {
    "node.alpha.kubernetes.io/ttl": "0",
    "volumes.kubernetes.io/controller-managed-attach-detach": "true",
  };
  const labels = {
    "beta.kubernetes.io/arch": architecture(),
    "beta.kubernetes.io/os": "linux",
    "kubernetes.io/arch": architecture(),
    "kubernetes.io/hostname": name,
    "kubernetes.io/os": "linux",
  };
  await registry
    .create(
      "nodes",
      { apiVersion: "v1", kind: "Node", metadata: { name, labels, annotations }, spec: {} },
      { fieldManager: "kubelet" },
    )
    .catch(ignoreAlreadyExists);
  const setLabelsAndStatus = (draft: Node): void => {
    draft.metadata = { ...draft.metadata, labels: { ...labels, ...draft.metadata?.labels } };
    Object.assign(draft, {
      status: { ...draft.status, ...nodeStatus(name, address, draft.status?.conditions ?? [], clock.now()) },
    });
  };
  const node = await registry.modify("nodes", "", name, setLabelsAndStatus, {
    fieldManager: "kubelet",
    subresource: "status",
  });
  const uid = node?.metadata.uid ?? "";
  await createCsiNode(registry, name, uid);
  recordStartEvents(recordEvent, name);
}

/** Records the events of a starting kubelet. As in Kubernetes, events about a node use its name as the uid. */
function recordStartEvents(recordEvent: NodeOptions["recordEvent"], name: string): void {
  const nodeReference = { kind: "Node", name, uid: name };
  recordEvent(nodeReference, "Normal", "Starting", "Starting kubelet.", "kubelet");
  // All conditions but the last, Ready, whose event follows.
  for (const [, , reason] of conditionRows.slice(0, -1)) {
    const condition = reason.replace("Kubelet", "Node");
    recordEvent(nodeReference, "Normal", condition, `Node ${name} status is now: ${condition}`, "kubelet");
  }
  recordEvent(nodeReference, "Normal", "NodeReady", `Node ${name} status is now: NodeReady`, "kubelet");
}

/** Kubelets report the storage drivers of their node. Here there are none. */
async function createCsiNode(registry: NodeOptions["registry"], name: string, uid: string): Promise<void> {
  const ownerReferences = [{ apiVersion: "v1", kind: "Node", name, uid }];
  await registry
    .create("csinodes.storage.k8s.io", { metadata: { name, ownerReferences }, spec: { drivers: [] } })
    .catch(ignoreAlreadyExists);
}

const architecture = (): string => ({ x86_64: "amd64", aarch64: "arm64" })[machine()] ?? machine();

function nodeStatus(name: string, address: string, before: readonly NodeCondition[], now: number) {
  const capacity = {
    cpu: String(cpuCount()),
    memory: `${Math.floor(totalmem() / 1024)}Ki`,
    pods: PODS_PER_NODE,
    "ephemeral-storage": "100Gi",
  };
  return {
    addresses: [
      { type: "InternalIP", address },
      { type: "Hostname", address: name },
    ],
    capacity,
    allocatable: capacity,
    conditions: conditionRows.map((row) => conditionOf(row, before, now)),
    daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
    nodeInfo: {
      architecture: architecture(),
      bootID: hostFile("/proc/sys/kernel/random/boot_id"),
      containerRuntimeVersion: `coracle://${packageVersion("../../package.json", import.meta.url)}`,
      kernelVersion: release(),
      kubeProxyVersion: "",
      kubeletVersion: "v1.36.0",
      machineID: hostFile("/etc/machine-id") || hostname(),
      operatingSystem: "linux",
      osImage: "Coracle (processes of this machine)",
      systemUUID: uuidOf(name),
    },
  };
}

/** The trimmed content of a host file. Empty if it does not exist, as on macOS. */
const hostFile = (path: string): string => tryReadFile(path)?.trim() ?? "";

/** Derived from the machine's identity and the node's name, since one machine can run several nodes. */
function uuidOf(node: string): string {
  const identity = hostFile("/etc/machine-id") || hostname();
  const hex = createHash("sha256").update(`${identity}/${node}`).digest("hex");
  return [hex.slice(0, 8), hex.slice(8, 12), `8${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20, 32)].join(
    "-",
  );
}

const conditionRows = [
  ["MemoryPressure", "False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"],
  ["DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"],
  ["PIDPressure", "False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"],
  ["Ready", "True", "KubeletReady", "kubelet is posting ready status"],
] as const;

function conditionOf(
  [type, status, reason, message]: (typeof conditionRows)[number],
  before: readonly NodeCondition[],
  now: number,
): NodeCondition {
  const previous = before.find((each) => each.type === type && each.status === status);
  const lastTransitionTime = previous?.lastTransitionTime ?? timestamp(now);
  return { type, status, lastHeartbeatTime: timestamp(now), lastTransitionTime, reason, message };
}

async function renewLease({ registry, clock }: NodeOptions, name: string): Promise<void> {
  const renewTime = microTimestamp(clock.now());
  const spec = { holderIdentity: name, leaseDurationSeconds: LEASE_SECONDS, renewTime };
  const renewed = await registry.modify("leases.coordination.k8s.io", LEASE_NAMESPACE, name, (draft) => {
    draft.spec = { ...draft.spec, ...spec };
  });
  if (renewed !== undefined) return;
  const uid = registry.get("nodes", "", name)?.metadata.uid ?? "";
  const ownerReferences = [{ apiVersion: "v1", kind: "Node", name, uid }];
  const metadata = { name, namespace: LEASE_NAMESPACE, ownerReferences };
  await registry
    .create("leases.coordination.k8s.io", { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec })
    .catch(ignoreAlreadyExists);
}
