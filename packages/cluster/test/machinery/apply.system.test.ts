import type { ConfigMap } from "kubernetes-types/core/v1.js";
import { describe, expect, it } from "vitest";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { configMap, descriptor, fixedClock, plan, registry, useRegistry } from "./support.ts";

useRegistry();

const apply = (
  key: string,
  config: ApiObject,
  fieldManager = "alice",
  options: { force?: boolean; dryRun?: boolean } = {},
) =>
  registry.patch(descriptor(registry, key), "default", config.metadata?.name ?? "", "apply", structuredClone(config), {
    fieldManager,
    ...options,
  });

const data = (values: Record<string, string>): ApiObject => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "a" },
  data: values,
});

const owners = (object: ApiObject) =>
  Object.fromEntries(
    (object.metadata?.managedFields ?? []).map(({ manager, operation, fieldsV1 }) => [
      `${manager} ${operation}`,
      fieldsV1,
    ]),
  );

describe("server-side apply", () => {
  it("creates the object, and owns the applied fields", async () => {
    const { object, created } = await apply("configmaps", data({ x: "1" }));
    expect(created).toBe(true);
    expect(object.metadata.managedFields).toEqual([
      {
        manager: "alice",
        operation: "Apply",
        apiVersion: "v1",
        time: "2026-01-02T03:04:05Z",
        fieldsType: "FieldsV1",
        fieldsV1: { "f:data": { "f:x": {} } },
      },
    ]);
  });

  it("writes nothing when nothing changes", async () => {
    const first = await apply("configmaps", data({ x: "1" }));
    expect((await apply("configmaps", data({ x: "1" }))).object).toBe(first.object);
  });

  it("renews the manager's time when a value changes, but not when defaults undo the change", async () => {
    const clock = fixedClock();
    const registry = await openRegistry({ plan, clock });
    const applySecret = async (x: string) => {
      const config = { apiVersion: "v1", kind: "Secret", metadata: { name: "a" }, type: "", data: { x: btoa(x) } };
      clock.advance(1000);
      const options = { fieldManager: "alice" };
      return (await registry.patch(descriptor(registry, "secrets"), "default", "a", "apply", config, options)).object;
    };
    await applySecret("1");
    const changed = await applySecret("2");
    expect(changed.metadata.managedFields).toMatchObject([{ time: "2026-01-02T03:04:07Z" }]);
    expect(await applySecret("2")).toBe(changed);
  });

  it("removes fields that their manager no longer lists", async () => {
    await apply("configmaps", data({ x: "1", y: "2" }));
    const { object } = await apply("configmaps", data({ y: "2" }));
    expect(object.data).toEqual({ y: "2" });
  });

  it("removes a map whose last field is no longer applied", async () => {
    await apply("configmaps", data({ x: "1" }));
    const { data: _, ...bare } = data({});
    expect((await apply("configmaps", bare)).object.data).toBeUndefined();
  });

  it("keeps fields that another manager also owns, and those of other managers", async () => {
    await apply("configmaps", data({ x: "1" }));
    await apply("configmaps", data({ x: "1", z: "3" }), "bob");
    const { object } = await apply("configmaps", data({ y: "2" }));
    expect(object.data).toEqual({ x: "1", y: "2", z: "3" });
    expect(owners(object)).toEqual({
      "bob Apply": { "f:data": { "f:x": {}, "f:z": {} } },
      "alice Apply": { "f:data": { "f:y": {} } },
    });
  });

  it("reports a conflict for a field that another manager applied", async () => {
    await apply("configmaps", data({ x: "1" }));
    await expect(apply("configmaps", data({ x: "2" }), "bob")).rejects.toMatchObject({
      code: 409,
      message: 'Apply failed with 1 conflict: conflict with "alice": .data.x',
      details: { causes: [{ reason: "FieldManagerConflict", message: 'conflict with "alice"', field: ".data.x" }] },
    });
  });

  it("names the API version in a conflict with a manager that did not use apply", async () => {
    await registry.create("configmaps", configMap("a", { x: "1" }), { fieldManager: "kubectl-client-side-apply" });
    await expect(apply("configmaps", data({ x: "2" }))).rejects.toMatchObject({
      message: 'Apply failed with 1 conflict: conflict with "kubectl-client-side-apply" using v1: .data.x',
    });
  });

  it("lists several conflicts by manager", async () => {
    await apply("configmaps", data({ x: "1", y: "1" }));
    await apply("configmaps", data({ z: "1" }), "bob");
    await expect(apply("configmaps", data({ x: "2", y: "2", z: "2" }), "carol")).rejects.toMatchObject({
      message:
        'Apply failed with 3 conflicts: conflicts with "alice":\n- .data.x\n- .data.y\nconflicts with "bob":\n- .data.z',
    });
  });

  it("takes fields over when forced", async () => {
    await apply("configmaps", data({ x: "1", y: "1" }));
    const { object } = await apply("configmaps", data({ x: "2" }), "bob", { force: true });
    expect(object.data).toEqual({ x: "2", y: "1" });
    expect(owners(object)).toEqual({
      "alice Apply": { "f:data": { "f:y": {} } },
      "bob Apply": { "f:data": { "f:x": {} } },
    });
  });

  it("requires a fieldManager and a complete configuration", async () => {
    await expect(apply("configmaps", data({}), "")).rejects.toMatchObject({
      code: 422,
      message: 'PatchOptions.meta.k8s.io "" is invalid: fieldManager: Required value: is required for apply patch',
    });
    await expect(apply("configmaps", { metadata: { name: "a" } })).rejects.toMatchObject({ code: 400 });
  });

  it("writes nothing on a dry run", async () => {
    await apply("configmaps", data({ x: "1" }), "alice", { dryRun: true });
    expect(registry.get("configmaps", "default", "a")).toBeUndefined();
  });
});

