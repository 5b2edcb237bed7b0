/** Tests Kubernetes' warnings about objects that it accepts. */

import { expect, it } from "vitest";
import { violationsOf } from "../../src/machinery/pod-spec/security-checks.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { warningsOf as warningsOfKind } from "../../src/machinery/write/strategy.ts";
import { descriptor, openTestRegistry, pod as podNamed, resourceInfoOf } from "./support.ts";

const warningsOf = (key: string, object: ApiObject, old?: ApiObject) =>
  warningsOfKind(resourceInfoOf(key).strategy, object, old);

const pod = {
  metadata: { annotations: { "seccomp.security.alpha.kubernetes.io/pod": "runtime/default" } },
  spec: {
    nodeSelector: { "beta.kubernetes.io/os": "linux" },
    containers: [
      {
        name: "a",
        env: [
          { name: "A", value: "1" },
          { name: "A", value: "$(A)2" },
          { name: "A", value: "3" },
        ],
        ports: [{ containerPort: 80 }, { containerPort: 80 }, { containerPort: 80, hostPort: 8080 }],
        resources: { requests: { memory: "500m" }, limits: { memory: "1Gi" } },
      },
    ],
    volumes: [{ name: "g", glusterfs: {} }],
  },
};
const ofPod = [
  'spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead',
  'metadata.annotations[seccomp.security.alpha.kubernetes.io/pod]: non-functional in v1.27+; use the "seccompProfile" field instead',
  "spec.volumes[0].glusterfs: deprecated in v1.25, non-functional in v1.26+",
  'spec.containers[0].resources.requests[memory]: fractional byte value "500m" is invalid, must be an integer',
  'spec.containers[0].env[2]: hides previous definition of "A", which may be dropped when using apply',
  "spec.containers[0].ports[1]: duplicate port definition with spec.containers[0].ports[0]",
  "spec.containers[0].ports[2]: overlapping port definition with spec.containers[0].ports[0]",
  "spec.containers[0].ports[2]: overlapping port definition with spec.containers[0].ports[1]",
];

it("the API server warns about questionable settings of a pod", () => expect(warningsOf("pods", pod)).toEqual(ofPod));

it("the API server warns about a pod template, and not again while it is unchanged", () => {
  const job = { spec: { template: pod } };
  expect(warningsOf("jobs.batch", job)).toEqual(
    ofPod.map((text) => text.replace(/\b(spec|metadata)\./g, "spec.template.$1.")),
  );
  expect(warningsOf("jobs.batch", { ...job, metadata: { labels: {} } }, job)).toEqual([]);
});

it("the API server warns about duplicate ports, up to a limit", () => {
  const ports = Array.from({ length: 100_000 }, () => ({ containerPort: 80 }));
  expect(warningsOf("pods", { spec: { containers: [{ name: "a", ports }] } }).length).toBe((200 * 199) / 2);
});

it("the API server warns about volumes that this cluster can't mount", () => {
  const volumes = [
    { name: "i", csi: { driver: "a" } },
    { name: "e", emptyDir: {} },
  ];
  expect(warningsOf("pods", { spec: { containers: [], volumes } })).toEqual([
    "spec.volumes[0].csi: this cluster can't mount such a volume, so the pod will not start",
  ]);
});

it("the API server warns about affinity terms and spread constraints with a null labelSelector", () => {
  const term = { topologyKey: "zone" };
  const affinity = {
    podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ ...term, labelSelector: {} }, term] },
    podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, podAffinityTerm: term }] },
  };
  const told = "a null labelSelector results in matching no pod";
  expect(warningsOf("pods", { spec: { containers: [], affinity, topologySpreadConstraints: [term] } })).toEqual([
    `spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[1].labelSelector: ${told}`,
    `spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm.labelSelector: ${told}`,
    `spec.topologySpreadConstraints[0].labelSelector: ${told}`,
  ]);
});

it("the API server warns about capabilities and sysctls, which no container gets", () => {
  const container = (name: string, capabilities: object) => ({ name, securityContext: { capabilities } });
  const containers = [container("a", { drop: ["ALL"] }), container("b", { add: ["NET_ADMIN"] })];
  const securityContext = { sysctls: [{ name: "net.core.somaxconn", value: "1024" }] };
  expect(warningsOf("pods", { spec: { containers, securityContext } })).toEqual([
    "spec.securityContext.sysctls: this cluster stores the field, but it has no effect",
    "spec.containers[1].securityContext.capabilities.add: this cluster stores the field, but it has no effect",
  ]);
});

