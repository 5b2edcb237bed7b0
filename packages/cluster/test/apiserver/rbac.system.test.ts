import type { PolicyRule } from "kubernetes-types/rbac/v1.js";
import { beforeEach, describe, expect, it } from "vitest";
import type { Attributes, ResourceAttributes } from "../../src/apiserver/auth/attributes.ts";
import { forbidden } from "../../src/apiserver/auth/attributes.ts";
import { aggregateClusterRoles, bootstrapRbac } from "../../src/apiserver/auth/bootstrap.ts";
import { defaultClusterRoles } from "../../src/apiserver/auth/default-roles.ts";
import { checkEscalation } from "../../src/apiserver/auth/escalation.ts";
import { openRbac, type Rbac } from "../../src/apiserver/auth/rbac.ts";
import { ruleAllows, uncoveredRules } from "../../src/apiserver/auth/rules.ts";
import { adminUser, type UserInfo } from "../../src/apiserver/auth/user.ts";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { systemClock } from "../../src/machinery/clock.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { testPlan } from "./fixture.ts";

const rule = (parts: Partial<PolicyRule>): PolicyRule => ({
  verbs: ["get"],
  apiGroups: [""],
  resources: ["pods"],
  ...parts,
});
const ask = (parts: Partial<ResourceAttributes> = {}): ResourceAttributes => ({
  verb: "get",
  group: "",
  resource: "pods",
  subresource: "",
  namespace: "a",
  name: "",
  ...parts,
});

const matches: [what: string, rule: PolicyRule, attributes: Attributes, isAllowed: boolean][] = [
  ["allows the same verb, group and resource", rule({}), ask(), true],
  ["denies another verb", rule({}), ask({ verb: "list" }), false],
  ["allows any verb with *", rule({ verbs: ["*"] }), ask({ verb: "list" }), true],
  ["denies another group", rule({}), ask({ group: "apps" }), false],
  ["allows any group with *", rule({ apiGroups: ["*"] }), ask({ group: "apps" }), true],
  ["denies an unlisted subresource", rule({}), ask({ subresource: "log" }), false],
  ["allows a listed subresource", rule({ resources: ["pods/log"] }), ask({ subresource: "log" }), true],
  ["allows scale with */scale", rule({ resources: ["*/scale"] }), ask({ subresource: "scale" }), true],
  ["allows a subresource with *", rule({ resources: ["*"] }), ask({ subresource: "log" }), true],
  ["allows a listed name", rule({ resourceNames: ["x"] }), ask({ name: "x" }), true],
  ["denies an unlisted name", rule({ resourceNames: ["x"] }), ask({ name: "y" }), false],
  ["denies a request without a name if names are listed", rule({ resourceNames: ["x"] }), ask(), false],
  ["allows a subpath", { verbs: ["get"], nonResourceURLs: ["/api/*"] }, { verb: "get", path: "/api/v1" }, true],
  [
    "denies a path outside of the prefix",
    { verbs: ["get"], nonResourceURLs: ["/api/*"] },
    { verb: "get", path: "/apis" },
    false,
  ],
];

describe("RBAC rule matching", () => {
  it.each(matches)("%s", (_what, policy, attributes, isAllowed) => {
    expect(ruleAllows(policy, attributes)).toBe(isAllowed);
  });

  it("lists exactly the permissions that the held rules do not cover", () => {
    const held = [rule({ verbs: ["get", "list"] })];
    expect(uncoveredRules(held, [rule({ verbs: ["list"] })])).toEqual([]);
    expect(uncoveredRules(held, [rule({ verbs: ["get", "watch"] })])).toEqual([rule({ verbs: ["watch"] })]);
    expect(uncoveredRules([rule({ resourceNames: ["x"] })], [rule({})])).toHaveLength(1);
  });
});

