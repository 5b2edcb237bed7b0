import type { Service } from "kubernetes-types/core/v1.js";
import { describe, expect, it, vi } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { descriptor, registry, useRegistry } from "./support.ts";

useRegistry();

const of = (fields: ApiObject): ApiObject => ({ metadata: { name: "x", namespace: "default" }, ...fields });
const withSpec = (spec: ApiObject) => of({ spec });
const container = { name: "c", image: "busybox" };
const podOf = (spec: ApiObject, fields: ApiObject = {}) =>
  withSpec({ containers: [{ ...container, ...fields }], ...spec });
const cron = (spec: ApiObject) =>
  withSpec({
    schedule: "* * * * *",
    jobTemplate: { spec: { template: { spec: { restartPolicy: "Never", containers: [container] } } } },
    ...spec,
  });
const deployment = (spec: ApiObject) =>
  withSpec({
    selector: { matchLabels: { app: "x" } },
    template: { metadata: { labels: { app: "x" } }, spec: { containers: [container] } },
    ...spec,
  });
const job = (spec: ApiObject) =>
  withSpec({
    completions: 2,
    completionMode: "Indexed",
    template: { spec: { restartPolicy: "Never", containers: [container] } },
    ...spec,
  });
const spread = { maxSkew: 1, topologyKey: "zone", whenUnsatisfiable: "DoNotSchedule" };
const backend = { service: { name: "s", port: { number: 80 } } };
const ingress = (host: string, path = "/") =>
  withSpec({ rules: [{ host, http: { paths: [{ path, pathType: "Prefix", backend }] } }] });
const policy = (peer: ApiObject) => withSpec({ podSelector: {}, ingress: [{ from: [peer] }] });
const autoscaler = (spec: ApiObject) =>
  withSpec({ scaleTargetRef: { kind: "Deployment", name: "d", apiVersion: "apps/v1" }, maxReplicas: 2, ...spec });
const role = (rule: ApiObject) => of({ rules: [rule] });

