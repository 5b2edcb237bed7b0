/**
 * The default roles and bindings of Kubernetes
 * (https://kubernetes.io/docs/reference/access-authn-authz/rbac/#default-roles-and-role-bindings), except those whose
 * subjects do not exist here.
 */
import type { ClusterRole, ClusterRoleBinding, PolicyRule, RoleRef, Subject } from "kubernetes-types/rbac/v1.js";
import { componentRoles } from "./component-roles.ts";
import { ALL_VERBS, clusterRole, events, metadata, READ, rule, urls, WRITE } from "./role-rules.ts";

const RBAC_GROUP = "rbac.authorization.k8s.io";

const APPS =
  "controllerrevisions daemonsets daemonsets/status deployments deployments/scale deployments/status replicasets replicasets/scale replicasets/status statefulsets statefulsets/scale statefulsets/status";
const APPS_WRITTEN =
  "daemonsets deployments deployments/rollback deployments/scale replicasets replicasets/scale statefulsets statefulsets/scale";
const NETWORKING = "ingresses ingresses/status networkpolicies";
/** This group is no longer served, but Kubernetes still grants it. */
const EXTENSIONS =
  "daemonsets daemonsets/status deployments deployments/scale deployments/status ingresses ingresses/status networkpolicies replicasets replicasets/scale replicasets/status replicationcontrollers/scale";
const EXTENSIONS_WRITTEN =
  "daemonsets deployments deployments/rollback deployments/scale ingresses networkpolicies replicasets replicasets/scale replicationcontrollers/scale";

const viewRules: PolicyRule[] = [
  rule(
    READ,
    "core",
    "configmaps endpoints persistentvolumeclaims persistentvolumeclaims/status pods replicationcontrollers replicationcontrollers/scale serviceaccounts services services/status",
  ),
  rule(
    READ,
    "core",
    "bindings events limitranges namespaces/status pods/log pods/status replicationcontrollers/status resourcequotas resourcequotas/status",
  ),
  rule(READ, "core", "namespaces"),
  rule(READ, "discovery.k8s.io", "endpointslices"),
  rule(READ, "apps", APPS),
  rule(READ, "autoscaling", "horizontalpodautoscalers horizontalpodautoscalers/status"),
  rule(READ, "batch", "cronjobs cronjobs/status jobs jobs/status"),
  rule(READ, "extensions", EXTENSIONS),
  rule(READ, "policy", "poddisruptionbudgets poddisruptionbudgets/status"),
  rule(READ, "networking.k8s.io", NETWORKING),
  rule(READ, "resource.k8s.io", "resourceclaims resourceclaims/status resourceclaimtemplates"),
];

const editRules: PolicyRule[] = [
  rule(READ, "core", "pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy"),
  rule("impersonate", "core", "serviceaccounts"),
  rule(WRITE, "core", "pods pods/attach pods/exec pods/portforward pods/proxy"),
  rule("create", "core", "pods/eviction"),
  rule(
    WRITE,
    "core",
    "configmaps events persistentvolumeclaims replicationcontrollers replicationcontrollers/scale secrets serviceaccounts services services/proxy",
  ),
  rule("create", "core", "serviceaccounts/token"),
  rule(WRITE, "apps", APPS_WRITTEN),
  rule(WRITE, "autoscaling", "horizontalpodautoscalers"),
  rule(WRITE, "batch", "cronjobs jobs"),
  rule(WRITE, "extensions", EXTENSIONS_WRITTEN),
  rule(WRITE, "policy", "poddisruptionbudgets"),
  rule(WRITE, "networking.k8s.io", "ingresses networkpolicies"),
  rule(ALL_VERBS, "coordination.k8s.io", "leases"),
  rule(WRITE, "resource.k8s.io", "resourceclaims resourceclaimtemplates"),
];

const adminRules: PolicyRule[] = [
  rule("create", "authorization.k8s.io", "localsubjectaccessreviews"),
  rule(ALL_VERBS, RBAC_GROUP, "rolebindings roles"),
];

const aggregateTo = (role: string) => ({ [`rbac.authorization.k8s.io/aggregate-to-${role}`]: "true" });

