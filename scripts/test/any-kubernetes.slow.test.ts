/** Checks every manifest of every system against the rules that the operator of a strict cluster would apply. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { mkdtemp, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { program, root } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { parseAllDocuments } from "yaml";

// biome-ignore lint/suspicious/noExplicitAny: objects of many kinds, looked at here and there
type Manifest = any;

const objectsIn = (folder: string): Manifest[] =>
  readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return objectsIn(path);
    if (!entry.name.endsWith(".yaml")) return [];
    return parseAllDocuments(readFileSync(path, "utf8")).map((document) => document.toJS({ maxAliasCount: 1000 }));
  });

const systems = readdirSync(join(root, "systems"));
const folders = systems
  .map((name) => `systems/${name}/k8s`)
  .flatMap((folder) => {
    const variants = readdirSync(join(root, folder)).map((name) => `${folder}/${name}`);
    const own = variants.filter((variant) => existsSync(join(root, variant, "Kustomization")));
    return own.length > 0 ? own : [folder];
  });

const podOf = ({ spec }: Manifest): Manifest => (spec?.jobTemplate?.spec ?? spec)?.template;
const matches = ({ matchLabels = {}, matchExpressions = [] }: Manifest, labels: Manifest): boolean =>
  matchExpressions.length === 0 && Object.entries(matchLabels).every(([key, value]) => labels[key] === value);

const kubectl = program("kubectl");

it.runIf(kubectl).each(["aws", "aws-auto-mode", "azure", "google-cloud"])(
  "all volumes get the storage of %s, and stores admit a mesh",
  async (cloud) => {
    const folder = await mkdtemp(join(await realpath(tmpdir()), "clouds-"));
    try {
      const way = relative(folder, root);
      const resources = folders
        .map((name) => join(way, name))
        .filter((name) => !/whitewater.*(api|container)/.test(name));
      const overlay = { resources, components: [join(way, "clouds", cloud), join(way, "clouds/istio")] };
      await writeFile(join(folder, "kustomization.yaml"), JSON.stringify(overlay));
      const { stdout } = await promisify(execFile)("kubectl", ["kustomize", folder], { maxBuffer: 2 ** 24 });
      const objects: Manifest[] = parseAllDocuments(stdout).map((document) => document.toJS());
      const claims = objects.flatMap(({ kind, spec }) =>
        kind === "PersistentVolumeClaim"
          ? [spec]
          : (spec?.volumeClaimTemplates ?? []).map((claim: Manifest) => claim.spec),
      );
      expect(stdout.includes("provisioner: ebs.csi.eks.amazonaws.com")).toBe(cloud === "aws-auto-mode");
      const inMesh = objects.filter((object) => JSON.stringify(object).includes('"port":15012'));
      expect(inMesh.map(({ metadata }) => metadata.name).sort()).toEqual([
        "kvstore-backup-netpol",
        "kvstore-netpol",
        "whitewater-netpol",
      ]);
      expect(claims.length).toBeGreaterThan(10);
      for (const { storageClassName } of claims) expect(storageClassName).toBe("coracle-storage");
    } finally {
      await rm(folder, { recursive: true });
    }
  },
);

it.each(systems)("no Role of %s reaches into pods or workloads that it does not name, such as the guard", (system) => {
  const rules = ["k8s", "rollout-guard"]
    .map((name) => join(root, "systems", system, name))
    .filter(existsSync)
    .flatMap(objectsIn)
    .flatMap(({ rules = [] }) => rules);
  const unnamed = rules
    .filter(({ resourceNames }) => !resourceNames)
    .flatMap(({ verbs, resources }) => verbs.map((verb: string) => `${verb} ${resources}`));
  const harmless = /^(get|list|watch) (pods|statefulsets|persistentvolumeclaims)$|^create (leases|events)$/;
  expect(rules.length).toBeGreaterThan(0);
  expect(unnamed.filter((right) => !harmless.test(right))).toEqual([]);
});

describe.each(folders)("%s", (folder) => {
  const objects = objectsIn(join(root, folder));
  const pods = objects.map(podOf).filter(Boolean);
  const ofKind = (kind: string): Manifest[] => objects.filter((object) => object.kind === kind);
  const policies = ofKind("NetworkPolicy");

  it("names the kind of each claim template, which Argo CD would otherwise take for a drift", () => {
    for (const claim of ofKind("StatefulSet").flatMap(({ spec }) => spec.volumeClaimTemplates ?? []))
      expect(claim).toMatchObject({ apiVersion: "v1", kind: "PersistentVolumeClaim" });
  });

  it("tells members their namespace, since a restored token of the witness names the original's", () => {
    for (const { env = [], volumeMounts = [] } of pods.flatMap(({ spec }) => spec.containers)) {
      if (!volumeMounts.some(({ name }: Manifest) => name === "witness-token")) continue;
      const namespace = env.find(({ name }: Manifest) => /^(POD_)?NAMESPACE$/.test(name));
      expect(namespace?.valueFrom).toEqual({ fieldRef: { fieldPath: "metadata.namespace" } });
    }
  });

  it("runs pods that meet the `restricted` Pod Security Standard, with a read-only root file system", () => {
    expect(pods.length).toBeGreaterThan(0);
    for (const { spec } of pods) {
      expect(spec.securityContext).toMatchObject({ runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } });
      expect(spec.securityContext.runAsUser).toBeGreaterThan(0);
      for (const key of ["hostNetwork", "hostPID", "hostIPC"]) expect(spec).not.toHaveProperty(key);
      const kinds = (spec.volumes ?? []).flatMap((volume: Manifest) => Object.keys(volume)).sort();
      expect(["name", "configMap", "secret", "emptyDir", "projected", "persistentVolumeClaim"]).toEqual(
        expect.arrayContaining(kinds),
      );
      for (const { name, securityContext, ports = [] } of [...(spec.initContainers ?? []), ...spec.containers]) {
        const wanted = {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ["ALL"] },
        };
        expect(securityContext, name).toEqual(wanted);
        for (const port of ports) expect(port).not.toHaveProperty("hostPort");
      }
    }
  });

  it("requests resources that fit a small node, and names no storage class", () => {
    for (const { spec } of pods)
      for (const { resources, imagePullPolicy } of [...(spec.initContainers ?? []), ...spec.containers]) {
        expect(resources.requests.cpu).toMatch(/^([1-9]\d?|[1-3]\d\d|400)m$/);
        expect(resources.requests.memory).toMatch(/^(16|64|128|256|512)Mi$/);
        expect(imagePullPolicy).toBe("IfNotPresent");
      }
    expect(JSON.stringify(objects)).not.toContain("storageClassName");
  });

  it("lets every node be drained, however far a set was scaled down", () => {
    for (const { spec } of ofKind("PodDisruptionBudget")) {
      expect(spec).toMatchObject({ maxUnavailable: 1, unhealthyPodEvictionPolicy: "AlwaysAllow" });
      expect(spec).not.toHaveProperty("minAvailable");
    }
  });

  it("has only TCP load balancers without session affinity, which every cloud supports", () => {
    for (const { spec } of ofKind("Service").filter(({ spec }) => spec.type === "LoadBalancer")) {
      expect(spec).not.toHaveProperty("sessionAffinity");
      for (const { protocol = "TCP" } of spec.ports) expect(protocol).toBe("TCP");
    }
  });

  it("has a NetworkPolicy for every pod, so that it works under default-deny", () => {
    for (const { metadata } of pods) {
      const own = policies.filter(({ spec }) => matches(spec.podSelector, metadata.labels));
      expect(own, JSON.stringify(metadata.labels)).toHaveLength(1);
      expect(own[0].spec.policyTypes).toEqual(["Ingress", "Egress"]);
    }
  });

  it("uses port numbers in NetworkPolicies, since not every CNI knows names, and allows both DNS ports", () => {
    const rules = policies.flatMap(({ spec }) => [...(spec.ingress ?? []), ...(spec.egress ?? [])]);
    for (const { ports = [] } of rules) {
      for (const { port } of ports) expect(port).toEqual(expect.any(Number));
      const numbers = ports.map(({ port, protocol = "TCP" }: Manifest) => `${port}/${protocol}`);
      // OpenShift's DNS listens on 5353 behind its Service, and policies apply to the port behind the Service.
      if (numbers.includes("53/UDP")) expect(numbers).toEqual(["53/UDP", "53/TCP", "5353/UDP", "5353/TCP"]);
    }
  });
});
