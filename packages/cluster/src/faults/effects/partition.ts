/**
 * A partition is a NetworkPolicy. NetworkPolicies can only allow connections. So to separate pods from certain others,
 * the policy allows all addresses except those. In Kubernetes, another policy could allow them again; here it can't, if
 * a Fault owns the policy (network/policy/decide.ts).
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { NetworkPolicy, NetworkPolicyPeer } from "kubernetes-types/networking/v1.js";
import { FAULT_API_VERSION, RESET_ANNOTATION } from "../../machinery/fault-spec/api.ts";
import { parseSelector } from "../../machinery/selectors.ts";
import type { Registry, Stored } from "../../machinery/types.ts";
import { FaultError } from "../errors.ts";
import { namespaceOf, type PodTarget, podFilter, podsOf, qualifiedNameOf, targetsPods } from "../targets.ts";
import type { ActiveFault, FaultEnvironment, FaultRef } from "../types.ts";

export interface PartitionTarget extends PodTarget {
  readonly direction?: "both" | "in" | "out" | undefined;
  readonly from?: readonly string[] | undefined;
  readonly fromSelector?: string | undefined;
  readonly keepApi?: boolean | undefined;
  readonly reset?: boolean | undefined;
}

const POLICIES = "networkpolicies.networking.k8s.io";
const NAME_LABEL = "statefulset.kubernetes.io/pod-name";

/** Rejects with FaultError if there are no such pods. */
export async function partition(
  target: PartitionTarget,
  environment: FaultEnvironment,
  fault: FaultRef,
): Promise<ActiveFault> {
  const { registry } = environment;
  const pods = podsOf(registry, target);
  if (pods.length === 0) throw new FaultError("no-target", "There are no such pods. See: kubectl get pods -A");
  const selection = await podSelector(target, pods, registry, fault);
  // The pods to cut the target off from. If none are named, it is cut off from everything.
  const others: PodTarget = { namespace: target.namespace, pods: target.from, selector: target.fromSelector };
  const name = `fault-${fault.name}`;
  const write = () =>
    writePolicy(registry, policyOf(name, target, selection.selector, allowedPeers(others, target, environment), fault));
  await write().catch(async (error: unknown) => {
    await selection.removeLabels();
    throw error;
  });
  const unfollow = followAddresses(registry, others, write);
  return {
    affected: pods.map(qualifiedNameOf),
    async undo() {
      unfollow();
      await registry.delete(POLICIES, namespaceOf(target), name).catch(() => undefined);
      await selection.removeLabels();
    },
  };
}

interface PodSelection {
  readonly selector: LabelSelector;
  removeLabels(): Promise<void>;
}

/**
 * A selector for the pods, since NetworkPolicies select by labels. If no label distinguishes the pods from others, they
 * get one until the fault ends.
 */
async function podSelector(
  { selector }: PartitionTarget,
  pods: readonly Stored<Pod>[],
  registry: Registry,
  { name }: FaultRef,
): Promise<PodSelection> {
  const removeLabels = async () => {};
  if (selector !== undefined) {
    const matchExpressions = parseSelector(selector).map((each) => ({ ...each, values: [...each.values] }));
    return { selector: { matchExpressions }, removeLabels };
  }
  const names = pods.map(({ metadata }) => metadata.labels?.[NAME_LABEL]);
  if (names.every((each) => each !== undefined))
    return { selector: { matchExpressions: [{ key: NAME_LABEL, operator: "In", values: names }] }, removeLabels };
  const label = `partition.faults.coracle.dev/${name}`;
  await Promise.all(pods.map((pod) => setLabel(registry, pod, label, "true")));
  return {
    selector: { matchLabels: { [label]: "true" } },
    removeLabels: async () => void (await Promise.all(pods.map((pod) => setLabel(registry, pod, label, undefined)))),
  };
}

async function setLabel(registry: Registry, pod: Stored<Pod>, label: string, value: string | undefined): Promise<void> {
  await registry.modify("pods", pod.metadata.namespace ?? "", pod.metadata.name, (draft) => {
    const { [label]: _, ...labels } = draft.metadata?.labels ?? {};
    draft.metadata = { ...draft.metadata, labels: value === undefined ? labels : { ...labels, [label]: value } };
  });
}

const EVERYTHING = "0.0.0.0/0";

/** The peers with which the pods can still communicate. */
function allowedPeers(
  others: PodTarget,
  { keepApi }: PartitionTarget,
  { registry, plan }: FaultEnvironment,
): NetworkPolicyPeer[] {
  if (targetsPods(others)) {
    const except = podsOf(registry, others).flatMap(({ status }) => (status?.podIP ? [`${status.podIP}/32`] : []));
    return [{ ipBlock: { cidr: EVERYTHING, except } }];
  }
  return keepApi ? [plan.apiServer, plan.dns].map((address) => ({ ipBlock: { cidr: `${address}/32` } })) : [];
}

function policyOf(
  name: string,
  { namespace, direction = "both", reset }: PartitionTarget,
  podSelector: LabelSelector,
  peers: NetworkPolicyPeer[],
  fault: FaultRef,
): NetworkPolicy {
  const isIn = direction !== "out";
  const isOut = direction !== "in";
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: {
      name,
      namespace: namespaceOf({ namespace }),
      ...(reset && { annotations: { [RESET_ANNOTATION]: "true" } }),
      ownerReferences: [{ apiVersion: FAULT_API_VERSION, kind: "Fault", name: fault.name, uid: fault.uid }],
    },
    spec: {
      podSelector,
      policyTypes: [...(isIn ? ["Ingress"] : []), ...(isOut ? ["Egress"] : [])],
      ...(isIn && { ingress: peers.length > 0 ? [{ from: peers }] : [] }),
      ...(isOut && { egress: peers.length > 0 ? [{ to: peers }] : [] }),
    },
  };
}

async function writePolicy(registry: Registry, policy: NetworkPolicy): Promise<void> {
  const { name = "", namespace = "" } = policy.metadata ?? {};
  const spec = policy.spec as NonNullable<NetworkPolicy["spec"]>;
  if (registry.get(POLICIES, namespace, name) === undefined) await registry.create(POLICIES, policy);
  else await registry.modify(POLICIES, namespace, name, (draft) => void Object.assign(draft, { spec }));
}

/** Updates the policy when the excluded pods get new addresses, for example after a restart. */
function followAddresses(registry: Registry, others: PodTarget, write: () => Promise<void>): () => void {
  if (!targetsPods(others)) return () => {};
  const isOther = podFilter(others);
  return registry.subscribe("pods", ({ object, previous }) => {
    // This can only fail while the policy is being removed, and then no update is needed.
    if (isOther(object) && object.status?.podIP !== previous?.status?.podIP) void write().catch(() => undefined);
  });
}
