/**
 * The three variants keep the names of the Kubernetes guide that they follow, and differ only in how pods find each
 * other.
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { parseAllDocuments } from "yaml";

// biome-ignore lint/suspicious/noExplicitAny: manifests are looked at from outside, as YAML.
type Manifest = any;

const VARIANTS = ["dns-srv", "kubernetes-api", "init-container"] as const;
type Variant = (typeof VARIANTS)[number];

const parse = (path: string): Manifest[] =>
  parseAllDocuments(readFileSync(path, "utf8"))
    .map((document) => document.toJS())
    .filter(Boolean);
const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const { version } = JSON.parse(readFileSync(at("../package.json"), "utf8"));
const ours = (variant: Variant): Manifest[] =>
  readdirSync(at(`../k8s/${variant}`))
    .filter((name) => name.endsWith(".yaml"))
    .flatMap((name) => parse(at(`../k8s/${variant}/${name}`)));
const guides = (variant: Variant): Manifest[] => parse(at(`data/seed/${variant}.yaml`));
const find = (objects: readonly Manifest[], kind: string, name: string): Manifest =>
  objects.find((object) => object.kind === kind && object.metadata.name === name);

it.each(VARIANTS)("%s has every object of the guide, with its environment, labels, ports and rules", (variant) => {
  const objects = ours(variant);
  for (const wanted of guides(variant)) {
    const found = find(objects, wanted.kind, wanted.metadata.name);
    expect(found, `${wanted.kind} ${wanted.metadata.name}`).toBeDefined();
    expect(found.metadata.namespace).toBe("default");
    // A service mesh routes only the declared ports of a headless Service.
    if (wanted.spec?.clusterIP === "None") wanted.spec.ports.push({ name: "etcd", port: 2379 });
    if (wanted.kind !== "StatefulSet") {
      expect(found).toMatchObject({ ...wanted, metadata: {} });
      continue;
    }
    expect(found.spec).toMatchObject({
      replicas: 5,
      serviceName: wanted.spec.serviceName,
      selector: wanted.spec.selector,
    });
    const [container, wantedContainer] = [found, wanted].map((set) => set.spec.template.spec.containers[0]);
    expect(container).toMatchObject({
      name: wantedContainer.name,
      image: `whitewater:${version}`,
      imagePullPolicy: "IfNotPresent",
    });
    expect(container.env).toEqual(expect.arrayContaining(wantedContainer.env));
    expect(container.ports).toEqual(expect.arrayContaining(wantedContainer.ports));
    expect(found.spec.template.metadata.labels).toEqual(wanted.spec.template.metadata.labels);
    expect(found.spec.template.spec.serviceAccountName).toBe("whitewater");
    const inits = (set: Manifest) => (set.spec.template.spec.initContainers ?? []).map(({ name }: Manifest) => name);
    expect(inits(found)).toEqual(inits(wanted));
  }
});

/** Returns a variant without the parts that differ between the guide's options. */
function common(variant: Variant): Manifest[] {
  return ours(variant)
    .filter(({ kind, metadata }) => kind !== "ServiceAccount" && !/^whitewater-(pod|scale)-reader/.test(metadata.name))
    .map((object) => {
      if (object.kind !== "StatefulSet") return object;
      const pod = object.spec.template.spec;
      const [container] = pod.containers;
      container.env = container.env.filter(({ name }: Manifest) =>
        ["DATA_DIR", "QUOTA_MIB", "MEMORY_LIMIT_MIB", "RENDEZVOUS", "MEMBERS_SECRET", "MEMBERS_SECRET_FILE"].includes(
          name,
        ),
      );
      container.volumeMounts = container.volumeMounts.filter(({ name }: Manifest) => name !== "config");
      pod.volumes = pod.volumes.filter(({ name }: Manifest) => name !== "config");
      delete pod.initContainers;
      return object;
    });
}

it("the manifests of the three discovery variants are otherwise identical", () => {
  expect(common("kubernetes-api")).toEqual(common("dns-srv"));
  expect(common("init-container")).toEqual(common("dns-srv"));
});

it.each(VARIANTS)("%s lets its pods fill in the members' secret, and do nothing else with Secrets", (variant) => {
  const objects = ours(variant);
  expect(find(objects, "Secret", "whitewater-members").data).toBeUndefined();
  const rules = objects.flatMap(({ kind, rules }) => (kind === "Role" ? rules : []));
  expect(rules.filter(({ resources }) => resources.includes("secrets"))).toEqual([
    { apiGroups: [""], resources: ["secrets"], resourceNames: ["whitewater-members"], verbs: ["get", "update"] },
  ]);
});

it.each(VARIANTS)("%s runs as non-root, without capabilities, on a read-only root file system", (variant) => {
  const { spec } = find(ours(variant), "StatefulSet", "whitewater");
  const pod = spec.template.spec;
  expect(spec.podManagementPolicy).toBe("Parallel");
  expect(pod.securityContext.runAsNonRoot).toBe(true);
  for (const container of [...pod.containers, ...(pod.initContainers ?? [])]) {
    expect(container.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    });
    expect(container.resources.limits.memory).toBeDefined();
  }
  expect(Object.keys(pod.containers[0])).toEqual(
    expect.arrayContaining(["startupProbe", "livenessProbe", "readinessProbe"]),
  );
  expect(find(ours(variant), "Service", "whitewater-headless").spec.publishNotReadyAddresses).toBe(true);
});