describe("the RBAC authorizer", () => {
  let registry: ApiRegistry;
  let rbac: Rbac;
  const jane: UserInfo = { username: "jane", groups: ["dev", "system:authenticated"] };
  const robot: UserInfo = { username: "system:serviceaccount:a:robot", groups: ["system:serviceaccounts"] };
  const rbacGroup = "rbac.authorization.k8s.io";
  const bind = (subject: object, kind: "Role" | "ClusterRole", name: string) =>
    registry.create(`rolebindings.${rbacGroup}`, {
      metadata: { name: "b", namespace: "a" },
      roleRef: { apiGroup: rbacGroup, kind, name },
      subjects: [subject as { kind: string; name: string }],
    });

  beforeEach(async () => {
    registry = await openRegistry({ plan: testPlan, clock: systemClock });
    await registry.create("namespaces", { metadata: { name: "a" } });
    await bootstrapRbac(registry);
    await registry.create(`roles.${rbacGroup}`, { metadata: { name: "r", namespace: "a" }, rules: [rule({})] });
    rbac = openRbac(registry);
  });

  it("allows the administrator's request, and denies a user without bindings", () => {
    expect(rbac.decide(adminUser, ask({ verb: "delete" })).isAllowed).toBe(true);
    expect(rbac.decide(jane, ask())).toEqual({ isAllowed: false, reason: "" });
  });

  it.each([
    ["true", true],
    ["false", false],
  ])(
    "with autoupdate=%s, keeps a default role's added rules; restores its missing ones: %s",
    async (text, isUpdated) => {
      const roles = `clusterroles.${rbacGroup}` as const;
      const name = "system:discovery";
      const own = rule({ resources: ["secrets"] });
      const { rules } = await registry.modify(roles, "", name, () => {});
      await registry.modify(roles, "", name, (draft) => {
        draft.rules = [own];
        draft.metadata!.annotations = { "rbac.authorization.kubernetes.io/autoupdate": text };
      });
      await bootstrapRbac(registry);
      const { resourceVersion } = registry.get(roles, "", name)!.metadata;
      expect(registry.get(roles, "", name)?.rules).toEqual(isUpdated ? [own, ...rules!] : [own]);
      await bootstrapRbac(registry);
      expect(registry.get(roles, "", name)?.metadata.resourceVersion).toBe(resourceVersion);
    },
  );

  it("grants a Role only in its namespace, and names the binding as the reason", async () => {
    await bind({ kind: "User", name: "jane", apiGroup: rbacGroup }, "Role", "r");
    expect(rbac.decide(jane, ask())).toEqual({
      isAllowed: true,
      reason: 'RBAC: allowed by RoleBinding "b/a" of Role "r" to User "jane"',
    });
    expect(rbac.decide(jane, ask({ namespace: "b" })).isAllowed).toBe(false);
    expect(rbac.decide(jane, ask({ namespace: "" })).isAllowed).toBe(false);
  });

  it("matches groups and service accounts as subjects, and forgets a deleted binding", async () => {
    await bind({ kind: "ServiceAccount", name: "robot", namespace: "a" }, "ClusterRole", "view");
    expect(rbac.decide(robot, ask({ verb: "list" })).isAllowed).toBe(true);
    expect(rbac.decide(robot, ask({ resource: "secrets" })).isAllowed).toBe(false);
    await registry.delete(`rolebindings.${rbacGroup}`, "a", "b");
    expect(rbac.decide(robot, ask({ verb: "list" })).isAllowed).toBe(false);
    await bind({ kind: "Group", name: "dev", apiGroup: rbacGroup }, "Role", "r");
    expect(rbac.decide(jane, ask()).isAllowed).toBe(true);
  });

  it("looks up a service account without a namespace in the binding's namespace", async () => {
    await bind({ kind: "ServiceAccount", name: "robot" }, "ClusterRole", "view");
    expect(rbac.decide(robot, ask({ verb: "list" })).isAllowed).toBe(true);
    const subjects = [{ kind: "ServiceAccount", name: "robot" }];
    const roleRef = { apiGroup: rbacGroup, kind: "ClusterRole", name: "view" };
    const everywhere = registry.create(`clusterrolebindings.${rbacGroup}`, {
      metadata: { name: "b" },
      roleRef,
      subjects,
    });
    await expect(everywhere).rejects.toThrow("subjects[0].namespace: Required value");
  });

  it("reports which role is missing", async () => {
    await bind({ kind: "User", name: "jane", apiGroup: rbacGroup }, "ClusterRole", "gone");
    const { reason } = rbac.decide(jane, ask());
    expect(reason).toBe('RBAC: clusterrole.rbac.authorization.k8s.io "gone" not found');
  });

  it("aggregates the rules of ClusterRoles that an aggregation rule selects", async () => {
    const stop = aggregateClusterRoles(registry);
    const aggregated = new Promise<void>((resolve) => {
      registry.subscribe(`clusterroles.${rbacGroup}`, ({ object }) => {
        if (object.metadata.name === "view" && object.rules?.some(({ resources }) => resources?.includes("widgets")))
          resolve();
      });
    });
    await registry.create(`clusterroles.${rbacGroup}`, {
      metadata: { name: "widgets", labels: { "rbac.authorization.k8s.io/aggregate-to-view": "true" } },
      rules: [rule({ apiGroups: ["example.org"], resources: ["widgets"] })],
    });
    await aggregated;
    stop();
  });

  it("prevents privilege escalation: nobody grants rights that they lack", async () => {
    await bind({ kind: "User", name: "jane", apiGroup: rbacGroup }, "Role", "r");
    const write = { group: rbacGroup, resource: "roles", namespace: "a", name: "new" };
    checkEscalation(rbac, jane, write, { rules: [rule({})] });
    expect(() => checkEscalation(rbac, jane, write, { rules: [rule({ verbs: ["delete"] })] })).toThrow(
      'roles.rbac.authorization.k8s.io "new" is forbidden: user "jane" (groups=["dev" "system:authenticated"]) is attempting to grant RBAC permissions not currently held:\n{APIGroups:[""], Resources:["pods"], Verbs:["delete"]}',
    );
    const binding = { group: rbacGroup, resource: "rolebindings", namespace: "a", name: "new" };
    expect(() => checkEscalation(rbac, jane, binding, { roleRef: { kind: "ClusterRole", name: "admin" } })).toThrow(
      /attempting to grant/,
    );
    checkEscalation(rbac, jane, binding, { roleRef: { kind: "Role", name: "r" } });
    checkEscalation(rbac, adminUser, binding, { roleRef: { kind: "ClusterRole", name: "cluster-admin" } });
  });

  it("lets only a cluster admin write a ClusterRole that aggregates others, or did so", async () => {
    const write = { group: rbacGroup, resource: "clusterroles", namespace: "", name: "mine" };
    const aggregating = { aggregationRule: { clusterRoleSelectors: [{}] } };
    const refusal = "must have cluster-admin privileges to use the aggregationRule";
    expect(() => checkEscalation(rbac, jane, write, aggregating)).toThrow(refusal);
    expect(() => checkEscalation(rbac, jane, write, { rules: [] }, aggregating)).toThrow(refusal);
    checkEscalation(rbac, jane, write, { rules: [] });
    checkEscalation(rbac, adminUser, write, aggregating);
  });

  it("lets nobody without the bind verb refer to a role that does not exist yet", () => {
    const write = { group: rbacGroup, resource: "rolebindings", namespace: "a", name: "new" };
    const binding = { roleRef: { kind: "ClusterRole", name: "created-later" } };
    expect(() => checkEscalation(rbac, jane, write, binding)).toThrow(
      'clusterroles.rbac.authorization.k8s.io "created-later" not found',
    );
    checkEscalation(rbac, adminUser, write, binding);
  });
});

