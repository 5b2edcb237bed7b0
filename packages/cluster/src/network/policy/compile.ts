/**
 * Compiles NetworkPolicy objects into rules that pods can enforce
 * (https://kubernetes.io/docs/concepts/services-networking/network-policies/). Pure. Each policy is compiled once, not
 * once for each selected pod. So the work grows with policies x pods, not with the number of pairs of pods.
 */
import type { Namespace, Pod } from "kubernetes-types/core/v1.js";
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from "kubernetes-types/networking/v1.js";
import { FAULT_API_VERSION, RESET_ANNOTATION } from "../../machinery/fault-spec/api.ts";
import { type Labels, matchesSelector, selectorOf } from "../../machinery/selectors.ts";
import {
  type Direction,
  type FaultPolicy,
  matchesPeer,
  type PodPolicy,
  type PolicyRule,
  type PolicyTable,
  type PortRange,
} from "./decide.ts";

/** The parts of a pod that matter for policies. */
export interface PolicyPod {
  readonly namespace: string;
  readonly address: string;
  readonly labels: Labels;
  readonly ports: readonly NamedPort[];
}

interface NamedPort {
  readonly name?: string;
  readonly containerPort: number;
  readonly protocol?: string;
}

export interface PolicyInputs {
  readonly policies: readonly NetworkPolicy[];
  readonly pods: readonly PolicyPod[];
  readonly namespaces: readonly Namespace[];
}

/**
 * `address` is used if the pod's status does not contain it yet. Undefined for pods without an address, and for pods
 * that have ended, since another pod may have their address now.
 */
export function policyPod({ metadata, spec, status }: Pod, address = status?.podIP): PolicyPod | undefined {
  if (!address || status?.phase === "Succeeded" || status?.phase === "Failed") return undefined;
  const ports = (spec?.containers ?? []).flatMap((container) => container.ports ?? []);
  return { namespace: metadata?.namespace ?? "", address, labels: metadata?.labels ?? {}, ports };
}

type MutablePodPolicy = { -readonly [D in Direction]?: number[] } & { faults?: FaultPolicy[] };

/** Whether a fault has created the policy, to separate pods. */
const isFault = ({ metadata }: NetworkPolicy): boolean =>
  metadata?.ownerReferences?.some(({ kind, apiVersion }) => kind === "Fault" && apiVersion === FAULT_API_VERSION) ??
  false;

export function compilePolicies({ policies, pods, namespaces }: PolicyInputs): Pick<PolicyTable, "rules" | "pods"> {
  const rules: PolicyRule[] = [];
  const policiesByAddress: Record<string, MutablePodPolicy> = {};
  const scope = { pods, labels: new Map(namespaces.map(({ metadata }) => [metadata?.name, metadata?.labels ?? {}])) };
  for (const policy of policies)
    for (const direction of directionsOf(policy)) {
      const selected = selectedPods(policy, pods);
      const resets = policy.metadata?.annotations?.[RESET_ANNOTATION] === "true" && ({ resets: true } as const);
      const indexByRule = new Map<PolicyRule, number>();
      // Adds a rule to the table only once, however many pods share it. Pods refer to rules by index.
      const indexOf = (rule: PolicyRule): number => {
        const index = indexByRule.get(rule) ?? rules.push(rule) - 1;
        indexByRule.set(rule, index);
        return index;
      };
      const rulesFor = direction === "ingress" ? ingressRules(policy, scope) : egressRules(policy, scope);
      for (const pod of selected) {
        policiesByAddress[pod.address] ??= {};
        const podPolicy = policiesByAddress[pod.address] as MutablePodPolicy;
        const podRuleIndexes = rulesFor(pod).map(indexOf);
        if (isFault(policy))
          podPolicy.faults = [...(podPolicy.faults ?? []), { [direction]: podRuleIndexes, ...resets }];
        else podPolicy[direction] = [...(podPolicy[direction] ?? []), ...podRuleIndexes];
      }
    }
  return { rules, pods: policiesByAddress satisfies Record<string, PodPolicy> };
}

/** If there are no policyTypes, the policy applies to ingress, and also to egress if it has egress rules. */
function directionsOf({ spec }: NetworkPolicy): Direction[] {
  const types = spec?.policyTypes ?? (spec?.egress?.length ? ["Ingress", "Egress"] : ["Ingress"]);
  return (["ingress", "egress"] as const).filter((direction) => types.some((type) => type.toLowerCase() === direction));
}