const setData = (key: string) => (draft: ConfigMap) => {
  draft.data = { ...draft.data, [key]: "1" };
};

describe("field ownership after an update", () => {
  it("goes to the manager that changes a field", async () => {
    await apply("configmaps", data({ x: "1", y: "1" }));
    await registry.modify("configmaps", "default", "a", (draft) => void Object.assign(draft.data ?? {}, { x: "2" }), {
      fieldManager: "edit",
    });
    expect(owners(registry.get("configmaps", "default", "a")!)).toEqual({
      "alice Apply": { "f:data": { "f:y": {} } },
      "edit Update": { "f:data": { "f:x": {} } },
    });
  });

  it("ends when the field is removed", async () => {
    await apply("configmaps", data({ x: "1" }));
    await registry.update("configmaps", configMap("a", {}), { fieldManager: "edit" });
    expect(owners(registry.get("configmaps", "default", "a")!)).not.toHaveProperty("alice Apply");
  });

  it("merges the oldest managers into ancient-changes, to bound their number", async () => {
    await registry.create("configmaps", configMap("a"), { fieldManager: "m" });
    for (let i = 0; i < 20; i++)
      await registry.modify("configmaps", "default", "a", setData(`k${i}`), { fieldManager: `m${i}` });
    const managers = Object.keys(owners(registry.get("configmaps", "default", "a")!));
    expect(managers).toHaveLength(11);
    expect(managers).toContain("ancient-changes Update");
  });

  it("can be transferred by patching managedFields", async () => {
    await registry.create("configmaps", configMap("a", { x: "1" }), { fieldManager: "kubectl-client-side-apply" });
    const [entry] = registry.get("configmaps", "default", "a")?.metadata.managedFields ?? [];
    const managedFields = [{ ...entry, manager: "kubectl", operation: "Apply" }];
    const patch = [{ op: "replace", path: "/metadata/managedFields", value: managedFields }];
    await registry.patch(descriptor(registry, "configmaps"), "default", "a", "json", patch, {
      fieldManager: "kubectl",
    });
    const { object } = await apply("configmaps", data({ y: "1" }), "kubectl");
    expect(object.data).toEqual({ y: "1" });
  });
});

