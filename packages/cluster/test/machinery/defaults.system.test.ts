import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { descriptor, pod, registry, useRegistry } from "./support.ts";

useRegistry();

const named = (spec: ApiObject, name = "x"): ApiObject => ({ metadata: { name, namespace: "default" }, spec });
const template = { metadata: { labels: { app: "x" } }, spec: { containers: [{ name: "a", image: "a:1" }] } };
const workload = (spec: ApiObject = {}) => named({ selector: { matchLabels: { app: "x" } }, template, ...spec });

const cases: [resource: string, object: ApiObject, defaulted: ApiObject][] = [
  // An empty text counts as none.
  [
    "pods",
    named({ restartPolicy: "", dnsPolicy: "", containers: [{ name: "a", image: "a:1", imagePullPolicy: "" }] }),
    { spec: { restartPolicy: "Always", dnsPolicy: "ClusterFirst", containers: [{ imagePullPolicy: "IfNotPresent" }] } },
  ],
  [
    "statefulsets.apps",
    workload({ updateStrategy: { type: "" } }),
    { spec: { updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 0 } } } },
  ],
  [
    "services",
    named({ ports: [{ port: 80 }], externalIPs: ["192.0.2.1"] }),
    { spec: { externalTrafficPolicy: "Cluster" } },
  ],
  ["resourcequotas", named({ hard: { pods: "4000m" } }), { spec: { hard: { pods: "4" } } }],
  [
    "statefulsets.apps",
    workload({ volumeClaimTemplates: [claim()] }),
    {
      metadata: { generation: 1 },
      spec: {
        replicas: 1,
        podManagementPolicy: "OrderedReady",
        revisionHistoryLimit: 10,
        updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 0 } },
        persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain", whenScaled: "Retain" },
        volumeClaimTemplates: [{ apiVersion: "v1", kind: "PersistentVolumeClaim", spec: { volumeMode: "Filesystem" } }],
      },
      status: { replicas: 0 },
    },
  ],
  [
    "deployments.apps",
    workload(),
    {
      spec: {
        progressDeadlineSeconds: 600,
        strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" } },
        template: { spec: { restartPolicy: "Always", dnsPolicy: "ClusterFirst", securityContext: {} } },
      },
    },
  ],
  ["daemonsets.apps", workload(), { spec: { updateStrategy: { rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } } } }],
  [
    "cronjobs.batch",
    named({
      schedule: "@daily",
      jobTemplate: { spec: { template: { spec: { restartPolicy: "Never", ...template.spec } } } },
    }),
    { spec: { concurrencyPolicy: "Allow", suspend: false, successfulJobsHistoryLimit: 3, failedJobsHistoryLimit: 1 } },
  ],
  ["persistentvolumeclaims", claim(), { spec: { volumeMode: "Filesystem" }, status: { phase: "Pending" } }],
  ["secrets", { ...named({}), stringData: { a: "b" } }, { type: "Opaque", data: { a: "Yg==" } }],
  [
    "networkpolicies.networking.k8s.io",
    named({ podSelector: {}, egress: [{ ports: [{ port: 53 }] }] }),
    { spec: { policyTypes: ["Ingress", "Egress"], egress: [{ ports: [{ port: 53, protocol: "TCP" }] }] } },
  ],
  [
    "rolebindings.rbac.authorization.k8s.io",
    { ...named({}), roleRef: { kind: "Role", name: "r" }, subjects: [{ kind: "User", name: "u" }] },
    { roleRef: { apiGroup: "rbac.authorization.k8s.io" }, subjects: [{ apiGroup: "rbac.authorization.k8s.io" }] },
  ],
];

function claim(): ApiObject {
  return named({ accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } });
}