describe("the Forbidden message", () => {
  const jane: UserInfo = { username: "jane", groups: [] };
  it.each([
    [ask(), 'pods is forbidden: User "jane" cannot get resource "pods" in API group "" in the namespace "a"'],
    [
      ask({ group: "apps", resource: "deployments", name: "d", subresource: "scale", verb: "update" }),
      'deployments.apps "d" is forbidden: User "jane" cannot update resource "deployments/scale" in API group "apps" in the namespace "a"',
    ],
    [
      ask({ resource: "nodes", namespace: "", verb: "list" }),
      'nodes is forbidden: User "jane" cannot list resource "nodes" in API group "" at the cluster scope',
    ],
    [{ verb: "get", path: "/metrics" }, 'forbidden: User "jane" cannot get path "/metrics"'],
  ] satisfies [Attributes, string][])("names the user and the denied action, case %#", (attributes, message) => {
    expect(forbidden(jane, attributes).message).toBe(message);
  });
});

it("the default roles are those of kube-apiserver, except those of its own components and of metrics-server", () => {
  const certificates = "system:certificates.k8s.io:";
  expect(defaultClusterRoles.map(({ metadata }) => metadata?.name).sort()).toEqual([
    "admin",
    "cluster-admin",
    "edit",
    "system:aggregate-to-admin",
    "system:aggregate-to-edit",
    "system:aggregate-to-view",
    "system:aggregated-metrics-reader",
    "system:auth-delegator",
    "system:basic-user",
    `${certificates}certificatesigningrequests:nodeclient`,
    `${certificates}certificatesigningrequests:selfnodeclient`,
    `${certificates}kube-apiserver-client-approver`,
    `${certificates}kube-apiserver-client-kubelet-approver`,
    `${certificates}kubelet-serving-approver`,
    `${certificates}legacy-unknown-approver`,
    "system:discovery",
    "system:heapster",
    "system:kube-aggregator",
    "system:kube-dns",
    "system:kube-scheduler",
    "system:kubelet-api-admin",
    "system:monitoring",
    "system:node-bootstrapper",
    "system:node-problem-detector",
    "system:node-proxier",
    "system:persistent-volume-provisioner",
    "system:public-info-viewer",
    "system:service-account-issuer-discovery",
    "system:volume-scheduler",
    "view",
  ]);
});
