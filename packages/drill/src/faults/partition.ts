/**
 * Cuts members off with ordinary NetworkPolicies. Policies can only permit connections, and a pod may do whatever any
 * policy that selects it permits. So the existing policies are changed to leave these pods out, and a new one lists
 * what they may still do.
 *
 * Traffic from the node itself (probes, port-forwards) passes on every cluster. So clients on a forwarded port still
 * reach the isolated leader, which is the harder case. Some network plug-ins don't close connections that are already
 * open. The leader then keeps its followers, and nothing fails over. The drill notices that because writes continue,
 * and says so. A partition that forces no failover gives no such sign, so it is verified with a test connection from
 * another pod.
 */
import { isKubeError, type KubeClient, resource } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { NetworkPolicy, NetworkPolicySpec } from "kubernetes-types/networking/v1.js";
import type { FaultContext } from "../context.ts";
import { DrillError, isDrillError } from "../errors.ts";
import type { UndoStep } from "../undo-step.ts";
import { ifFound } from "../workloads.ts";
import { injectFault, isEmbeddedCluster } from "./fault-objects.ts";
import { findPartitionProbe, type ProbeContext } from "./partition-probe.ts";
import type { Fault, FaultInput } from "./types.ts";

const policies = resource<NetworkPolicy>("networking.k8s.io/v1", "networkpolicies");
const ISOLATION_POLICY_NAME = "coracle-drill-isolation";
/** The StatefulSet controller puts this label on every pod. */
const POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name";
const OTHER_PARTITION = `another drill's partition is in force. If that drill was killed, remove the expression "${POD_NAME_LABEL} NotIn" from the podSelector of each NetworkPolicy, and delete the policy ${ISOLATION_POLICY_NAME}`;

type PolicyContext = Pick<FaultContext, "kube" | "namespace" | "recordUndo">;
type PolicyRules = Omit<NetworkPolicySpec, "podSelector">;

/** Which pods are cut off, and what they may still do. */
interface PartitionPlan {
  readonly summary: string;
  /** Whether the fault lasts until another member leads. Otherwise it lasts for the hold time. */
  readonly endsTerm: boolean;
  readonly pods: (input: FaultInput) => readonly string[];
  readonly allowed: (pods: readonly string[]) => PolicyRules;
}

/** The largest minority that includes the leader: one member of three, two of five. */
function minority({ context, leader }: FaultInput): readonly string[] {
  const others = context.access
    .members()
    .filter(({ name, shard }) => name !== leader.name && shard === leader.shard)
    .map(({ name }) => name);
  return [leader.name, ...others.slice(0, Math.max(0, Math.floor(others.length / 2) - 1))];
}

const selectorOf = (pods: readonly string[]): LabelSelector => ({
  matchExpressions: [{ key: POD_NAME_LABEL, operator: "In", values: [...pods] }],
});

const PARTITIONS = {
  partition: {
    endsTerm: true,
    summary: "the leader cut off from members and API by NetworkPolicy until another leads, then healed",
    pods: ({ leader }) => [leader.name],
    allowed: () => ({ policyTypes: ["Ingress", "Egress"] }),
  },
  minority: {
    endsTerm: true,
    summary: "the leader and others, less than half, cut off together from the rest, until another leads",
    pods: minority,
    allowed: (pods) => onlyEachOtherPolicy(pods),
  },
  // Policies only control who may open a connection. Answers still come back over those that the leader opens, so it
  // may well stay the leader.
  "one-way": {
    endsTerm: false,
    summary: "nobody can connect to the leader, while it connects to the others",
    pods: ({ leader }) => [leader.name],
    allowed: () => ({ policyTypes: ["Ingress"] }),
  },
} satisfies Readonly<Record<string, PartitionPlan>>;

const faultOf = ({ summary, endsTerm, pods, allowed }: PartitionPlan): Fault => ({
  endsTerm,
  minReplicas: endsTerm ? 2 : 1,
  summary,
  async inject(input) {
    const isolatedPods = pods(input);
    // A failover proves that the partition works, and a test connection would add to the measured times.
    const heal = await (endsTerm ? applyIsolation : cutOff)(
      input.context,
      isolatedPods,
      [input.pod],
      allowed(isolatedPods),
    );
    const kind = endsTerm ? { isCut: true as const } : { lasts: true as const };
    return { how: `${isolatedPods.join(", ")} isolated by NetworkPolicy`, heal, ...kind };
  },
});

/**
 * Restricts the named pods to what is `allowed`. Existing policies that select any of `similarPods` are changed to
 * exclude them. Returns the function that undoes this. Rejects with `impossible` if policies can't cut these pods off.
 * With `exec`, it also checks that another pod can no longer connect, unless this is the embedded cluster, which says
 * itself what it enforces.
 */
export async function cutOff(
  context: PolicyContext | ProbeContext,
  names: readonly string[],
  similarPods: readonly Pod[],
  allowed: PolicyRules,
): Promise<() => Promise<void>> {
  const probe =
    "exec" in context && !(await isEmbeddedCluster(context)) ? await findPartitionProbe(context, names) : undefined;
  const heal = await applyIsolation(context, names, similarPods, allowed);
  try {
    await probe?.confirmCut();
  } catch (error) {
    await heal();
    throw error;
  }
  return heal;
}

