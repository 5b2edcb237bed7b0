/** Kinds of which the list asks that they can be written and read in all ways. */
import { eventually } from "@coracle/testing";
import { expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { type Kind, walkKind } from "./lifecycle.ts";
import { podSpec } from "./objects.ts";
import { call, must, namespace, unique, useServer, waitFor } from "./server.ts";

useServer();

const storage = { groupVersion: "storage.k8s.io/v1" };
const devices = { groupVersion: "resource.k8s.io/v1" };
const networking = { groupVersion: "networking.k8s.io/v1" };
let block = 0;

/** Addresses outside the range of the cluster. */
const address = () => `10.250.${(process.pid >> 2) % 250}.${1 + (block++ % 250)}`;
const deviceClaim = { devices: { requests: [{ name: "r", exactly: { deviceClassName: "walk.example.com" } }] } };
const hasPort = { ports: [{ port: 80 }] };
const volume = {
  capacity: { storage: "1Gi" },
  accessModes: ["ReadWriteOnce"],
  hostPath: { path: "/tmp" },
  storageClassName: "walk",
};

const rows: readonly (readonly [string, Kind])[] = [
  [
    "EndpointSlice API",
    {
      groupVersion: "discovery.k8s.io/v1",
      plural: "endpointslices",
      isNamespaced: true,
      fields: () => ({
        addressType: "IPv4",
        endpoints: [{ addresses: ["10.1.2.3"] }],
        ports: [{ name: "a", port: 80 }],
      }),
    },
  ],
  [
    "Endpoint resource lifecycle",
    {
      groupVersion: "v1",
      plural: "endpoints",
      isNamespaced: true,
      fields: () => ({ subsets: [{ addresses: [{ ip: "10.0.0.24" }], ports: [{ name: "http", port: 80 }] }] }),
    },
  ],
  [
    "Ingress API",
    {
      ...networking,
      plural: "ingresses",
      isNamespaced: true,
      fields: () => ({ spec: { defaultBackend: { service: { name: "default-backend", port: { number: 80 } } } } }),
      status: { loadBalancer: { ingress: [{ ip: "169.1.1.1" }] } },
    },
  ],
  [
    "IngressClass API",
    { ...networking, plural: "ingressclasses", fields: () => ({ spec: { controller: "example.com/controller" } }) },
  ],
  [
    "IPAddress API",
    {
      ...networking,
      plural: "ipaddresses",
      name: address,
      fields: () => ({ spec: { parentRef: { resource: "services", namespace: "default", name: "walk" } } }),
    },
  ],
  [
    "ServiceCIDR API",
    {
      ...networking,
      plural: "servicecidrs",
      fields: () => ({ spec: { cidrs: [`${address()}/32`] } }),
      subresources: ["status"],
    },
  ],
  [
    "Service, deletes a collection of services",
    {
      groupVersion: "v1",
      plural: "services",
      isNamespaced: true,
      fields: () => ({ spec: hasPort }),
    },
  ],
  [
    "Service, complete ServiceStatus lifecycle",
    {
      groupVersion: "v1",
      plural: "services",
      isNamespaced: true,
      fields: () => ({ spec: { ...hasPort, type: "LoadBalancer" } }),
      status: { loadBalancer: { ingress: [{ ip: "203.0.113.1" }] } },
    },
  ],
  [
    "ConfigMap lifecycle",
    { groupVersion: "v1", plural: "configmaps", isNamespaced: true, fields: () => ({ data: { a: "b" } }) },
  ],
  [
    "Secret patching",
    { groupVersion: "v1", plural: "secrets", isNamespaced: true, fields: () => ({ stringData: { a: "b" } }) },
  ],
  [
    "lease API should be available",
    {
      groupVersion: "coordination.k8s.io/v1",
      plural: "leases",
      isNamespaced: true,
      fields: () => ({ spec: { holderIdentity: "holder", leaseDurationSeconds: 30, leaseTransitions: 0 } }),
    },
  ],
  [
    "Node, resource lifecycle",
    { groupVersion: "v1", plural: "nodes", fields: () => ({ spec: { unschedulable: true } }) },
  ],
  [
    "PodTemplate lifecycle",
    {
      groupVersion: "v1",
      plural: "podtemplates",
      isNamespaced: true,
      fields: () => ({ template: { spec: podSpec() } }),
    },
  ],
  [
    "RuntimeClass API",
    { groupVersion: "node.k8s.io/v1", plural: "runtimeclasses", fields: () => ({ handler: "walk" }) },
  ],
  ["CRUD operations for deviceclasses", { ...devices, plural: "deviceclasses", fields: () => ({ spec: {} }) }],
  [
    "CRUD operations for resourceclaims",
    {
      ...devices,
      plural: "resourceclaims",
      isNamespaced: true,
      fields: () => ({ spec: deviceClaim }),
      subresources: ["status"],
    },
  ],
  [
    "CRUD operations for resourceclaimtemplates",
    {
      ...devices,
      plural: "resourceclaimtemplates",
      isNamespaced: true,
      fields: () => ({ spec: { spec: deviceClaim } }),
    },
  ],
  [
    "CRUD operations for resoureslices",
    {
      ...devices,
      plural: "resourceslices",
      fields: (name) => ({
        spec: { driver: "dra.example.com", nodeName: name, pool: { name, generation: 1, resourceSliceCount: 1 } },
      }),
    },
  ],
  ["CSIDriver, lifecycle", { ...storage, plural: "csidrivers", fields: () => ({ spec: { attachRequired: false } }) }],
  ["CSINode, lifecycle", { ...storage, plural: "csinodes", fields: () => ({ spec: { drivers: [] } }) }],
  [
    "CSIStorageCapacity API",
    {
      ...storage,
      plural: "csistoragecapacities",
      isNamespaced: true,
      fields: () => ({ storageClassName: "walk" }),
    },
  ],
  [
    "StorageClass, lifecycle",
    { ...storage, plural: "storageclasses", fields: () => ({ provisioner: "e2e-fake-provisioner" }) },
  ],
  [
    "VolumeAttachment, lifecycle",
    {
      ...storage,
      plural: "volumeattachments",
      fields: () => ({
        spec: { attacher: "e2e.example.com", nodeName: "walk", source: { persistentVolumeName: "walk" } },
      }),
    },
  ],
  [
    "VolumeAttachment, apply changes to a volumeattachment status",
    {
      ...storage,
      plural: "volumeattachments",
      fields: () => ({
        spec: { attacher: "e2e.example.com", nodeName: "walk", source: { persistentVolumeName: "walk" } },
      }),
      status: { attached: true },
    },
  ],
  [
    "VolumeAttributesClass, lifecycle",
    {
      ...storage,
      plural: "volumeattributesclasses",
      fields: () => ({ driverName: "e2e.example.com", parameters: { a: "b" } }),
    },
  ],
  [
    "PersistentVolumes(Claims), lifecycle",
    { groupVersion: "v1", plural: "persistentvolumes", fields: () => ({ spec: volume }) },
  ],
  [
    "PersistentVolumes(Claims), apply changes to a pv/pvc status",
    {
      groupVersion: "v1",
      plural: "persistentvolumes",
      fields: () => ({ spec: volume }),
      status: { reason: "walk", message: "seen" },
    },
  ],
  [
    "PersistentVolumeClaims, lifecycle and status",
    {
      groupVersion: "v1",
      plural: "persistentvolumeclaims",
      isNamespaced: true,
      fields: () => ({
        spec: {
          accessModes: ["ReadWriteOnce"],
          storageClassName: "none-such",
          resources: { requests: { storage: "1Gi" } },
        },
      }),
      status: { conditions: [{ type: "Walked", status: "True", reason: "Walk", message: "seen" }] },
    },
  ],
  [
    "CSIInlineVolumes should support Pods with inline volumes",
    {
      groupVersion: "v1",
      plural: "pods",
      isNamespaced: true,
      fields: () => ({
        spec: podSpec(
          {},
          { nodeSelector: { none: "such" }, volumes: [{ name: "v", csi: { driver: "e2e.example.com" } }] },
        ),
      }),
    },
  ],
  [
    "Pods, delete a collection",
    {
      groupVersion: "v1",
      plural: "pods",
      isNamespaced: true,
      fields: () => ({ spec: podSpec({}, { nodeSelector: { none: "such" } }) }),
    },
  ],
];

it.each(rows)("%s", async (_, kind) => await walkKind(kind));

it.each([
  ["Event, manage lifecycle of an Event", "v1", "message", {}],
  [
    "New Event resource lifecycle, testing a single event",
    "events.k8s.io/v1",
    "note",
    {
      eventTime: "2026-01-01T00:00:00.000000Z",
      reportingController: "walk",
      reportingInstance: "i",
      action: "Do",
      type: "Normal",
    },
  ],
])("%s", async (_, groupVersion, text, fields) => {
  const space = await namespace();
  const root = `${groupVersion.includes("/") ? "/apis" : "/api"}/${groupVersion}`;
  const path = `${root}/namespaces/${space}/events`;
  const about = { kind: "Pod", namespace: space, name: "walked" };
  const make = (name: string) => ({
    metadata: { name, labels: { walk: space } },
    ...(groupVersion === "v1" ? { involvedObject: about } : { regarding: about }),
    reason: "Test",
    [text]: "first",
    ...fields,
  });
  for (const name of ["a", "b", "c"]) await must("POST", path, make(name));
  const list = async (): Promise<readonly ApiObject[]> =>
    (await must("GET", `${root}/events?labelSelector=walk%3D${space}`)).items;
  expect(await list()).toHaveLength(3);
  expect((await must("PATCH", `${path}/a`, { [text]: "second" }))[text]).toBe("second");
  const event = await must("GET", `${path}/a`);
  const lastObservedTime = "2026-01-01T00:00:01.000000Z";
  const updated = await must("PUT", `${path}/a`, { ...event, series: { count: 100, lastObservedTime } });
  expect(updated.series).toEqual({ count: 100, lastObservedTime });
  await must("DELETE", `${path}/a`);
  expect(await list()).toHaveLength(2);
  await must("DELETE", `${path}?labelSelector=walk%3D${space}`);
  expect(await list()).toEqual([]);
});

it.each(["configmaps", "secrets"])("immutability and empty keys of %s", async (plural) => {
  const path = `/api/v1/namespaces/${await namespace()}/${plural}`;
  const value = (text: string) => (plural === "secrets" ? Buffer.from(text).toString("base64") : text);
  expect((await call("POST", path, { metadata: { name: "empty" }, data: { "": value("x") } })).status).toBe(422);
  await must("POST", path, { metadata: { name: "it" }, data: { a: value("1") } });
  await must("PATCH", `${path}/it`, { data: { a: value("2") } });
  await must("PATCH", `${path}/it`, { immutable: true });
  expect((await call("PATCH", `${path}/it`, { data: { a: value("3") } })).status).toBe(422);
  expect((await call("PATCH", `${path}/it`, { immutable: false })).status).toBe(422);
  await must("PATCH", `${path}/it`, { metadata: { labels: { a: "b" } } });
  await must("DELETE", `${path}/it`);
});

it.each(["nonexistent", "deleted"])("Pod with the %s RuntimeClass is rejected.", async (which) => {
  const [space, name] = [await namespace(), unique("class")];
  const classes = "/apis/node.k8s.io/v1/runtimeclasses";
  if (which === "deleted") {
    await must("POST", classes, { metadata: { name }, handler: "walk" });
    await must("DELETE", `${classes}/${name}`);
  }
  const pod = { metadata: { name: "p" }, spec: podSpec({}, { runtimeClassName: name }) };
  await eventually(
    async () => (await call("POST", `/api/v1/namespaces/${space}/pods`, pod)).status,
    (status) => status === 403,
  );
});

it("RuntimeClass Overhead field must be respected.", async () => {
  const [space, name] = [await namespace(), unique("class")];
  const podFixed = { cpu: "10m", memory: "1Mi" };
  await must("POST", "/apis/node.k8s.io/v1/runtimeclasses", {
    metadata: { name },
    handler: "walk",
    overhead: { podFixed },
  });
  const spec = podSpec({}, { runtimeClassName: name });
  const pod = await must("POST", `/api/v1/namespaces/${space}/pods`, { metadata: { name: "p" }, spec });
  expect(pod.spec.overhead).toEqual(podFixed);
  await waitFor(`/api/v1/namespaces/${space}/pods/p`, (each) => each.spec.nodeName !== undefined);
});
