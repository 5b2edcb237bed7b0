/** Tests what the doctor reports when a cluster or machine lacks something, and that it reports nothing otherwise. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { quantity, resources } from "@coracle/kube";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { applyRules } from "../src/commands/doctor.ts";
import type { DeployedObject } from "../src/deployment/deployment.ts";
import { findSystem, systemNames } from "../src/deployment/systems.ts";
import { inspectCapacity, inspectImages } from "../src/doctor/cluster-facts.ts";
import { clusterRules } from "../src/doctor/cluster-rules.ts";
import { machineRules } from "../src/doctor/machine-rules.ts";
import type { ClusterFacts, MachineFacts, SystemFacts } from "../src/doctor/types.ts";
import { totalRequests } from "../src/doctor/workload-rules.ts";
import { readManifests } from "../src/objects/manifests.ts";

const item = (kind: string, spec: object): DeployedObject =>
  ({
    object: { kind, metadata: { name: "db" }, spec },
    resource: { plural: "x" },
    namespace: "db",
  }) as unknown as DeployedObject;
const requests = { cpu: "500m", memory: "1Gi" };
const system: SystemFacts = {
  name: "db",
  isUp: false,
  unready: [],
  refusals: [],
  items: [
    item("StatefulSet", {
      replicas: 3,
      volumeClaimTemplates: [{ spec: {} }],
      template: { spec: { containers: [{ resources: { requests } }] } },
    }),
    item("Service", { type: "LoadBalancer" }),
    item("Ingress", { ingressClassName: "nginx" }),
    item("HorizontalPodAutoscaler", {}),
    item("NetworkPolicy", { policyTypes: ["Egress"], egress: [{ ports: [{ port: 6443, endPort: 6445 }] }] }),
  ],
};
const node = {
  name: "n",
  isReady: true,
  isSchedulable: true,
  architecture: "amd64",
  images: ["docker.io/library/whitewater:1", "docker.io/coracle/kvstore:0.2.0"],
  free: { cpu: 4000, memoryBytes: 8 * 2 ** 30 },
};
const isDefault = { "storageclass.kubernetes.io/is-default-class": "true" };
const good: ClusterFacts = {
  kubectl: "kubectl --context c",
  isEmbedded: false,
  version: { major: 1, minor: 26 },
  systems: [system],
  unknownKinds: [],
  missingRights: [],
  storageClasses: [{ metadata: { name: "fast", annotations: isDefault } }],
  nodes: [node],
  controllers: ["calico-node", "metallb-speaker"],
  hasLoadBalancer: false,
  ingressClasses: [{ metadata: { name: "nginx" } }],
  hasMetrics: true,
  dnsEndpoints: 2,
  apiPorts: [6444],
};

it("doctor reports nothing for a healthy cluster, nor for what it may not read", () => {
  expect(applyRules(clusterRules, good)).toEqual([]);
  const unread = { storageClasses: undefined, nodes: undefined, controllers: undefined, hasLoadBalancer: undefined };
  expect(applyRules(clusterRules, { ...good, ...unread, ingressClasses: undefined, dnsEndpoints: undefined })).toEqual(
    [],
  );
});

const founder = [
  { name: "INITIAL_CLUSTER_SIZE", value: "1" },
  { name: "PEERS_FILE", value: "/peers" },
];
const setWith = (container: object, volumeClaimTemplates = [{}]) => ({
  statefulSets: [
    {
      metadata: { name: "db" },
      spec: { replicas: 3, volumeClaimTemplates, template: { spec: { containers: [container] } } },
    },
  ],
});

it.each([
  [[], setWith({ readinessProbe: {} })],
  [["has no PVCs", "has no readiness probe"], setWith({}, [])],
  [["INITIAL_CLUSTER_SIZE=1"], setWith({ readinessProbe: {}, env: founder })],
  [["schedules no backups"], { lacksBackups: true }],
  [["reclaim policy Delete"], { unretainedVolumes: ["pv-1"] }],
])("doctor warns of these risks to a running system's data: %j", (expected, facts) => {
  const data = { namespace: "db", statefulSets: [], unretainedVolumes: [], lacksBackups: false, ...facts };
  expect(applyRules(clusterRules, { ...good, systems: [{ ...system, data }] })).toMatchObject(
    expected.map((text) => ({ level: "warning", what: expect.stringContaining(text) })),
  );
});

const running = (image: string, imagePullPolicy?: string) => {
  const template = { spec: { containers: [{ image, imagePullPolicy }] } };
  return [{ ...system, items: [item("CronJob", { jobTemplate: { spec: { template } } })] }];
};

it.each(["coracle/mezo:0.2.0", "blockchain-node:latest", "docker.io/starkgiwook/mojave-sequencer:latest"])(
  "doctor reports that %s would be pulled from Docker Hub",
  (image) => {
    const systems = running(image);
    const warning = { level: "warning", means: expect.stringContaining("Docker Hub") };
    expect(applyRules(clusterRules, { ...good, systems })).toMatchObject([
      { ...warning, level: "fault", what: `node n does not list the image ${image.replace("docker.io/", "")}` },
    ]);
    const [hasIt, listsNotAll] = [[image], Array.from({ length: 50 }, String)].map((images) => ({ ...node, images }));
    expect(applyRules(clusterRules, { ...good, systems, nodes: [node, hasIt] })).toMatchObject([warning]);
    expect(applyRules(clusterRules, { ...good, systems, nodes: [listsNotAll] })).toMatchObject([warning]);
    expect(applyRules(clusterRules, { ...good, systems, nodes: undefined })).toMatchObject([warning]);
    expect(applyRules(clusterRules, { ...good, systems, isEmbedded: true })).toEqual([]);
    expect(applyRules(clusterRules, { ...good, systems: running(image, "Never") })).toMatchObject([
      { level: "fault", means: expect.stringContaining("imagePullPolicy is Never") },
    ]);
  },
);

it.each(["whitewater:1", "coracle/kvstore:0.2.0", "registry.example/coracle/mezo:0.2.0", "redis:7-alpine"])(
  "doctor accepts the image %s, which is on the nodes or in its publisher's registry",
  (image) => expect(applyRules(clusterRules, { ...good, systems: running(image) })).toEqual([]),
);

const refused = (message: string) => [
  { ...system, refusals: [{ workload: "statefulset/db", namespace: "db", message }] },
];

it.each<[string, Partial<ClusterFacts>, RegExp, RegExp]>([
  ["fault", { version: { major: 1, minor: 20 } }, /is 1\.20/, /upgrade/],
  ["fault", { unknownKinds: [{ system: "db", message: "no kind Ring" }] }, /no kind Ring/, /install/],
  ["fault", { missingRights: ["create pods in db"] }, /may not create pods in db/, /clusterrolebinding/],
  [
    "fault",
    { storageClasses: [{ metadata: { name: "slow" } }] },
    /no storage class is the default/,
    /patch storageclass slow/,
  ],
  ["fault", { storageClasses: [] }, /no storage class$/, /provisioner/],
  ["warning", { controllers: ["flannel", "metallb-speaker"] }, /enforces NetworkPolicies/, /Calico/],
  ["fault", { apiPorts: [16443] }, /port 16443/, /networkpolicy\.yaml/],
  ["warning", { controllers: ["calico-node"] }, /load balancers/, /port-forward/],
  ["warning", { ingressClasses: [{ metadata: { name: "traefik" } }] }, /classes are traefik/, /ingressClassName/],
  ["warning", { hasMetrics: false }, /metrics API/, /metrics-server/],
  ["fault", { dnsEndpoints: 0 }, /DNS has no ready pod/, /k8s-app=kube-dns/],
  ["warning", { nodes: [{ ...node, architecture: "riscv64" }] }, /riscv64/, /images/],
  ["fault", { nodes: [{ ...node, isSchedulable: false }] }, /no node takes pods/, /describe nodes/],
  [
    "fault",
    { nodes: [{ ...node, free: { cpu: 1000, memoryBytes: 2 ** 33 } }] },
    /asks for 1\.5 cores.*1\.0 cores/,
    /add a node/,
  ],
  [
    "fault",
    { systems: refused('violates PodSecurity "restricted:latest"') },
    /refused in db/,
    /label namespace db pod-security/,
  ],
  ["fault", { systems: refused("exceeded quota: small") }, /exceeded quota/, /edit resourcequota -n db/],
  [
    "fault",
    { systems: [{ ...system, isUp: true, unready: ["pod db/db-0 is not ready: x"] }] },
    /db-0 is not ready/,
    /events/,
  ],
  ["fault", { systems: [{ ...system, isUp: true, unready: ["3 Insufficient cpu."] }] }, /cpu/, /coracle down/],
])("doctor reports a %s for a cluster with %j", (level, change, what, fix) => {
  expect(applyRules(clusterRules, { ...good, ...change })).toEqual([
    { level, what: expect.stringMatching(what), means: expect.any(String), fix: expect.stringMatching(fix) },
  ]);
});

const machine: MachineFacts = {
  nodeVersion: "v26.0.0",
  platform: "linux",
  kubectl: "v1",
  home: "/h",
  freeBytes: 2 ** 34,
  freeMemoryBytes: 2 ** 32,
  hasLoopbackRange: true,
  hasLoopback: true,
  hasProc: true,
  hasNamespaces: true,
  isRestrictedByAppArmor: false,
  takenPorts: [],
};

it.each<[Partial<MachineFacts>, RegExp]>([
  [{ nodeVersion: "v24.16.0" }, /v24\.16\.0/],
  [{ kubectl: undefined }, /kubectl/],
  [{ freeBytes: 2 ** 27 }, /128 MiB are free for \/h/],
  [{ freeMemoryBytes: 2 ** 28 }, /256 MiB of memory/],
  [{ hasLoopbackRange: false }, /127\.10\.0\.1/],
  [{ hasLoopbackRange: false, hasNamespaces: false }, /names for its ports/],
  [{ hasLoopback: false, hasLoopbackRange: false }, /can't listen on 127\.0\.0\.1/],
  [{ hasProc: false }, /no \/proc/],
  [{ hasNamespaces: false }, /namespaces/],
  [{ takenPorts: [5555] }, /127\.0\.0\.1:5555/],
])("doctor reports one finding for a machine with %j", (change, what) => {
  expect(applyRules(machineRules, machine)).toEqual([]);
  expect(applyRules(machineRules, { ...machine, ...change })).toMatchObject([{ what: expect.stringMatching(what) }]);
});

it.each([
  ["250m", 0.25],
  ["2", 2],
  ["1.5Gi", 1.5 * 2 ** 30],
  ["12e6", 12e6],
  [undefined, 0],
  ["many", 0],
  ["1000000000n", 1],
  ["1000000u", 1],
  ["1Ei", 2 ** 60],
  ["5E-1", 0.5],
])("parses the Kubernetes quantity %s", (text, value) => expect(quantity(text)).toBe(value));

it.each(await systemNames())("the guide gives the CPU and memory that %s requests", async (name) => {
  const objects = await readManifests((await findSystem(name)).manifests);
  const { cpu, memoryBytes } = totalRequests({ items: objects.map((object) => ({ object }) as DeployedObject) });
  const guide = readFileSync(join(root, "docs/operate/install.md"), "utf8");
  const [, cores, gib] = new RegExp(`^\\| ${name} \\| \\d+ \\| (\\S+) \\| (\\S+) GiB`, "m").exec(guide) ?? [];
  expect(Number(cores)).toBeCloseTo(cpu / 1000, 1);
  expect(Number(gib)).toBeCloseTo(memoryBytes / 2 ** 30, 1);
});

it.each([
  ["1", [], [{ level: "warning", fix: expect.stringContaining("coracle down") }]],
  ["2", [], []],
  ["1", [{ metadata: { name: "db-0" } }], []],
])("up warns only of a new system that does not fit: %s cores, pods %j", async (cpu, pods, findings) => {
  const nodes = [{ status: { allocatable: { cpu, memory: "8Gi" } } }];
  const kube = { list: async (kind: unknown) => ({ items: kind === resources.pods ? pods : nodes }) };
  expect(await inspectCapacity({ kube, system, items: system.items } as never)).toMatchObject(findings);
});

it("up finds its image on a node that also lists one without names", async () => {
  const image = "docker.io/coracle/kvstore:0.2.0";
  const nodes = [{ status: { images: [{ names: null }, { names: [image] }] } }];
  const kube = { list: async () => ({ items: nodes }), raw: () => Promise.reject(new RangeError("not served")) };
  expect(await inspectImages({ kube, items: running(image)[0]?.items } as never)).toEqual([]);
});

it("doctor warns a store's user if pods have public addresses", () => {
  const systems = [{ ...system, name: "kvstore" }];
  const check = (podRanges: string[]) => clusterRules.publicPods({ ...good, systems, nodes: [{ ...node, podRanges }] });
  expect(check(["10.244.0.0/24", "fd00::/64"])).toEqual([]);
  expect(check(["10.244.0.0/24", "2001:db8::/64"])).toMatchObject({ what: expect.stringContaining("2001:db8::/64") });
});

it("names AppArmor's sysctl where that forbids user namespaces", () => {
  const facts = { ...machine, hasNamespaces: false, isRestrictedByAppArmor: true };
  expect(machineRules.namespaces(facts)).toMatchObject({ fix: expect.stringContaining("apparmor_restrict") });
});