async function applyIsolation(
  context: PolicyContext,
  names: readonly string[],
  similarPods: readonly Pod[],
  allowed: PolicyRules,
): Promise<() => Promise<void>> {
  const { kube, namespace } = context;
  await checkPolicyCanIsolate(context, names, similarPods);
  const all = (await kube.list(policies, { namespace }).catch(impossibleIfForbidden)).items;
  const affected = all.filter(({ spec }) => similarPods.some((pod) => selects(spec?.podSelector ?? {}, pod)));
  const forget = context.recordUndo?.({ kind: "isolation", namespace, name: ISOLATION_POLICY_NAME, pods: names });
  const changed: NetworkPolicy[] = [];
  const heal = () => restore(context, changed).then(forget);
  let isCreated = false;
  try {
    // Created first and deleted last, so that it exists for as long as any selector is changed.
    await kube.create(policies, isolationOf({ podSelector: selectorOf(names), ...allowed }), { namespace });
    isCreated = true;
    for (const policy of affected) {
      changed.push(policy);
      await setSelector(context, policy, excludingPods(policy.spec?.podSelector ?? {}, names));
    }
  } catch (error) {
    if (isKubeError(error, "already-exists")) {
      forget?.();
      throw new DrillError("impossible", OTHER_PARTITION, { cause: error });
    }
    // A request that was forbidden has changed nothing, and to undo it would be forbidden too.
    const isForbidden = isKubeError(error, "forbidden");
    if (isForbidden) changed.pop();
    if (isCreated || !isForbidden) await heal();
    else forget?.();
    impossibleIfForbidden(error);
  }
  return heal;
}

/** The partitions of drills that are in force, in all namespaces. `undoFault` ends one. */
export async function findPartitions(kube: KubeClient): Promise<Extract<UndoStep, { kind: "isolation" }>[]> {
  const name = ISOLATION_POLICY_NAME;
  const { items } = await kube.list(policies, { namespace: "*", fieldSelector: `metadata.name=${name}` });
  return items.map(({ metadata, spec }) => {
    const pods = spec?.podSelector?.matchExpressions?.[0]?.values ?? [];
    return { kind: "isolation", namespace: metadata?.namespace ?? "", name, pods };
  });
}

function impossibleIfForbidden(error: unknown): never {
  if (!isKubeError(error, "forbidden")) throw error;
  throw new DrillError("impossible", `it needs the right to change NetworkPolicies (${error.message})`, {
    cause: error,
  });
}

/**
 * Throws `impossible` if a policy would not cut these pods off. The embedded cluster accepts policies for any pod, but
 * enforces them only for Node.js programs and pods with a network of their own. It does refuse the fault
 * `network-delay` for the others, so this injects a delay of 1 ms to find out.
 */
async function checkPolicyCanIsolate(context: PolicyContext, pods: readonly string[], similarPods: readonly Pod[]) {
  if (similarPods.some(({ metadata }) => metadata?.labels?.[POD_NAME_LABEL] === undefined))
    throw new DrillError("impossible", "a NetworkPolicy can select a single pod only in a StatefulSet");
  if (!(await isEmbeddedCluster(context))) return;
  const delay = { kind: "network-delay", delayMs: 1, namespace: context.namespace, pods };
  const heal = await injectFault(context, "network", delay, 0).catch((error: unknown) => {
    if (!isDrillError(error, "impossible")) throw error;
    throw new DrillError("impossible", error.message.replace(delay.kind, "a partition"));
  });
  await heal();
}

/** What members that are cut off together may still do: connect to each other, and look up names. */
export const onlyEachOtherPolicy = (names: readonly string[]): PolicyRules => ({
  policyTypes: ["Ingress", "Egress"],
  ingress: [{ from: [{ podSelector: selectorOf(names) }] }],
  egress: [{ to: [{ podSelector: selectorOf(names) }] }, { ports: [{ port: 53, protocol: "UDP" }] }],
});

export const partitionFaults = {
  partition: faultOf(PARTITIONS.partition),
  minority: faultOf(PARTITIONS.minority),
  "one-way": faultOf(PARTITIONS["one-way"]),
};

const isolationOf = (spec: NetworkPolicySpec): NetworkPolicy => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: ISOLATION_POLICY_NAME },
  spec,
});

async function restore(context: PolicyContext, affected: readonly NetworkPolicy[]): Promise<void> {
  for (const policy of affected) await setSelector(context, policy, policy.spec?.podSelector ?? {});
  await context.kube.delete(policies, ISOLATION_POLICY_NAME, { namespace: context.namespace }).catch(ifFound);
}

function setSelector({ kube, namespace }: PolicyContext, policy: NetworkPolicy, selector: LabelSelector) {
  // A merge patch leaves fields alone that it does not name, so null is needed to remove the expressions again.
  const podSelector = { matchExpressions: null, ...selector };
  return kube.patch(policies, policy.metadata?.name ?? "", { spec: { podSelector } }, { namespace });
}

const excludingPods = (selector: LabelSelector, pods: readonly string[]): LabelSelector => ({
  ...selector,
  matchExpressions: [
    ...(selector.matchExpressions ?? []),
    { key: POD_NAME_LABEL, operator: "NotIn", values: [...pods] },
  ],
});

/** Whether a label selector selects a pod, by Kubernetes' rules. */
export function selects({ matchLabels = {}, matchExpressions = [] }: LabelSelector, { metadata }: Pod): boolean {
  const labels = metadata?.labels ?? {};
  const isEqual = Object.entries(matchLabels).every(([key, value]) => labels[key] === value);
  return isEqual && matchExpressions.every((expression) => matches(expression, labels));
}

type Expression = NonNullable<LabelSelector["matchExpressions"]>[number];

function matches({ key, operator, values = [] }: Expression, labels: Readonly<Record<string, string>>): boolean {
  const value = labels[key];
  if (operator === "In") return value !== undefined && values.includes(value);
  if (operator === "NotIn") return value === undefined || !values.includes(value);
  return (operator === "Exists") === (value !== undefined);
}
