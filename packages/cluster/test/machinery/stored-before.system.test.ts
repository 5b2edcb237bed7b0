/** Objects that an earlier version stored, although this one would refuse or change them. */
import { beforeEach, describe, expect, it } from "vitest";
import { StorageRegistry } from "../../src/machinery/registry.ts";
import { Storage } from "../../src/machinery/storage/storage.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { fixedClock, plan } from "./support.ts";

let storage: Storage;
let registry: StorageRegistry;
beforeEach(async () => {
  storage = new Storage({ historyLimit: 10 });
  registry = new StorageRegistry({ storage, plan, clock: fixedClock() });
  await registry.create("namespaces", { metadata: { name: "default" } });
  await registry.create("serviceaccounts", { metadata: { name: "default", namespace: "default" } });
});

const metadata = { name: "x", namespace: "default" };
const labels = { app: "x" };
const container = { name: "c", image: "busybox" };

/** Creates the object, and then changes what is stored. */
async function storeBefore(resource: string, object: ApiObject, change: (stored: ApiObject) => void) {
  const stored = structuredClone(await registry.create(resource, { metadata, ...object } as never)) as ApiObject;
  change(stored);
  await storage.put(resource, stored as never);
}

const relabel = (resource: string) =>
  registry.modify<ApiObject>(resource, "default", "x", (draft) => void Object.assign(draft.metadata, { labels }));

describe("an object stored by an earlier release", () => {
  it.each<[resource: string, object: ApiObject, change: (stored: ApiObject) => void]>([
    ["secrets", { data: { a: "" } }, ({ data }) => Object.assign(data, { a: "plain-text" })],
    ["configmaps", { binaryData: { a: "" } }, ({ binaryData }) => Object.assign(binaryData, { a: "plain-text" })],
    [
      "pods",
      { spec: { containers: [container] } },
      ({ spec }) => Object.assign(spec.containers[0], { terminationMessagePath: "" }),
    ],
    [
      "jobs.batch",
      { spec: { template: { spec: { restartPolicy: "Never", containers: [container] } } } },
      ({ spec }) => Object.assign(spec.template.spec, { schedulerName: "", tolerations: [{ key: "a b" }] }),
    ],
  ])("can still be changed: %s", async (resource, object, change) => {
    await storeBefore(resource, object, change);
    expect((await relabel(resource))?.metadata?.labels).toMatchObject(labels);
  });

  it("can't be updated with a new invalid value, even if it already has one", async () => {
    await storeBefore("secrets", { data: { a: "" } }, ({ data }) => Object.assign(data, { a: "plain-text" }));
    const change = registry.modify<ApiObject>(
      "secrets",
      "default",
      "x",
      ({ data }) => void Object.assign(data, { b: "?" }),
    );
    await expect(change).rejects.toThrow("illegal base64 data at input byte 0");
  });

  it("still gets its pods, even if their template is now invalid", async () => {
    const template = { metadata: { labels }, spec: { containers: [container] } };
    const tolerations = [{ key: "a b", operator: "Exists" }];
    await storeBefore("replicasets.apps", { spec: { selector: { matchLabels: labels }, template } }, ({ spec }) =>
      Object.assign(spec.template.spec, { tolerations }),
    );
    const podOf = (name: string, ownerReferences: ApiObject[]) =>
      registry.create("pods", {
        metadata: { name, namespace: "default", ownerReferences },
        spec: { containers: [container], tolerations: [{ key: "first", operator: "Exists" }, ...tolerations] },
      } as never);
    const owner = { apiVersion: "apps/v1", kind: "ReplicaSet", name: "x", uid: "1", controller: true };
    await podOf("owned", [owner]);
    await expect(podOf("free", [])).rejects.toThrow("spec.tolerations[1].key: Invalid value");
  });
});