describe("defaults", () => {
  it.each(cases)("of %s are filled in", async (resource, object, defaulted) => {
    expect(await registry.create(resource, object)).toMatchObject(defaulted);
  });

  it("of a Job include completions, backoffLimit and a selector for its own pods", async () => {
    const job = await registry.create<string>(
      "jobs.batch",
      named({ template: { spec: { restartPolicy: "Never", ...template.spec } } }),
    );
    expect(job).toMatchObject({
      spec: {
        completions: 1,
        parallelism: 1,
        backoffLimit: 6,
        selector: { matchLabels: { "batch.kubernetes.io/controller-uid": job.metadata.uid } },
        template: { metadata: { labels: { "job-name": "x", "controller-uid": job.metadata.uid } } },
      },
    });
  });

  it("of a namespace are its name label, the kubernetes finalizer and the phase Active", async () => {
    expect(await registry.create("namespaces", { metadata: { name: "n" } })).toMatchObject({
      metadata: { labels: { "kubernetes.io/metadata.name": "n" } },
      spec: { finalizers: ["kubernetes"] },
      status: { phase: "Active" },
    });
  });
});

describe("a new pod", () => {
  it("runs as the default service account, with its token mounted", async () => {
    const { spec } = await registry.create("pods", pod("a"));
    const volume = spec?.volumes?.[0];
    expect(volume).toMatchObject({
      name: expect.stringMatching(/^kube-api-access-[a-z0-9]{5}$/),
      projected: {
        sources: [
          { serviceAccountToken: { expirationSeconds: 3607 } },
          { configMap: { name: "kube-root-ca.crt" } },
          { downwardAPI: { items: [{ path: "namespace" }] } },
        ],
      },
    });
    expect(spec).toMatchObject({ serviceAccountName: "default", serviceAccount: "default" });
    expect(spec?.containers[0]?.volumeMounts).toEqual([
      { name: volume?.name, readOnly: true, mountPath: "/var/run/secrets/kubernetes.io/serviceaccount" },
    ]);
  });

  it("can opt out of the token", async () => {
    const { spec } = await registry.create("pods", pod("a", { automountServiceAccountToken: false }));
    expect(spec?.volumes).toBeUndefined();
  });

  it("tolerates a lost node for five minutes", async () => {
    const { spec } = await registry.create("pods", pod("a"));
    expect(spec?.tolerations).toEqual(
      ["not-ready", "unreachable"].map((taint) => ({
        key: `node.kubernetes.io/${taint}`,
        operator: "Exists",
        effect: "NoExecute",
        tolerationSeconds: 300,
      })),
    );
  });

  it.each([
    [{}, "BestEffort"],
    [{ requests: { cpu: "1" } }, "Burstable"],
    [{ limits: { cpu: "1", memory: "1Gi" } }, "Guaranteed"],
    [{ limits: { cpu: "1", memory: "1Gi" }, requests: { cpu: "500m", memory: "1Gi" } }, "Burstable"],
  ])("with resources %j has the QoS class %s", async (resources, qosClass) => {
    const created = await registry.create("pods", pod("a", { containers: [{ name: "a", image: "a", resources }] }));
    expect(created.status).toEqual({ phase: "Pending", qosClass });
  });
  it("with pod-level limits gets pod-level requests and a QoS class from them", async () => {
    const resources = { limits: { cpu: "2", memory: "1Gi" } };
    const { spec, status } = await registry.create("pods", {
      metadata: { name: "whole" },
      spec: { resources, containers: [{ name: "a", image: "a", resources: { requests: { cpu: "1" } } }] },
    } as ApiObject);
    expect([spec, status]).toMatchObject([
      { resources: { ...resources, requests: { cpu: "1", memory: "1Gi" } } },
      { qosClass: "Burstable" },
    ]);
  });

  it.each([
    ["a", "Always"],
    ["a:latest", "Always"],
    ["host:5000/a", "Always"],
    ["a:1", "IfNotPresent"],
    ["a@sha256:00", "IfNotPresent"],
  ])("with image %s has the pull policy %s", async (image, policy) => {
    const { spec } = await registry.create("pods", pod("a", { containers: [{ name: "a", image }] }));
    expect(spec?.containers[0]?.imagePullPolicy).toBe(policy);
  });

  it("waits for the default service account of a new namespace", async () => {
    await registry.create("namespaces", { metadata: { name: "fresh" } });
    const waiting = registry.post(descriptor(registry, "pods"), "fresh", { ...pod("a"), metadata: { name: "a" } }, {});
    await registry.create("serviceaccounts", { metadata: { name: "default", namespace: "fresh" } });
    expect((await waiting).created).toBe(true);
  });
});

