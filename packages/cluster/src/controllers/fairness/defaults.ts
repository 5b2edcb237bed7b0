/**
 * The flow schemas and priority levels that every cluster has
 * (https://kubernetes.io/docs/concepts/cluster-administration/flow-control/#defaults).
 */
import type { ApiObject } from "../../machinery/types.ts";

export const SCHEMAS = "flowschemas.flowcontrol.apiserver.k8s.io";
export const LEVELS = "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io";

const metadata = (name: string) => ({ name, annotations: { "apf.kubernetes.io/autoupdate-spec": "true" } });

const limited = (name: string, shares: number, lendablePercent: number, limitResponse: ApiObject): ApiObject => ({
  metadata: metadata(name),
  spec: { type: "Limited", limited: { nominalConcurrencyShares: shares, lendablePercent, limitResponse } },
});

const queue = (queues: number, handSize: number): ApiObject => ({
  type: "Queue",
  queuing: { queues, handSize, queueLengthLimit: 50 },
});

export const defaultLevels: readonly ApiObject[] = [
  { metadata: metadata("exempt"), spec: { type: "Exempt" } },
  limited("system", 30, 33, queue(64, 6)),
  limited("node-high", 40, 25, queue(64, 6)),
  limited("leader-election", 10, 0, queue(16, 4)),
  limited("workload-high", 40, 50, queue(128, 6)),
  limited("workload-low", 100, 90, queue(128, 6)),
  limited("global-default", 20, 50, queue(128, 6)),
  limited("catch-all", 5, 0, { type: "Reject" }),
];

const group = (name: string): ApiObject => ({ kind: "Group", group: { name } });
const user = (name: string): ApiObject => ({ kind: "User", user: { name } });
const systemAccounts: ApiObject = { kind: "ServiceAccount", serviceAccount: { name: "*", namespace: "kube-system" } };
const everybody = [group("system:unauthenticated"), group("system:authenticated")];

const all = ["*"];
const everything: ApiObject = {
  resourceRules: [{ verbs: all, apiGroups: all, resources: all, clusterScope: true, namespaces: all }],
  nonResourceRules: [{ verbs: all, nonResourceURLs: all }],
};
const leases = (...verbs: string[]): ApiObject => ({
  verbs,
  apiGroups: ["coordination.k8s.io"],
  resources: ["leases"],
  namespaces: all,
});
const nodes: ApiObject = {
  verbs: all,
  apiGroups: [""],
  resources: ["nodes", "nodes/status"],
  clusterScope: true,
  namespaces: all,
};
const healthChecks: ApiObject = { verbs: ["get"], nonResourceURLs: ["/healthz", "/readyz", "/livez"] };

type Row = readonly [
  name: string,
  level: string,
  precedence: number,
  distinguisher: "ByUser" | "ByNamespace" | undefined,
  subjects: readonly ApiObject[],
  rules?: ApiObject,
];

const rows: readonly Row[] = [
  ["exempt", "exempt", 1, undefined, [group("system:masters")]],
  ["probes", "exempt", 2, undefined, everybody, { nonResourceRules: [healthChecks] }],
  [
    "system-leader-election",
    "leader-election",
    100,
    "ByUser",
    [user("system:kube-controller-manager"), user("system:kube-scheduler"), systemAccounts],
    { resourceRules: [leases("get", "create", "update")] },
  ],
  ["system-node-high", "node-high", 400, "ByUser", [group("system:nodes")], { resourceRules: [nodes, leases("*")] }],
  ["system-nodes", "system", 500, "ByUser", [group("system:nodes")]],
  ["kube-controller-manager", "workload-high", 800, "ByNamespace", [user("system:kube-controller-manager")]],
  ["kube-scheduler", "workload-high", 800, "ByNamespace", [user("system:kube-scheduler")]],
  ["kube-system-service-accounts", "workload-high", 900, "ByNamespace", [systemAccounts]],
  ["service-accounts", "workload-low", 9000, "ByUser", [group("system:serviceaccounts")]],
  ["global-default", "global-default", 9900, "ByUser", everybody],
  ["catch-all", "catch-all", 10000, "ByUser", everybody],
];

export const defaultSchemas: readonly ApiObject[] = rows.map(
  ([name, level, matchingPrecedence, distinguisher, subjects, rules = everything]) => ({
    metadata: metadata(name),
    spec: {
      priorityLevelConfiguration: { name: level },
      matchingPrecedence,
      ...(distinguisher && { distinguisherMethod: { type: distinguisher } }),
      rules: [{ subjects, ...rules }],
    },
  }),
);
