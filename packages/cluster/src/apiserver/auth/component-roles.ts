/**
 * The roles of Kubernetes' components
 * (https://kubernetes.io/docs/reference/access-authn-authz/rbac/#core-component-roles). Here the components are parts
 * of one process and need none, but users bind these roles to their own: a second scheduler, or an agent on the nodes.
 */
import type { ClusterRole } from "kubernetes-types/rbac/v1.js";
import { ALL_VERBS, clusterRole, events, READ, rule } from "./role-rules.ts";

const CERTIFICATES = "certificates.k8s.io";
const reviews = [
  rule("create", "authentication.k8s.io", "tokenreviews"),
  rule("create", "authorization.k8s.io", "subjectaccessreviews"),
];

/** A role that may approve the certificates of one signer. */
const approver = (name: string, signer: string): ClusterRole =>
  clusterRole(`system:certificates.k8s.io:${name}`, [
    { ...rule("approve", CERTIFICATES, "signers"), resourceNames: [`kubernetes.io/${signer}`] },
  ]);

export const componentRoles: readonly ClusterRole[] = [
  clusterRole("system:kube-scheduler", [
    events,
    rule("create", "coordination.k8s.io", "leases"),
    { ...rule("get list update watch", "coordination.k8s.io", "leases"), resourceNames: ["kube-scheduler"] },
    rule(ALL_VERBS, "coordination.k8s.io", "leasecandidates"),
    rule(READ, "core", "nodes"),
    rule("delete get list watch", "core", "pods"),
    rule("create", "core", "bindings pods/binding"),
    rule("patch update", "core", "pods/status"),
    rule(READ, "core", "replicationcontrollers services"),
    rule(READ, "apps extensions", "replicasets"),
    rule(READ, "apps", "statefulsets"),
    rule(READ, "policy", "poddisruptionbudgets"),
    rule(READ, "core", "persistentvolumeclaims persistentvolumes"),
    ...reviews,
    rule(READ, "storage.k8s.io", "csinodes"),
    rule(READ, "storage.k8s.io", "volumeattachments"),
    rule(READ, "core", "namespaces"),
    rule(READ, "storage.k8s.io", "csidrivers"),
    rule(READ, "storage.k8s.io", "csistoragecapacities"),
    rule(READ, "resource.k8s.io", "deviceclasses"),
    rule("get list patch update watch", "resource.k8s.io", "resourceclaims"),
    rule("get list patch update watch", "resource.k8s.io", "resourceclaims/status"),
    rule("update", "core", "pods/finalizers"),
    rule(READ, "resource.k8s.io", "resourceslices"),
  ]),
  clusterRole("system:kube-aggregator", [rule(READ, "core", "endpoints services")]),
  clusterRole("system:node-problem-detector", [
    rule("get", "core", "nodes"),
    rule("patch", "core", "nodes/status"),
    events,
  ]),
  clusterRole("system:node-bootstrapper", [rule("create get list watch", CERTIFICATES, "certificatesigningrequests")]),
  clusterRole("system:heapster", [
    rule(READ, "core", "events namespaces nodes pods"),
    rule(READ, "extensions", "deployments"),
  ]),
  ...["nodeclient", "selfnodeclient"].map((kind) =>
    clusterRole(`system:certificates.k8s.io:certificatesigningrequests:${kind}`, [
      rule("create", CERTIFICATES, `certificatesigningrequests/${kind}`),
    ]),
  ),
  approver("kube-apiserver-client-approver", "kube-apiserver-client"),
  approver("kube-apiserver-client-kubelet-approver", "kube-apiserver-client-kubelet"),
  approver("kubelet-serving-approver", "kubelet-serving"),
  approver("legacy-unknown-approver", "legacy-unknown"),
];
