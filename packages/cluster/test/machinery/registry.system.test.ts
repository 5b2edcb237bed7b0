import { describe, expect, it } from "vitest";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { configMap, descriptor, fixedClock, plan, pod, registry, useRegistry } from "./support.ts";

useRegistry();

describe("registry.create", () => {
  it("fills in the server-generated fields", async () => {
    const created = await registry.create("configmaps", configMap("a", { k: "v" }));
    expect(created).toMatchObject({ apiVersion: "v1", kind: "ConfigMap", data: { k: "v" } });
    expect(created.metadata).toMatchObject({
      name: "a",
      namespace: "default",
      creationTimestamp: "2026-01-02T03:04:05Z",
      uid: expect.stringMatching(/^[0-9a-f-]{36}$/),
      resourceVersion: registry.resourceVersion,
    });
    expect(registry.get("configmaps", "default", "a")).toBe(created);
  });

  it("refuses a name that is taken", async () => {
    await registry.create("configmaps", configMap("a"));
    await expect(registry.create("configmaps", configMap("a"))).rejects.toMatchObject({
      reason: "AlreadyExists",
      message: 'configmaps "a" already exists',
    });
  });

  it("refuses a name that is taken even if generateName is set too", async () => {
    const object = { metadata: { name: "a", generateName: "a-" } };
    await registry.create("configmaps", object);
    await expect(registry.create("configmaps", object)).rejects.toMatchObject({ reason: "AlreadyExists" });
  });

  it("generates a name from generateName", async () => {
    const { metadata } = await registry.create("configmaps", {
      metadata: { namespace: "default", generateName: "x-" },
    });
    expect(metadata.name).toMatch(/^x-[bcdfghjklmnpqrstvwxz2456789]{5}$/);
  });

  it("refuses an object whose namespace does not exist", async () => {
    await expect(registry.create("configmaps", configMap("a", {}, "nowhere"))).rejects.toMatchObject({
      reason: "NotFound",
      message: 'namespaces "nowhere" not found',
    });
  });

  it("does not modify the caller's object, and returns a frozen copy", async () => {
    const mine = configMap("a", { k: "v" });
    const created = await registry.create("configmaps", mine);
    expect(mine).toEqual(configMap("a", { k: "v" }));
    expect(Object.isFrozen(created.data)).toBe(true);
  });

  it("writes nothing on a dry run", async () => {
    await registry.create("configmaps", configMap("a"), { dryRun: true });
    expect(registry.get("configmaps", "default", "a")).toBeUndefined();
  });
});

describe("registry.update", () => {
  it("refuses a stale resourceVersion", async () => {
    const first = await registry.create("configmaps", configMap("a"));
    await registry.update("configmaps", { ...first, data: { k: "1" } });
    await expect(registry.update("configmaps", { ...first, data: { k: "2" } })).rejects.toMatchObject({
      reason: "Conflict",
      message:
        'Operation cannot be fulfilled on configmaps "a": the object has been modified; please apply your changes to the latest version and try again',
    });
  });

  it("keeps the resourceVersion when nothing changes", async () => {
    const first = await registry.create("configmaps", configMap("a", { k: "1" }));
    expect((await registry.update("configmaps", first)).metadata.resourceVersion).toBe(first.metadata.resourceVersion);
  });

  it("preserves uid and creationTimestamp", async () => {
    const clock = fixedClock();
    const registry = await openRegistry({ plan, clock });
    const first = await registry.create("configmaps", configMap("a"));
    clock.advance(60_000);
    const { metadata } = await registry.update("configmaps", configMap("a", { k: "1" }));
    expect(metadata).toMatchObject({ uid: first.metadata.uid, creationTimestamp: first.metadata.creationTimestamp });
  });
});

describe("registry.put", () => {
  const put = (key: string, name: string, body: ApiObject) =>
    registry.put(descriptor(registry, key), "default", name, body, {});

  it("creates a missing Lease, but not a missing ConfigMap", async () => {
    const lease = { metadata: { name: "l" }, spec: { holderIdentity: "me" } };
    expect((await put("leases.coordination.k8s.io", "l", lease)).created).toBe(true);
    await expect(put("configmaps", "c", configMap("c"))).rejects.toMatchObject({ reason: "NotFound" });
  });

  it("requires a resourceVersion to update a Lease", async () => {
    await registry.create("leases.coordination.k8s.io", { metadata: { name: "l", namespace: "default" } });
    await expect(put("leases.coordination.k8s.io", "l", { spec: {} })).rejects.toMatchObject({
      message:
        'Lease.coordination.k8s.io "l" is invalid: metadata.resourceVersion: Invalid value: 0: must be specified for an update',
    });
  });

  it("refuses an object of another name, namespace or kind", async () => {
    await registry.create("configmaps", configMap("c"));
    await expect(put("configmaps", "c", configMap("d"))).rejects.toThrow(
      "the name of the object (d) does not match the name on the URL (c)",
    );
    await expect(put("configmaps", "c", configMap("c", {}, "other"))).rejects.toThrow(
      "the namespace of the provided object does not match the namespace sent on the request",
    );
    await expect(put("configmaps", "c", { kind: "Secret" })).rejects.toMatchObject({ reason: "BadRequest" });
  });
});