/** A role that collects the rules of all roles with the matching label. `rules` are its initial rules. */
const aggregated = (role: string, rules: PolicyRule[], alsoTo?: string): ClusterRole => ({
  metadata: metadata(role, alsoTo === undefined ? {} : aggregateTo(alsoTo)),
  aggregationRule: { clusterRoleSelectors: [{ matchLabels: aggregateTo(role) }] },
  rules,
});

const DISCOVERY_URLS = "/api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version /version/";

export const defaultClusterRoles: readonly ClusterRole[] = [
  clusterRole("cluster-admin", [rule("*", "*", "*"), { nonResourceURLs: ["*"], verbs: ["*"] }]),
  clusterRole("system:aggregate-to-view", viewRules, aggregateTo("view")),
  clusterRole("system:aggregate-to-edit", editRules, aggregateTo("edit")),
  clusterRole("system:aggregate-to-admin", adminRules, aggregateTo("admin")),
  aggregated("view", viewRules, "edit"),
  aggregated("edit", [...editRules, ...viewRules], "admin"),
  aggregated("admin", [...adminRules, ...editRules, ...viewRules]),
  // On other clusters, this role comes with metrics-server.
  clusterRole("system:aggregated-metrics-reader", [rule(READ, "metrics.k8s.io", "pods nodes")], {
    ...aggregateTo("view"),
    ...aggregateTo("edit"),
    ...aggregateTo("admin"),
  }),
  clusterRole("system:discovery", [urls(DISCOVERY_URLS)]),
  clusterRole("system:monitoring", [
    urls("/healthz /healthz/* /livez /livez/* /metrics /metrics/slis /readyz /readyz/*"),
    rule("get", "core", "nodes/metrics"),
  ]),
  clusterRole("system:public-info-viewer", [urls("/healthz /livez /readyz /version /version/")]),
  clusterRole("system:basic-user", [
    rule("create", "authorization.k8s.io", "selfsubjectaccessreviews selfsubjectrulesreviews"),
    rule("create", "authentication.k8s.io", "selfsubjectreviews"),
  ]),
  clusterRole("system:auth-delegator", [
    rule("create", "authentication.k8s.io", "tokenreviews"),
    rule("create", "authorization.k8s.io", "subjectaccessreviews"),
  ]),
  clusterRole("system:kubelet-api-admin", [
    rule(READ, "core", "nodes"),
    rule("proxy", "core", "nodes"),
    rule("*", "core", "nodes/log nodes/metrics nodes/proxy nodes/stats"),
  ]),
  clusterRole("system:persistent-volume-provisioner", [
    rule("create delete get list watch", "core", "persistentvolumes"),
    rule("get list update watch", "core", "persistentvolumeclaims"),
    rule(READ, "storage.k8s.io", "storageclasses"),
    rule("watch", "core", "events"),
    events,
  ]),
  clusterRole("system:volume-scheduler", [
    rule("get list patch update watch", "core", "persistentvolumes"),
    rule(READ, "storage.k8s.io", "storageclasses"),
    rule("get list patch update watch", "core", "persistentvolumeclaims"),
  ]),
  clusterRole("system:node-proxier", [
    rule("list watch", "core", "endpoints services"),
    rule(READ, "core", "nodes"),
    events,
    rule("list watch", "networking.k8s.io", "servicecidrs"),
    rule("list watch", "discovery.k8s.io", "endpointslices"),
  ]),
  clusterRole("system:kube-dns", [rule("list watch", "core", "endpoints services")]),
  clusterRole("system:service-account-issuer-discovery", [
    urls("/.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/"),
  ]),
  ...componentRoles,
];

const group = (name: string): Subject => ({ apiGroup: RBAC_GROUP, kind: "Group", name });
const roleRef = (name: string): RoleRef => ({ apiGroup: RBAC_GROUP, kind: "ClusterRole", name });
const binding = (name: string, ...groups: string[]): ClusterRoleBinding => ({
  metadata: metadata(name),
  roleRef: roleRef(name),
  subjects: groups.map(group),
});

export const defaultClusterRoleBindings: readonly ClusterRoleBinding[] = [
  binding("cluster-admin", "system:masters"),
  binding("system:discovery", "system:authenticated"),
  binding("system:basic-user", "system:authenticated"),
  binding("system:monitoring", "system:monitoring"),
  binding("system:public-info-viewer", "system:authenticated", "system:unauthenticated"),
  binding("system:service-account-issuer-discovery", "system:serviceaccounts"),
];
