import { access, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { PersistentVolumeClaim } from "kubernetes-types/core/v1.js";
import { describe, expect, it } from "vitest";
import { removeFolder } from "../../src/controllers/volumes/folders.ts";
import { claimTemplate, pod } from "./support/manifests.ts";
import { openWorld, worldWith } from "./support/world.ts";

const claim = (name: string, spec: PersistentVolumeClaim["spec"] = {}): PersistentVolumeClaim => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name, namespace: "default" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } }, ...spec },
});

const volume = (name: string, storage: string, extra: object = {}) => ({
  apiVersion: "v1",
  kind: "PersistentVolume",
  metadata: { name },
  spec: {
    accessModes: ["ReadWriteOnce"],
    capacity: { storage },
    hostPath: { path: `/srv/${name}` },
    storageClassName: "manual",
    persistentVolumeReclaimPolicy: "Retain",
    ...extra,
  },
});

const exists = (path: string) =>
  access(path).then(
    () => true,
    () => false,
  );

describe("the volume controllers", () => {
  it("provision a folder for a claim of the default StorageClass, and bind it at once", async () => {
    const world = await openWorld();
    expect(world.object("storageclasses.storage.k8s.io", "", "standard").metadata.annotations).toEqual({
      "storageclass.kubernetes.io/is-default-class": "true",
    });
    await world.apply(claim("data"));
    const bound = world.object("persistentvolumeclaims", "default", "data");
    expect(bound.status).toMatchObject({
      phase: "Bound",
      capacity: { storage: "1Gi" },
      accessModes: ["ReadWriteOnce"],
    });
    expect(bound.spec.volumeName).toBe(`pvc-${bound.metadata.uid}`);
    const { spec, status } = world.object("persistentvolumes", "", bound.spec.volumeName);
    expect(status.phase).toBe("Bound");
    expect(spec).toMatchObject({
      persistentVolumeReclaimPolicy: "Delete",
      claimRef: { name: "data", uid: bound.metadata.uid },
    });
    expect(spec.hostPath.path.startsWith(world.volumesDir)).toBe(true);
    expect(await exists(spec.hostPath.path)).toBe(true);
    expect(world.events("data").map((event) => event.split(":")[0])).toEqual(["Provisioning", "ProvisioningSucceeded"]);
    expect(world.failures).toEqual([]);
  });

  it("leave a claim unbound until its StorageClass exists", async () => {
    const world = await worldWith(claim("data", { storageClassName: "fast-ssd" }));
    expect(world.object("persistentvolumeclaims", "default", "data").status.phase).toBe("Pending");
    expect(world.events("data")).toContain(`ProvisioningFailed: storageclass.storage.k8s.io "fast-ssd" not found`);
    await world.apply({
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: { name: "fast-ssd" },
      provisioner: "ebs.csi.aws.com",
    });
    const bound = world.object("persistentvolumeclaims", "default", "data");
    expect(bound.status.phase).toBe("Bound");
    expect(world.object("persistentvolumes", "", bound.spec.volumeName).spec.storageClassName).toBe("fast-ssd");
  });

  it("provision nothing for an empty storageClassName, and bind a matching volume when it is created", async () => {
    const world = await worldWith(claim("data", { storageClassName: "" }));
    expect(world.object("persistentvolumeclaims", "default", "data").status.phase).toBe("Pending");
    expect(world.events("data")).toEqual([
      "FailedBinding: no persistent volumes available for this claim and no storage class is set",
    ]);
    await world.apply(volume("pv", "2Gi", { storageClassName: "" }));
    expect(world.object("persistentvolumeclaims", "default", "data").spec.volumeName).toBe("pv");
  });

  it("bind the smallest existing volume that is large enough", async () => {
    const world = await worldWith(volume("large", "10Gi"), volume("small", "512Mi"), volume("fitting", "1Gi"));
    await world.apply(claim("data", { storageClassName: "manual" }));
    expect(world.object("persistentvolumeclaims", "default", "data").spec.volumeName).toBe("fitting");
    expect(world.object("persistentvolumes", "", "large").status.phase).toBe("Available");
  });

  it("keep a deleted claim until its pod is gone, then delete the volume and its data", async () => {
    const world = await worldWith(claim("data"));
    await world.apply(
      pod("p", { spec: { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] } }),
    );
    const { spec } = world.registry.list("persistentvolumes")[0]!;
    const file = join(spec!.hostPath!.path, "rows");
    await writeFile(file, "1");
    await world.delete("persistentvolumeclaims", "default", "data");
    expect(world.object("persistentvolumeclaims", "default", "data").metadata.deletionTimestamp).toBeDefined();
    expect(await exists(file)).toBe(true);
    await world.delete("pods", "default", "p");
    expect(world.registry.get("persistentvolumeclaims", "default", "data")).toBeUndefined();
    expect(world.registry.list("persistentvolumes")).toEqual([]);
    expect(await exists(spec!.hostPath!.path)).toBe(false);
  });

  it.each([
    ["Delete", false],
    ["Retain", true],
  ])("follow the policy %s for a volume that is deleted before its claim", async (policy, isKept) => {
    const world = await worldWith(claim("data"));
    const { metadata, spec } = world.registry.list("persistentvolumes")[0]!;
    await world.registry.modify("persistentvolumes", "", metadata.name, (draft) => {
      draft.spec!.persistentVolumeReclaimPolicy = policy;
    });
    await world.delete("persistentvolumes", "", metadata.name);
    expect(await exists(spec!.hostPath!.path)).toBe(true);
    await world.delete("persistentvolumeclaims", "default", "data");
    expect(world.registry.list("persistentvolumes")).toEqual([]);
    expect(await exists(spec!.hostPath!.path)).toBe(isKept);
  });

  it("keep a claim while a terminated pod still refers to it", async () => {
    const world = await worldWith(claim("data"));
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
    await world.apply(pod("p", { spec: { volumes } }));
    await world.registry.modify(
      "pods",
      "default",
      "p",
      (draft) => void Object.assign(draft.status!, { phase: "Succeeded" }),
      { subresource: "status" },
    );
    await world.delete("persistentvolumeclaims", "default", "data");
    expect(world.registry.get("persistentvolumeclaims", "default", "data")).toBeDefined();
    await world.delete("pods", "default", "p");
    expect(world.registry.get("persistentvolumeclaims", "default", "data")).toBeUndefined();
  });

  it("create a claim for an ephemeral volume, and never reuse an existing one", async () => {
    const world = await worldWith(claim("p-data"));
    const { spec } = claimTemplate("data");
    await world.apply(
      pod("p", { spec: { volumes: [{ name: "data", ephemeral: { volumeClaimTemplate: { spec } } }] } }),
    );
    expect(world.object("pods", "default", "p").spec.nodeName).toBeUndefined();
    await world.delete("persistentvolumeclaims", "default", "p-data");
    const own = world.object("persistentvolumeclaims", "default", "p-data");
    expect(own.metadata.ownerReferences).toMatchObject([{ kind: "Pod", name: "p" }]);
    expect(world.object("pods", "default", "p").spec.nodeName).toBe("node-1");
  });

  it("create an ephemeral volume's claim once its name is free, also for a pod that names its node", async () => {
    const world = await openWorld();
    const volumes = [{ name: "data", ephemeral: { volumeClaimTemplate: { spec: claimTemplate("data").spec } } }];
    await world.apply(claim("p-data"), pod("p", { spec: { nodeName: "node-1", volumes } }));
    await world.delete("persistentvolumeclaims", "default", "p-data");
    const own = world.object("persistentvolumeclaims", "default", "p-data");
    expect(own.metadata.ownerReferences).toMatchObject([{ kind: "Pod", name: "p" }]);
  });

  it("mark a volume with the policy Retain as Released", async () => {
    const world = await worldWith(volume("pv", "1Gi"), claim("data", { storageClassName: "manual" }));
    await world.delete("persistentvolumeclaims", "default", "data");
    expect(world.object("persistentvolumes", "", "pv").status.phase).toBe("Released");
  });

  it("refuse to delete a folder outside the volumes folder", async () => {
    const world = await openWorld();
    for (const path of [`${world.volumesDir}-sibling`, world.volumesDir, join(world.volumesDir, "..", "other")])
      await expect(removeFolder(world.volumesDir, path)).rejects.toThrow("is not under");
  });
});

it.each([
  ["fits", "Bound", {}],
  ["is too small", "Pending", { capacity: { storage: "1Mi" } }],
  ["has another class", "Pending", { storageClassName: "other" }],
  ["lacks its access mode", "Pending", { accessModes: ["ReadOnlyMany"] }],
])("a claim that names a volume which %s is %s", async (_, phase, spec) => {
  const world = await worldWith(
    volume("v", "1Gi", spec),
    claim("data", { volumeName: "v", storageClassName: "manual" }),
  );
  expect(world.object("persistentvolumeclaims", "default", "data").status.phase).toBe(phase);
});
