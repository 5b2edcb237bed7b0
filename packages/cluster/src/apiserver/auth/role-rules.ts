/** Shorthands for writing the default RBAC roles and their rules. */
import type { ClusterRole, PolicyRule } from "kubernetes-types/rbac/v1.js";

export const metadata = (name: string, labels: Record<string, string> = {}) => ({
  name,
  labels: { "kubernetes.io/bootstrapping": "rbac-defaults", ...labels },
  annotations: { "rbac.authorization.kubernetes.io/autoupdate": "true" },
});

const words = (text: string): string[] => text.split(" ").filter((word) => word !== "");

/** A rule for `resources` in `groups`. The three lists are separated by spaces; `core` stands for the core group. */
export const rule = (verbs: string, groups: string, resources: string): PolicyRule => ({
  apiGroups: words(groups).map((group) => (group === "core" ? "" : group)),
  resources: words(resources),
  verbs: words(verbs),
});

export const urls = (paths: string): PolicyRule => ({ nonResourceURLs: words(paths), verbs: ["get"] });

export const clusterRole = (name: string, rules: PolicyRule[], labels?: Record<string, string>): ClusterRole => ({
  metadata: metadata(name, labels),
  rules,
});

export const READ = "get list watch";
export const WRITE = "create delete deletecollection patch update";
export const ALL_VERBS = "create delete deletecollection get list patch update watch";

/** Writing events, in both of their API groups. */
export const events = rule("create patch update", "core events.k8s.io", "events");