it("the API server warns about deprecated or ineffective fields of kinds other than pods", () => {
  expect(warningsOf("services", { spec: { externalIPs: ["010.0.0.1", "10.0.0.10"] } })).toEqual([
    'spec.externalIPs[0]: non-standard IP address "010.0.0.1" will be considered invalid in a future Kubernetes release: use "10.0.0.1"',
    "spec.externalIPs: this cluster stores the field, but it has no effect",
  ]);
  const metadata = { annotations: { "kubernetes.io/ingress.class": "nginx" } };
  expect(warningsOf("ingresses.networking.k8s.io", { metadata, spec: {} })).toEqual([
    "annotation \"kubernetes.io/ingress.class\" is deprecated, please use 'spec.ingressClassName' instead",
  ]);
  expect(warningsOf("persistentvolumes", { spec: { persistentVolumeReclaimPolicy: "Retain" } })).toEqual([]);
});

const secured = (ofPod, ofContainer = {}) => ({
  securityContext: ofPod,
  containers: [{ name: "c", securityContext: ofContainer }],
});
const detailOf = (spec, level, reason) => violationsOf(spec, level).find((each) => each.reason === reason)?.detail;

it("the restricted level refuses a pod's runAsNonRoot=false, even if its containers override it", () => {
  const spec = secured({ runAsNonRoot: false }, { runAsNonRoot: true });
  expect(detailOf(spec, "restricted", "runAsNonRoot != true")).toBe(
    "pod must not set securityContext.runAsNonRoot=false",
  );
});

it.each([
  ["runAsNonRoot != true", { runAsNonRoot: false }],
  ["runAsUser=0", { runAsUser: 0 }],
  ["seccompProfile", { seccompProfile: { type: "Unconfined" } }],
])("the violation %s names the pod and its containers in one phrase", (reason, settings) => {
  expect(detailOf(secured(settings, settings), "restricted", reason)).toMatch(/^pod and container "c" must not set /);
});

it.each(["baseline", "restricted"])("the %s level refuses unsafe sysctls and an unmasked /proc", (level) => {
  const sysctls = ["net.core.somaxconn", "net.ipv4.tcp_rmem", "kernel.msgmax"].map((name) => ({ name, value: "1" }));
  const spec = secured({ sysctls }, { procMount: "Unmasked" });
  expect(detailOf(spec, level, "forbidden sysctls")).toBe("net.core.somaxconn, kernel.msgmax");
  expect(detailOf(spec, level, "procMount")).toBe('container "c" must not set securityContext.procMount to "Unmasked"');
  expect(detailOf(secured({}, { procMount: "Default" }), level, "procMount")).toBeUndefined();
});

it("only the baseline level allows an unmasked /proc in a user namespace", () => {
  const spec = { ...secured({}, { procMount: "Unmasked" }), hostUsers: false };
  expect(violationsOf(spec, "baseline")).toEqual([]);
  expect(detailOf(spec, "restricted", "procMount")).toBeDefined();
});

/** Creates a pod, then sets the Pod Security level of its namespace. Returns a function that patches the pod. */
async function podUnder(mode: string, level: string) {
  const registry = await openTestRegistry();
  await registry.create("pods", podNamed("x"));
  const labels = { [`pod-security.kubernetes.io/${mode}`]: level };
  await registry.patch(descriptor(registry, "namespaces"), "", "default", "merge", { metadata: { labels } }, {});
  return (spec: ApiObject, subresource?: string) =>
    registry.patch(descriptor(registry, "pods"), "default", "x", "strategic", { spec }, { subresource });
}

it("Pod Security refuses a privileged ephemeral container, or warns of it, and admits an ordinary one", async () => {
  const debug = (privileged: boolean) => ({
    ephemeralContainers: [{ name: "debug", image: "busybox", securityContext: { privileged } }],
  });
  const why = '"baseline:latest": privileged (container "debug" must not set securityContext.privileged=true)';
  const enforced = await podUnder("enforce", "baseline");
  await expect(enforced(debug(true), "ephemeralcontainers")).rejects.toThrow(`violates PodSecurity ${why}`);
  expect((await enforced(debug(false), "ephemeralcontainers")).warnings).toEqual([]);
  const warned = await podUnder("warn", "baseline");
  expect((await warned(debug(true), "ephemeralcontainers")).warnings).toEqual([`would violate PodSecurity ${why}`]);
});

it("Pod Security checks an existing pod again when its image changes, but not when its deadline does", async () => {
  const patch = await podUnder("enforce", "restricted");
  expect((await patch({ activeDeadlineSeconds: 60 })).warnings).toEqual([]);
  await expect(patch({ containers: [{ name: "main", image: "alpine" }] })).rejects.toThrow("violates PodSecurity");
});