/** Cases from the rules of Kubernetes' own validation: the resource, an invalid object, and the expected message. */
const rows: readonly (readonly [resource: string, object: ApiObject, message: string])[] = [
  ["secrets", of({ data: { password: "plain-text" } }), "illegal base64 data at input byte 5"],
  ["secrets", of({ data: { password: "YQ=" } }), "illegal base64 data at input byte 3"],
  ["secrets", of({ data: { password: "YQ==YQ==" } }), "illegal base64 data at input byte 4"],
  ["configmaps", of({ binaryData: { a: "Bad Value!" } }), "illegal base64 data at input byte 3"],
  ["resourcequotas", withSpec({ hard: { pods: "many" } }), "quantities must match the regular expression"],
  [
    "resourcequotas",
    withSpec({ hard: { cpu: "1", pods: "2" }, scopes: ["BestEffort"] }),
    'spec.scopes: Invalid value: ["BestEffort"]: unsupported scope applied to resource',
  ],
  ["resourcequotas", withSpec({ scopes: ["New"] }), 'spec.scopes: Invalid value: ["New"]: unsupported scope'],
  [
    "limitranges",
    withSpec({ limits: [{ type: "Container", min: { cpu: "5" }, max: { cpu: "2" } }] }),
    'spec.limits[0].min[cpu]: Invalid value: "5": min value 5 is greater than max value 2',
  ],
  [
    "pods",
    podOf({}, { env: [{ name: "A", valueFrom: { secretKeyRef: { name: "s" } } }] }),
    "spec.containers[0].env[0].valueFrom.secretKeyRef.key: Required value",
  ],
  [
    "pods",
    podOf({ volumes: [{ name: "v", hostPath: { path: "/", type: "Folder" } }] }),
    'spec.volumes[0].hostPath.type: Unsupported value: "Folder"',
  ],
  [
    "pods",
    podOf({ securityContext: { sysctls: [{ name: "foo-", value: "1" }] } }),
    'spec.securityContext.sysctls[0].name: Invalid value: "foo-": must have at most 253 characters and match regex ^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$',
  ],
  [
    "pods",
    podOf({ securityContext: { sysctls: ["a.b", "a.c", "a.b"].map((name) => ({ name, value: "1" })) } }),
    'spec.securityContext.sysctls[2].name: Duplicate value: "a.b"',
  ],
  [
    "pods",
    podOf({ hostNetwork: true, securityContext: { sysctls: [{ name: "net/core/somaxconn", value: "1" }] } }),
    "may not be specified when 'hostNetwork' is true",
  ],
  [
    "pods",
    podOf({}, { lifecycle: { preStop: { sleep: { seconds: 31 } } } }),
    "spec.containers[0].lifecycle.preStop.sleep: Invalid value: 31: must be non-negative and less than terminationGracePeriodSeconds (30)",
  ],
  [
    "pods",
    podOf({ tolerations: [{ key: "a b" }] }),
    'spec.tolerations[0].key: Invalid value: "a b": name part must consist of',
  ],
  [
    "pods",
    podOf({ topologySpreadConstraints: [spread, spread] }),
    'spec.topologySpreadConstraints[0].{topologyKey, whenUnsatisfiable}: Duplicate value: "{zone, DoNotSchedule}"',
  ],
  [
    "persistentvolumes",
    of({ spec: { accessModes: ["ReadWriteOnce"], capacity: { storage: "1" }, hostPath: {} } }),
    "spec.hostPath.path: Required value",
  ],
  ["jobs.batch", job({ maxFailedIndexes: 1 }), "spec.backoffLimitPerIndex: Required value: when maxFailedIndexes"],
  [
    "jobs.batch",
    job({ podFailurePolicy: { rules: [{ action: "FailJob", onExitCodes: { operator: "In", values: [0] } }] } }),
    "spec.podFailurePolicy.rules[0].onExitCodes.values[0]: Invalid value: 0: must not be 0 for the In operator",
  ],
  [
    "jobs.batch",
    job({ podFailurePolicy: { rules: [{ action: "FailJob", onExitCodes: { operator: "In", values: [3, 1] } }] } }),
    "spec.podFailurePolicy.rules[0].onExitCodes.values: Invalid value: [3,1]: must be ordered",
  ],
  [
    "jobs.batch",
    job({ successPolicy: { rules: new Array(21).fill({ succeededCount: 1 }) } }),
    "spec.successPolicy.rules: Too many: 21: must have at most 20 items",
  ],
  [
    "horizontalpodautoscalers.autoscaling",
    autoscaler({ scaleTargetRef: { kind: "Deployment", name: "d", apiVersion: "v1" } }),
    'spec.scaleTargetRef.apiVersion: Invalid value: "v1": apiVersion must specify API group',
  ],
  ["ingressclasses.networking.k8s.io", withSpec({ controller: "nginx" }), "must be a domain-prefixed path"],
  [
    "cronjobs.batch",
    cron({ schedule: "60 * * * *" }),
    'spec.schedule: Invalid value: "60 * * * *": end of range (60) above maximum (59): 60',
  ],
  ["cronjobs.batch", cron({ schedule: "* * 0 * *" }), "beginning of range (0) below minimum (1): 0"],
  ["cronjobs.batch", cron({ schedule: "* * * * 5-2" }), "beginning of range (5) beyond end of range (2): 5-2"],
  ["cronjobs.batch", cron({ schedule: "*/0 * * * *" }), "step of range should be a positive number: */0"],
  [
    "cronjobs.batch",
    cron({ schedule: "a * * * *" }),
    'failed to parse int from a: strconv.Atoi: parsing "a": invalid syntax',
  ],
  ["cronjobs.batch", cron({ schedule: "@often" }), "unrecognized descriptor: @often"],
  [
    "cronjobs.batch",
    cron({ timeZone: "Mars/Olympus" }),
    'spec.timeZone: Invalid value: "Mars/Olympus": unknown time zone Mars/Olympus',
  ],
  ["cronjobs.batch", cron({ timeZone: "Local" }), "timeZone must be an explicit time zone"],
  [
    "persistentvolumeclaims",
    withSpec({ accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "0" } } }),
    'spec.resources[storage]: Invalid value: "0": must be greater than zero',
  ],
  [
    "roles.rbac.authorization.k8s.io",
    role({ apiGroups: [""], resources: ["pods"], verbs: [] }),
    "rules[0].verbs: Required value: verbs must contain at least one value",
  ],
  [
    "roles.rbac.authorization.k8s.io",
    role({ apiGroups: [""], resources: [], verbs: ["get"] }),
    "rules[0].resources: Required value: resource rules must supply at least one resource",
  ],
  [
    "roles.rbac.authorization.k8s.io",
    role({ nonResourceURLs: ["/x"], verbs: ["get"] }),
    "namespaced rules cannot apply to non-resource URLs",
  ],
  [
    "clusterrolebindings.rbac.authorization.k8s.io",
    of({ roleRef: { kind: "Role", name: "r" } }),
    'roleRef.kind: Unsupported value: "Role": supported values: "ClusterRole"',
  ],
  [
    "ingresses.networking.k8s.io",
    ingress("Bad_Host"),
    'spec.rules[0].host: Invalid value: "Bad_Host": a lowercase RFC 1123 subdomain',
  ],
  ["ingresses.networking.k8s.io", ingress("10.0.0.1"), "must be a DNS name, not an IP address"],
  ["ingresses.networking.k8s.io", ingress("a.*.com"), "a wildcard DNS-1123 subdomain must start with '*.'"],
  ["ingresses.networking.k8s.io", ingress("a.com", "/a//b"), "must not contain '//'"],
  [
    "networkpolicies.networking.k8s.io",
    policy({ ipBlock: { cidr: "10.0.0.0" } }),
    "spec.ingress[0].from[0].ipBlock.cidr: Invalid value",
  ],
  [
    "networkpolicies.networking.k8s.io",
    policy({ ipBlock: { cidr: "10.0.0.0/24", except: ["10.1.0.0/28"] } }),
    "must be a strict subset of `cidr`",
  ],
  ["networkpolicies.networking.k8s.io", policy({}), "spec.ingress[0].from[0]: Required value: must specify a peer"],
  [
    "networkpolicies.networking.k8s.io",
    withSpec({ podSelector: { matchExpressions: [{ key: "a", operator: "Is" }] } }),
    "not a valid selector operator",
  ],
  ["services", withSpec({ ports: [{ port: 1 }], externalIPs: ["here"] }), "spec.externalIPs[0]: Invalid value"],
  ["services", withSpec({ type: "ExternalName", externalName: "a_b" }), "spec.externalName: Invalid value"],
  [
    "services",
    withSpec({ ports: [{ port: 1 }], ipFamilies: ["IPv6"] }),
    'spec.ipFamilies[0]: Invalid value: "IPv6": not configured on this cluster',
  ],
  [
    "services",
    withSpec({ ports: [{ port: 1 }], ipFamilies: ["IPv4", "IPv6"] }),
    `spec.ipFamilyPolicy: Invalid value: "SingleStack": must be 'RequireDualStack' or 'PreferDualStack'`,
  ],
  [
    "services",
    withSpec({ type: "NodePort", ports: Array.from({ length: 3000 }, (_, i) => ({ name: `p${i}`, port: i + 1 })) }),
    'Service "x" is invalid: spec.ports[2768].nodePort: Invalid value: 0: range is full',
  ],
  [
    "services",
    withSpec({ ports: [{ port: 1 }], ipFamilies: ["IPv4", "IPv4"] }),
    'spec.ipFamilies[1]: Duplicate value: "IPv4"',
  ],
  [
    "services",
    withSpec({ ports: [{ port: 1 }], ipFamilyPolicy: "RequireDualStack" }),
    "this cluster is not configured for dual-stack services",
  ],
  ["services", withSpec({ ports: [{ port: 1 }], selector: { a: "b c" } }), "spec.selector: Invalid value"],
  ["configmaps", of({ data: { a: "1" }, binaryData: { a: "" } }), "duplicate of key present in binaryData"],
  [
    "secrets",
    of({ type: "kubernetes.io/service-account-token" }),
    "metadata.annotations[kubernetes.io/service-account.name]: Required value",
  ],
  [
    "secrets",
    of({ type: "kubernetes.io/dockerconfigjson", data: { ".dockerconfigjson": "eA==" } }),
    '"<secret contents redacted>": invalid character',
  ],
  [
    "deployments.apps",
    deployment({ strategy: { rollingUpdate: { maxUnavailable: "101%" } } }),
    "must not be greater than 100%",
  ],
  [
    "deployments.apps",
    deployment({ progressDeadlineSeconds: 5, minReadySeconds: 9 }),
    "must be greater than minReadySeconds",
  ],
  [
    "deployments.apps",
    deployment({ selector: { matchExpressions: [{ key: "app", operator: "In" }] } }),
    "must be specified when `operator` is 'In' or 'NotIn'",
  ],
  [
    "statefulsets.apps",
    deployment({ ordinals: { start: -1 } }),
    "spec.ordinals.start: Invalid value: -1: must be greater than or equal to 0",
  ],
  [
    "jobs.batch",
    withSpec({
      completionMode: "Indexed",
      parallelism: 1,
      template: { spec: { restartPolicy: "Never", containers: [container] } },
    }),
    "spec.completions: Required value: when completion mode is Indexed",
  ],
  [
    "horizontalpodautoscalers.autoscaling",
    autoscaler({ metrics: [{ type: "Resource" }] }),
    "spec.metrics[0].resource: Required value: must populate information for the given metric source",
  ],
  [
    "horizontalpodautoscalers.autoscaling",
    autoscaler({
      metrics: [
        { type: "Resource", resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 0 } } },
      ],
    }),
    "averageUtilization: Invalid value: 0: must be greater than 0",
  ],
  [
    "horizontalpodautoscalers.autoscaling",
    autoscaler({ behavior: { scaleDown: { stabilizationWindowSeconds: 4000 } } }),
    "must be less than or equal to 3600",
  ],
  [
    "resourcequotas",
    withSpec({ hard: { cpus: "1" } }),
    'spec.hard[cpus]: Invalid value: "cpus": must be a standard resource type or fully qualified',
  ],
  ["poddisruptionbudgets.policy", withSpec({ minAvailable: "150%" }), "must not be greater than 100%"],
  ["pods", podOf({ hostname: "a.b" }), "spec.hostname: Invalid value"],
  ["pods", podOf({ nodeSelector: { a: "b c" } }), "spec.nodeSelector: Invalid value"],
  [
    "pods",
    podOf({ dnsPolicy: "None", dnsConfig: {} }),
    "must provide at least one DNS nameserver when `dnsPolicy` is None",
  ],
  ["pods", podOf({ securityContext: { runAsUser: -1 } }), "must be between 0 and 2147483647, inclusive"],
  [
    "pods",
    podOf({ topologySpreadConstraints: [{ maxSkew: 0, topologyKey: "a", whenUnsatisfiable: "DoNotSchedule" }] }),
    "maxSkew: Invalid value: 0: must be greater than zero",
  ],
  [
    "pods",
    podOf({ affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{}] } } }),
    "topologyKey: Required value: can not be empty",
  ],
  ["pods", podOf({}, { envFrom: [{}] }), "must specify one of: `configMapRef` or `secretRef`"],
  ["pods", podOf({}, { resources: { limits: { gold: "1" } } }), "must be a standard resource type or fully qualified"],
  [
    "pods",
    podOf({}, { securityContext: { privileged: true, allowPrivilegeEscalation: false } }),
    "cannot set `allowPrivilegeEscalation` to false and `privileged` to true",
  ],
  [
    "pods",
    podOf({ volumes: [{ name: "v", configMap: { name: "m", defaultMode: 1000 } }] }),
    "must be a number between 0 and 0777 (octal), both inclusive",
  ],
  [
    "pods",
    podOf({ runtimeClassName: "gvisor" }),
    'pods "x" is forbidden: pod rejected: RuntimeClass "gvisor" not found',
  ],
  [
    "validatingwebhookconfigurations.admissionregistration.k8s.io",
    of({
      webhooks: [
        { name: "a.b.c", clientConfig: { url: "http://x" }, admissionReviewVersions: ["v1"], sideEffects: "None" },
      ],
    }),
    "'https' is the only allowed URL scheme",
  ],
  [
    "flowschemas.flowcontrol.apiserver.k8s.io",
    withSpec({ matchingPrecedence: 0 }),
    "must be a positive value less than or equal to 10000",
  ],
  ["volumeattachments.storage.k8s.io", withSpec({ attacher: "a" }), "spec.nodeName: Required value"],
  ["servicecidrs.networking.k8s.io", of({}), "spec.cidrs: Required value: at least one CIDR required"],
  ["configmaps", { metadata: { name: "x", finalizers: [null] } }, "metadata.finalizers: Invalid value: null"],
];