describe("a service", () => {
  const service = (spec: ApiObject, name = "s") =>
    registry.create<string>("services", named({ ports: [{ port: 80 }], ...spec }, name));

  it("gets a cluster IP that no other Service has", async () => {
    const first = await service({}, "a");
    expect(first.spec).toMatchObject({
      type: "ClusterIP",
      clusterIP: expect.stringMatching(/^127\.9\./),
      clusterIPs: [first.spec?.clusterIP],
      ipFamilies: ["IPv4"],
      ipFamilyPolicy: "SingleStack",
      internalTrafficPolicy: "Cluster",
      sessionAffinity: "None",
      ports: [{ port: 80, protocol: "TCP", targetPort: 80 }],
    });
    await expect(service({ clusterIP: first.spec?.clusterIP }, "b")).rejects.toThrow(
      "provided IP is already allocated",
    );
    await registry.delete("services", "default", "a");
    expect((await service({ clusterIP: first.spec?.clusterIP }, "b")).spec?.clusterIP).toBe(first.spec?.clusterIP);
  });

  it("keeps its address and node port when an update leaves them out", async () => {
    const first = await service({ type: "NodePort" });
    const nodePort = first.spec?.ports?.[0]?.nodePort;
    expect(nodePort).toBeGreaterThanOrEqual(30000);
    const next = await registry.update<string>("services", named({ type: "NodePort", ports: [{ port: 80 }] }, "s"));
    expect(next.spec).toMatchObject({ clusterIP: first.spec?.clusterIP, ports: [{ nodePort }] });
  });

  it("releases its node port when it becomes a ClusterIP Service", async () => {
    const first = await service({ type: "NodePort", ports: [{ port: 80, nodePort: 30080 }] });
    await registry.update<string>("services", { ...first, spec: { ...first.spec, type: "ClusterIP" } });
    expect(registry.get("services", "default", "s")?.spec?.ports?.[0]).not.toHaveProperty("nodePort");
    await service({ type: "NodePort", ports: [{ port: 80, nodePort: 30080 }] }, "t");
  });

  it("loses its load balancer fields when it becomes a ClusterIP Service", async () => {
    const before = (await service({}, "plain")).spec;
    const first = await service({ type: "LoadBalancer", loadBalancerClass: "a.b/c", externalTrafficPolicy: "Local" });
    const { spec } = await registry.update<string>("services", {
      ...first,
      spec: { ...first.spec, type: "ClusterIP" },
    });
    expect(Object.keys(spec ?? {}).sort()).toEqual(Object.keys(before ?? {}).sort());
  });

  it("allocates no cluster IP on a dry run", async () => {
    const spec = { clusterIP: "127.9.128.30" };
    await registry.create<string>("services", named({ ports: [{ port: 80 }], ...spec }, "a"), { dryRun: true });
    expect((await service(spec, "b")).spec?.clusterIP).toBe("127.9.128.30");
  });

  it("that is headless and has no selector defaults to RequireDualStack", async () => {
    expect((await service({ clusterIP: "None" }, "open")).spec?.ipFamilyPolicy).toBe("RequireDualStack");
    const headless = await service({ clusterIP: "None", selector: { app: "x" } }, "headless");
    expect(headless.spec).toMatchObject({ clusterIPs: ["None"], ipFamilyPolicy: "SingleStack" });
  });

  it("of type ExternalName has no cluster IP", async () => {
    const { spec } = await service({ type: "ExternalName", externalName: "example.com" });
    expect(spec).not.toHaveProperty("clusterIP");
  });
});