describe("the scale subresource", () => {
  it("reads and writes a Scale", async () => {
    const template = { metadata: { labels: { app: "x" } }, spec: { containers: [{ name: "a", image: "a" }] } };
    const spec = { selector: { matchLabels: { app: "x" } }, template };
    await registry.create<string>("deployments.apps", { metadata: { name: "x", namespace: "default" }, spec });
    const deployments = descriptor(registry, "deployments.apps");
    const patch = (replicas: number) =>
      registry.patch(deployments, "default", "x", "merge", { spec: { replicas } }, { subresource: "scale" });
    expect((await patch(3)).object).toMatchObject({
      kind: "Scale",
      spec: { replicas: 3 },
      status: { selector: "app=x" },
    });
    expect(registry.get("deployments.apps", "default", "x")?.spec?.replicas).toBe(3);
    await expect(patch(-1)).rejects.toMatchObject({
      message: 'Scale.autoscaling "x" is invalid: spec.replicas: Invalid value: -1: must be greater than or equal to 0',
    });
  });
});

describe("registry.modify", () => {
  it("stores the changes that the callback makes to the draft", async () => {
    await registry.create("configmaps", configMap("a", { k: "1" }));
    const changed = await registry.modify("configmaps", "default", "a", (draft) => {
      draft.data = { k: "2" };
    });
    expect(changed?.data).toEqual({ k: "2" });
  });

  it("returns undefined if the object is missing or the callback returns false", async () => {
    await registry.create("configmaps", configMap("a"));
    expect(await registry.modify("configmaps", "default", "b", () => {})).toBeUndefined();
    expect(await registry.modify("configmaps", "default", "a", () => false)).toBeUndefined();
  });
});

describe("registry.delete", () => {
  it("removes the object", async () => {
    await registry.create("configmaps", configMap("a"));
    await registry.delete("configmaps", "default", "a");
    expect(registry.get("configmaps", "default", "a")).toBeUndefined();
  });

  it("waits for finalizers", async () => {
    await registry.create("configmaps", { metadata: { name: "a", namespace: "default", finalizers: ["x.io/hold"] } });
    await registry.delete("configmaps", "default", "a");
    expect(registry.get("configmaps", "default", "a")?.metadata.deletionTimestamp).toBe("2026-01-02T03:04:05Z");
    await registry.modify("configmaps", "default", "a", (draft) => {
      draft.metadata = { ...draft.metadata, finalizers: [] };
    });
    expect(registry.get("configmaps", "default", "a")).toBeUndefined();
  });

  it("gives a bound pod its grace period", async () => {
    await registry.create("pods", pod("p", { nodeName: "n", terminationGracePeriodSeconds: 20 }));
    await registry.delete("pods", "default", "p");
    expect(registry.get("pods", "default", "p")?.metadata).toMatchObject({
      deletionTimestamp: "2026-01-02T03:04:25Z",
      deletionGracePeriodSeconds: 20,
    });
    await registry.delete("pods", "default", "p", { gracePeriodSeconds: 0 });
    expect(registry.get("pods", "default", "p")).toBeUndefined();
  });

  it("removes an unscheduled pod at once", async () => {
    await registry.create("pods", pod("p"));
    await registry.delete("pods", "default", "p");
    expect(registry.get("pods", "default", "p")).toBeUndefined();
  });

  it("checks preconditions", async () => {
    const { metadata } = await registry.create("configmaps", configMap("a"));
    await expect(
      registry.delete("configmaps", "default", "a", { preconditions: { uid: "other" } }),
    ).rejects.toMatchObject({
      reason: "Conflict",
      message: `Operation cannot be fulfilled on configmaps "a": Precondition failed: UID in precondition: other, UID in object meta: ${metadata.uid}`,
    });
  });
});

describe("registry.subscribe", () => {
  it("emits the existing objects, then every change in order", async () => {
    await registry.create("configmaps", configMap("a"));
    const seen: string[] = [];
    const stop = registry.subscribe("configmaps", ({ type, object }) => seen.push(`${type} ${object.metadata.name}`));
    await registry.create("configmaps", configMap("b"));
    await registry.update("configmaps", configMap("b", { k: "1" }));
    await registry.delete("configmaps", "default", "a");
    stop();
    await registry.create("configmaps", configMap("c"));
    expect(seen).toEqual(["ADDED a", "ADDED b", "MODIFIED b", "DELETED a"]);
  });

  it("keeps the order of events for every listener when one listener writes", async () => {
    const seen: string[] = [];
    let echo: Promise<unknown> | undefined;
    registry.subscribe("configmaps", ({ object }) => {
      if (object.metadata.name === "a") echo = registry.create("configmaps", configMap("b"));
    });
    registry.subscribe("configmaps", ({ object }) => seen.push(object.metadata.name));
    await registry.create("configmaps", configMap("a"));
    await echo;
    expect(seen).toEqual(["a", "b"]);
  });
});

it('a Service that is replaced with clusterIP "" and nodePort 0 keeps what was allocated', async () => {
  const service = {
    metadata: { name: "a" },
    spec: { type: "NodePort", clusterIP: "", ports: [{ port: 80, nodePort: 0 }] },
  };
  const { spec } = await registry.create("services", service);
  expect((await registry.update("services", service)).spec).toEqual(spec);
});