function selectedPods({ metadata, spec }: NetworkPolicy, pods: readonly PolicyPod[]): PolicyPod[] {
  const selector = selectorOf(spec?.podSelector ?? {});
  return pods.filter(({ namespace, labels }) => namespace === metadata?.namespace && matchesSelector(selector, labels));
}

interface Scope {
  readonly pods: readonly PolicyPod[];
  /** The labels of each namespace, by its name. */
  readonly labels: ReadonlyMap<string | undefined, Labels>;
}

/**
 * Returns the rules for one selected pod. All pods share the same rule objects, except for rules with named ports,
 * which depend on the pod.
 */
type RulesFor = (pod: PolicyPod) => readonly PolicyRule[];

function ingressRules({ metadata, spec }: NetworkPolicy, scope: Scope): RulesFor {
  const rules = (spec?.ingress ?? []).map(({ from, ports }): RulesFor => {
    const peers = ruleForPeers(from, metadata?.namespace ?? "", scope);
    if (!ports?.length) return () => [peers];
    if (ports.some(isNamed)) return (pod) => [{ ...peers, ports: ports.flatMap((port) => rangesOf(port, pod.ports)) }];
    const rule = { ...peers, ports: ports.flatMap((port) => rangesOf(port, [])) };
    return () => [rule];
  });
  return (pod) => rules.flatMap((rule) => rule(pod));
}

function egressRules({ metadata, spec }: NetworkPolicy, scope: Scope): RulesFor {
  const rules = (spec?.egress ?? []).flatMap(({ to, ports }): PolicyRule[] => {
    const peers = ruleForPeers(to, metadata?.namespace ?? "", scope);
    if (!ports?.length) return [peers];
    const numbered = ports.filter((port) => !isNamed(port)).flatMap((port) => rangesOf(port, []));
    return [
      ...(numbered.length > 0 ? [{ ...peers, ports: numbered }] : []),
      ...namedPortRules(peers, ports.filter(isNamed), scope.pods),
    ];
  });
  return () => rules;
}

/** The number of a named port can differ for each destination pod. */
const namedPortRules = (
  peers: PolicyRule,
  named: readonly NetworkPolicyPort[],
  pods: readonly PolicyPod[],
): PolicyRule[] =>
  (named.length === 0 ? [] : pods)
    .filter(({ address }) => matchesPeer(peers, address))
    .map(({ address, ports }) => ({ addresses: [address], ports: named.flatMap((port) => rangesOf(port, ports)) }))
    .filter(({ ports }) => ports.length > 0);

const isNamed = ({ port }: NetworkPolicyPort): boolean => typeof port === "string";

function rangesOf({ port, endPort, protocol = "TCP" }: NetworkPolicyPort, named: readonly NamedPort[]): PortRange[] {
  if (port === undefined) return [{ protocol, from: 0, to: 65_535 }];
  if (typeof port === "number") return [{ protocol, from: port, to: endPort ?? port }];
  return named
    .filter(({ name, protocol: own = "TCP" }) => name === port && own === protocol)
    .map(({ containerPort }) => ({ protocol, from: containerPort, to: containerPort }));
}

/** An absent or empty list of peers allows everybody. */
function ruleForPeers(
  peers: readonly NetworkPolicyPeer[] | undefined,
  namespace: string,
  { pods, labels }: Scope,
): PolicyRule {
  if (!peers?.length) return {};
  const blocks = peers.flatMap(({ ipBlock }) =>
    ipBlock ? [{ cidr: ipBlock.cidr, except: ipBlock.except ?? [] }] : [],
  );
  const podFilters = peers.filter(({ ipBlock }) => !ipBlock).map((peer) => podFilterOfPeer(peer, namespace, labels));
  const addresses = pods.filter((pod) => podFilters.some((matches) => matches(pod))).map(({ address }) => address);
  return { addresses, blocks };
}

/** Without a namespaceSelector, a podSelector only applies to the policy's own namespace. */
function podFilterOfPeer(
  { podSelector, namespaceSelector }: NetworkPolicyPeer,
  policyNamespace: string,
  labelsByNamespace: Scope["labels"],
): (pod: PolicyPod) => boolean {
  const podRequirements = selectorOf(podSelector ?? {});
  const namespaceRequirements = namespaceSelector && selectorOf(namespaceSelector);
  return (pod) =>
    (namespaceRequirements
      ? matchesSelector(namespaceRequirements, labelsByNamespace.get(pod.namespace))
      : pod.namespace === policyNamespace) && matchesSelector(podRequirements, pod.labels);
}