describe("Kubernetes' validation rules", () => {
  it.each(rows.map((row) => [`${row[0]}: ${row[2]}`, row] as const))("%s", async (_, [resource, object, message]) => {
    await expect(registry.create(resource, object)).rejects.toThrow(message);
  });

  it.each(["*/5 0-6,22 1 jan-MAR mon", "@every 1h30m", "@daily", "0 0 ? * 6"])(
    "accept the cron schedule %s",
    async (schedule) => {
      await registry.create("cronjobs.batch", cron({ schedule, timeZone: "Europe/Zurich" }) as never);
    },
  );
});

const preference = { matchExpressions: [{ key: "zone", operator: "In", values: ["no label"] }] };
const nodeField = { key: "metadata.name", operator: "In", values: [`${"long-".repeat(20)}name`] };

describe("as in Kubernetes, validation accepts", () => {
  it.each<[what: string, resource: string, object: ApiObject]>([
    ["a service whose target is port 0", "services", withSpec({ ports: [{ port: 80, targetPort: 0 }] })],
    [
      "a domain name with a dot at its end",
      "endpointslices.discovery.k8s.io",
      of({ addressType: "FQDN", endpoints: [{ addresses: ["example.com."] }] }),
    ],
    [
      "node affinity with an invalid label value in a preference, and a long node name",
      "pods",
      podOf({
        affinity: {
          nodeAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference }],
            requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields: [nodeField] }] },
          },
        },
      }),
    ],
  ])("%s", async (_, resource, object) => {
    expect((await registry.create(resource, object as never)).metadata?.name).toBe("x");
  });
});