describe("server-side apply on lists with merge keys", () => {
  const deployment = (containers: ApiObject[], replicas?: number): ApiObject => ({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "web" },
    spec: {
      ...(replicas !== undefined && { replicas }),
      selector: { matchLabels: { app: "web" } },
      template: { metadata: { labels: { app: "web" } }, spec: { containers } },
    },
  });
  const names = (object: ApiObject) => object.spec.template.spec.containers.map(({ name }: ApiObject) => name);

  it("tracks the ownership of each item by its key, and of the fields inside it", async () => {
    const { object } = await apply(
      "deployments.apps",
      deployment([{ name: "a", image: "a:1", ports: [{ containerPort: 80 }] }]),
    );
    expect(owners(object)["alice Apply"]).toHaveProperty(["f:spec", "f:selector"], {});
    expect(owners(object)["alice Apply"]).toMatchObject({
      "f:spec": {
        "f:selector": {},
        "f:template": {
          "f:spec": {
            "f:containers": {
              'k:{"name":"a"}': {
                ".": {},
                "f:name": {},
                "f:image": {},
                "f:ports": { 'k:{"containerPort":80,"protocol":"TCP"}': { ".": {}, "f:containerPort": {} } },
              },
            },
          },
        },
      },
    });
  });

  it("keeps defaulted values that the configuration omits", async () => {
    await apply("deployments.apps", deployment([{ name: "a", image: "a:1" }]));
    const { object } = await apply("deployments.apps", deployment([{ name: "a", image: "a:2" }]));
    expect(object.spec.template.spec.containers[0]).toMatchObject({ image: "a:2", imagePullPolicy: "IfNotPresent" });
    expect(object.spec.replicas).toBe(1);
  });

  it("removes an item that it added, but not one of another manager", async () => {
    await apply(
      "deployments.apps",
      deployment([
        { name: "a", image: "a:1" },
        { name: "b", image: "b:1" },
      ]),
    );
    await apply(
      "deployments.apps",
      deployment([
        { name: "a", image: "a:1" },
        { name: "c", image: "c:1" },
      ]),
      "bob",
    );
    const { object } = await apply("deployments.apps", deployment([{ name: "a", image: "a:1" }]));
    expect(names(object)).toEqual(["a", "c"]);
  });

  it("prints keys in the path of a conflict", async () => {
    await apply("deployments.apps", deployment([{ name: "a", image: "a:1" }]));
    await expect(apply("deployments.apps", deployment([{ name: "a", image: "a:2" }]), "bob")).rejects.toMatchObject({
      message: 'Apply failed with 1 conflict: conflict with "alice": .spec.template.spec.containers[name="a"].image',
    });
  });

  it("leaves replicas to an autoscaler that took that field over", async () => {
    await apply("deployments.apps", deployment([{ name: "a", image: "a:1" }], 1));
    await registry.modify(
      "deployments.apps",
      "default",
      "web",
      (draft) => void Object.assign(draft.spec ?? {}, { replicas: 5 }),
      {
        subresource: "scale",
        fieldManager: "horizontal-pod-autoscaler",
      },
    );
    const { object } = await apply("deployments.apps", deployment([{ name: "a", image: "a:1" }]));
    expect(object.spec.replicas).toBe(5);
  });
});

it("a pod's creator owns its own fields and the defaults, but not those that admission adds", async () => {
  const spec = { containers: [{ name: "c", image: "i" }] };
  const { object } = await registry.post(
    descriptor(registry, "pods"),
    "default",
    { metadata: { name: "p" }, spec },
    { fieldManager: "alice" },
  );
  expect(object.spec.tolerations).toHaveLength(2);
  const fields = owners(object)["alice Update"] as ApiObject;
  expect(Object.keys(fields["f:spec"]).sort()).toEqual([
    "f:containers",
    "f:dnsPolicy",
    "f:enableServiceLinks",
    "f:restartPolicy",
    "f:schedulerName",
    "f:securityContext",
    "f:terminationGracePeriodSeconds",
  ]);
});