it.each<[string, ApiObject, ApiObject]>([
  [
    "ingressclasses.networking.k8s.io",
    { spec: { controller: "a.b/c", parameters: { kind: "K", name: "n" } } },
    { spec: { parameters: { scope: "Cluster" } } },
  ],
  [
    "jobs.batch",
    {
      spec: {
        podFailurePolicy: { rules: [{ action: "Ignore", onPodConditions: [{ type: "DisruptionTarget" }] }] },
        template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] } },
      },
    },
    {
      metadata: { labels: { "batch.kubernetes.io/job-name": "x" } },
      spec: { podFailurePolicy: { rules: [{ onPodConditions: [{ status: "True" }] }] } },
    },
  ],
  [
    "pods",
    { spec: { schedulingGates: [{ name: "g" }], containers: [{ name: "c", image: "i" }] } },
    { status: { conditions: [{ type: "PodScheduled", status: "False", reason: "SchedulingGated" }] } },
  ],
  [
    "persistentvolumeclaims",
    {
      spec: {
        accessModes: ["ReadWriteOnce"],
        resources: { requests: { storage: "1Gi" } },
        dataSourceRef: { apiGroup: "a.b", kind: "K", name: "n" },
      },
    },
    { spec: { dataSource: { apiGroup: "a.b", kind: "K", name: "n" } } },
  ],
  ["services", { spec: { clusterIP: "None", ipFamilies: ["IPv6"] } }, { spec: { ipFamilies: ["IPv6", "IPv4"] } }],
])("new %s get the defaults of Kubernetes", async (resource, object, expected) => {
  const metadata = { name: "x", namespace: resource.startsWith("ingressclasses") ? "" : "default" };
  expect(await registry.create<string>(resource, { metadata, ...object })).toMatchObject(expected);
});

describe("metadata.generation", () => {
  it("increases only when the spec changes", async () => {
    await registry.create<string>("deployments.apps", workload());
    const generation = async (change: (draft: ApiObject) => void, subresource?: "status" | "scale") =>
      (await registry.modify<string>("deployments.apps", "default", "x", change, subresource ? { subresource } : {}))
        ?.metadata.generation;
    expect(await generation((draft) => Object.assign(draft.metadata!, { labels: { a: "1" } }))).toBe(1);
    expect(await generation((draft) => Object.assign(draft, { status: { replicas: 1 }, spec: {} }), "status")).toBe(1);
    expect(await generation((draft) => Object.assign(draft.spec, { paused: true }))).toBe(2);
    expect(await generation((draft) => Object.assign(draft.spec, { replicas: 3 }), "scale")).toBe(3);
    expect(await generation((draft) => Object.assign(draft, { status: { replicas: 9 } }))).toBe(3);
    expect(registry.get("deployments.apps", "default", "x")?.status).toEqual({ replicas: 1 });
  });
});

describe("a namespace", () => {
  it("stays Terminating until it is finalized, and refuses new objects", async () => {
    await registry.create("namespaces", { metadata: { name: "n" } });
    await registry.delete("namespaces", "", "n");
    expect(registry.get("namespaces", "", "n")?.status?.phase).toBe("Terminating");
    await expect(registry.create("configmaps", { metadata: { name: "a", namespace: "n" } })).rejects.toMatchObject({
      reason: "Forbidden",
      message:
        'configmaps "a" is forbidden: unable to create new content in namespace n because it is being terminated',
    });
    const body = { metadata: { name: "n" }, spec: { finalizers: [] } };
    await registry.put(descriptor(registry, "namespaces"), "", "n", body, { subresource: "finalize" });
    expect(registry.get("namespaces", "", "n")).toBeUndefined();
  });

  it("of the system can't be deleted", async () => {
    await expect(registry.delete("namespaces", "", "kube-system")).rejects.toMatchObject({
      message: 'namespaces "kube-system" is forbidden: this namespace may not be deleted',
    });
  });
});