describe("a quota", () => {
  it("counts no node ports for a load balancer that allocates none", async () => {
    await registry.create("resourcequotas", withSpec({ hard: { "services.nodeports": "0" } }));
    const spec = { type: "LoadBalancer", allocateLoadBalancerNodePorts: false, ports: [{ port: 80 }] };
    expect((await registry.create("services", withSpec(spec) as Service)).spec?.ports?.[0]?.nodePort).toBeUndefined();
  });

  it("charges an update only for what it adds", async () => {
    await registry.create(
      "resourcequotas",
      withSpec({ hard: { "services.nodeports": "1", "requests.storage": "2Gi" } }),
    );
    const service = await registry.create(
      "services",
      withSpec({ type: "NodePort", ports: [{ port: 1, name: "a" }] }) as Service,
    );
    await registry.modify("services", "default", "x", (draft) => {
      draft.metadata!.labels = { a: "b" };
    });
    const ports = [...structuredClone(service.spec?.ports ?? []), { port: 2, name: "b" }];
    const grown = registry.modify("services", "default", "x", (draft) => {
      draft.spec!.ports = ports;
    });
    await expect(grown).rejects.toThrow(
      'services "x" is forbidden: exceeded quota: x, requested: services.nodeports=1, used: services.nodeports=1, limited: services.nodeports=1',
    );
  });
});

