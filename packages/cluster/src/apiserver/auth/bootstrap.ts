/** Creates the default RBAC roles and bindings, and maintains aggregated ClusterRoles. */

import { isDeepStrictEqual } from "node:util";
import type { ClusterRole, PolicyRule } from "kubernetes-types/rbac/v1.js";
import { inNextTurn } from "../../machinery/background.ts";
import { ignoreAlreadyExists } from "../../machinery/errors.ts";
import { matchesSelector, selectorOf } from "../../machinery/selectors.ts";
import type { Registry, Stored } from "../../machinery/types.ts";
import { defaultClusterRoleBindings, defaultClusterRoles } from "./default-roles.ts";
import { uncoveredRules } from "./rules.ts";

const ROLES = "clusterroles.rbac.authorization.k8s.io";
const AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate";
const BINDINGS = "clusterrolebindings.rbac.authorization.k8s.io";

/**
 * Creates the default roles and bindings that are missing. As in Kubernetes, existing roles get the default rules that
 * they lack, such as those of a newer version, unless an annotation forbids it.
 */
export async function bootstrapRbac(registry: Registry): Promise<void> {
  await Promise.all([
    ...defaultClusterRoles.map(async (role) => {
      await registry.create(ROLES, structuredClone(role)).catch(ignoreAlreadyExists);
      await addMissingRules(registry, role);
    }),
    ...defaultClusterRoleBindings.map((binding) =>
      registry.create(BINDINGS, structuredClone(binding)).catch(ignoreAlreadyExists),
    ),
  ]);
}

async function addMissingRules(registry: Registry, { metadata, rules = [] }: ClusterRole): Promise<void> {
  const name = metadata?.name ?? "";
  const stored = registry.get(ROLES, "", name);
  if (!stored || stored.aggregationRule || stored.metadata.annotations?.[AUTOUPDATE] === "false") return;
  const lacking = rules.filter((rule) => uncoveredRules(stored.rules ?? [], [rule]).length > 0);
  if (lacking.length === 0) return;
  await registry.modify(ROLES, "", name, (draft) => {
    draft.rules = [...(draft.rules ?? []), ...structuredClone(lacking)];
  });
}

/**
 * Keeps the rules of aggregated cluster roles up to date with the roles that they select. Returns the stop function.
 */
export function aggregateClusterRoles(registry: Registry): () => void {
  let isPending = false;
  let isStopped = false;
  const refreshAll = async () => {
    isPending = false;
    for (const role of registry.list(ROLES)) {
      if (isStopped || role.aggregationRule === undefined) continue;
      await refresh(registry, role).catch(() => undefined); // tried again with the next change
    }
  };
  const stop = registry.subscribe(ROLES, () => {
    if (isPending) return;
    isPending = true;
    inNextTurn(refreshAll);
  });
  return () => {
    isStopped = true;
    stop();
  };
}

async function refresh(registry: Registry, role: Stored<ClusterRole>): Promise<void> {
  const rules = aggregatedRules(role, registry.list(ROLES));
  if (isDeepStrictEqual(role.rules ?? [], rules)) return;
  const change = (draft: ClusterRole) => {
    draft.rules = rules;
  };
  await registry.modify(ROLES, "", role.metadata.name, change, { fieldManager: "clusterrole-aggregation-controller" });
}

/** The distinct rules of all roles that `role` selects. The roles are sorted by name. */
function aggregatedRules(role: ClusterRole, all: readonly Stored<ClusterRole>[]): PolicyRule[] {
  const selectors = role.aggregationRule?.clusterRoleSelectors ?? [];
  const rules: PolicyRule[] = [];
  for (const candidate of [...all].sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))) {
    if (candidate.metadata.name === role.metadata?.name) continue;
    if (!selectors.some((selector) => matchesSelector(selectorOf(selector), candidate.metadata.labels))) continue;
    for (const rule of candidate.rules ?? []) {
      if (!rules.some((known) => isDeepStrictEqual(known, rule))) rules.push(structuredClone(rule));
    }
  }
  return rules;
}