async function denyConfigMapUpdates({ objectSelector, matchConditions }: ApiObject) {
  const metadata = { name: "deny" };
  const resourceRules = [{ apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"], operations: ["UPDATE"] }];
  await registry.create("validatingadmissionpolicies.admissionregistration.k8s.io", {
    metadata,
    spec: {
      matchConstraints: { resourceRules, objectSelector },
      matchConditions,
      validations: [{ expression: "false" }],
    },
  });
  await registry.create("validatingadmissionpolicybindings.admissionregistration.k8s.io", {
    metadata,
    spec: { policyName: "deny", validationActions: ["Deny"] },
  });
  await registry.create("configmaps", { metadata: { name: "a" } });
}

const setTier = (tier: string) => registry.update("configmaps", { metadata: { name: "a", labels: { tier } } });

it("an admission policy refuses the update that adds the label of its objectSelector", async () => {
  await denyConfigMapUpdates({ objectSelector: { matchLabels: { tier: "gold" } } });
  await setTier("silver");
  await expect(setTier("gold")).rejects.toThrow("denied request");
});

it("a matchCondition that fails refuses a write only if no other is false", async () => {
  const matchConditions = [
    { name: "fails", expression: "object.data.missing == 'x'" },
    { name: "gold", expression: "object.metadata.labels.tier == 'gold'" },
  ];
  await denyConfigMapUpdates({ matchConditions });
  await setTier("silver");
  await expect(setTier("gold")).rejects.toThrow('matchConditions of "deny" failed');
});

it("a patch that no admission policy selects is computed once", async () => {
  await denyConfigMapUpdates({ objectSelector: { matchLabels: { tier: "gold" } } });
  const get = vi.fn(() => "1");
  const data = Object.defineProperty({}, "key", { get, enumerable: true });
  const { object } = await registry.patch(descriptor(registry, "configmaps"), "default", "a", "merge", { data }, {});
  expect(object.data).toEqual({ key: "1" });
  expect(get).toHaveBeenCalledOnce();
});
