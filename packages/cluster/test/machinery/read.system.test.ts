import { beforeEach, describe, expect, it } from "vitest";
import type { ApiRegistry, PageOptions, WatchMessage, WatchOptions } from "../../src/machinery/api-registry.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { filterOf } from "../../src/machinery/read/filter.ts";
import { configMap, descriptor, fixedClock, openTestRegistry, plan, pod, resourceInfoOf } from "./support.ts";

let registry: ApiRegistry;
beforeEach(async () => {
  registry = await openTestRegistry();
});

const labelled = (name: string, labels: Record<string, string>) => ({
  metadata: { name, namespace: "default", labels },
});

async function createAll(...names: string[]) {
  for (const name of names) await registry.create("configmaps", configMap(name));
}

const names = (options: PageOptions) =>
  registry.page(descriptor(registry, "configmaps"), options).items.map(({ metadata }) => metadata.name);

describe("a page of a list", () => {
  it("is sorted by namespace and name", async () => {
    await registry.create("namespaces", { metadata: { name: "default-2" } });
    await createAll("b", "a");
    await registry.create("configmaps", configMap("z", {}, "default-2"));
    expect(names({})).toEqual(["z", "a", "b"]);
    expect(names({ namespace: "default" })).toEqual(["a", "b"]);
  });

  it("continues where the last one ended, at the same resourceVersion", async () => {
    await createAll("a", "b", "c", "d", "e");
    const resource = descriptor(registry, "configmaps");
    const first = registry.page(resource, { namespace: "default", limit: 2 });
    expect(first).toMatchObject({ remainingItemCount: 3, continueToken: expect.any(String) });
    await registry.delete("configmaps", "default", "c");
    await createAll("bb");
    await registry.update("configmaps", configMap("d", { k: "changed" }));
    const rest = registry.page(resource, { namespace: "default", continueToken: first.continueToken! });
    expect(rest.items.map(({ metadata, data }) => [metadata.name, data])).toEqual([
      ["c", {}],
      ["d", {}],
      ["e", {}],
    ]);
    expect(rest.resourceVersion).toBe(first.resourceVersion);
    expect(rest.continueToken).toBeUndefined();
  });

  it("expires when its resourceVersion is compacted", async () => {
    registry = await openRegistry({ plan, clock: fixedClock(), historyLimit: 2 });
    await createAll("a", "b", "c");
    const { continueToken = "" } = registry.page(descriptor(registry, "configmaps"), { limit: 1 });
    await createAll("d", "e", "f", "g", "h");
    expect(() => names({ continueToken })).toThrow(expect.objectContaining({ reason: "Expired", code: 410 }));
  });

  it("shows an older state with resourceVersionMatch=Exact", async () => {
    await createAll("a");
    const { resourceVersion } = registry;
    await createAll("b");
    expect(names({ resourceVersion, resourceVersionMatch: "Exact" })).toEqual(["a"]);
    expect(names({ resourceVersion })).toEqual(["a", "b"]);
  });

  it.each([
    { continueToken: "nonsense" },
    { resourceVersion: "x" },
    { fieldSelector: "spec.x=1" },
    { labelSelector: "a=(" },
  ])("refuses %j", (options) => {
    expect(() => names(options)).toThrow(expect.objectContaining({ reason: "BadRequest" }));
  });

  it("refuses a future resourceVersion", () => {
    expect(() => names({ resourceVersion: "999999" })).toThrow("Too large resource version: 999999, current: ");
  });

  it("selects by labels and fields", async () => {
    await registry.create("configmaps", labelled("a", { app: "x" }));
    await registry.create("configmaps", labelled("b", { app: "y" }));
    expect(names({ labelSelector: "app in (y,z)" })).toEqual(["b"]);
    expect(names({ fieldSelector: "metadata.name!=b" })).toEqual(["a"]);
  });
});

describe("a watch", () => {
  const watch = (options: WatchOptions, key = "configmaps") => {
    const seen: string[] = [];
    const stop = registry.watch(descriptor(registry, key), options, (message) => seen.push(show(message)));
    return { seen, stop };
  };
  const show = (message: WatchMessage) =>
    message.type === "BOOKMARK"
      ? `BOOKMARK ${message.resourceVersion}${message.initialEventsEnd ? " end" : ""}`
      : `${message.type} ${message.object.metadata.name} ${message.object.metadata.resourceVersion}`;

  it("begins with the existing objects", async () => {
    await createAll("a");
    const { seen, stop } = watch({});
    await createAll("b");
    stop();
    await createAll("c");
    expect(seen.map((line) => line.slice(0, 7))).toEqual(["ADDED a", "ADDED b"]);
  });

  it("resumes after a resourceVersion", async () => {
    await createAll("a");
    const { resourceVersion } = registry;
    await registry.delete("configmaps", "default", "a");
    expect(watch({ resourceVersion }).seen).toEqual([`DELETED a ${registry.resourceVersion}`]);
  });

  it("expires when its resourceVersion is compacted", async () => {
    registry = await openRegistry({ plan, clock: fixedClock(), historyLimit: 2 });
    const { resourceVersion } = registry;
    await createAll("a", "b", "c", "d", "e");
    expect(() => watch({ resourceVersion })).toThrow(expect.objectContaining({ reason: "Expired", code: 410 }));
  });

  it("marks the end of the initial events", async () => {
    await createAll("a");
    const { seen } = watch({ sendInitialEvents: true, allowBookmarks: true });
    expect(seen).toEqual([`ADDED a ${registry.resourceVersion}`, `BOOKMARK ${registry.resourceVersion} end`]);
  });

  it("sends bookmarks while nothing changes, until it is stopped", async () => {
    const clock = fixedClock();
    registry = await openRegistry({ plan, clock });
    const { seen, stop } = watch({ allowBookmarks: true });
    clock.advance(60_000);
    clock.advance(60_000);
    stop();
    clock.advance(60_000);
    expect(seen).toEqual([`BOOKMARK ${registry.resourceVersion}`, `BOOKMARK ${registry.resourceVersion}`]);
  });

  it("reports an object that starts to match its selector as ADDED, one that stops as DELETED", async () => {
    const { seen } = watch({ labelSelector: "app=x" });
    await registry.create("configmaps", labelled("a", { app: "y" }));
    await registry.update("configmaps", labelled("a", { app: "x" }));
    await registry.update("configmaps", labelled("a", { app: "x", more: "1" }));
    await registry.update("configmaps", labelled("a", { app: "z" }));
    await registry.delete("configmaps", "default", "a");
    expect(seen.map((line) => line.split(" ")[0])).toEqual(["ADDED", "MODIFIED", "DELETED"]);
  });

  it("sends the last matching state, with the new resourceVersion, when an object stops matching", async () => {
    const objects: unknown[] = [];
    registry.watch(descriptor(registry, "configmaps"), { labelSelector: "app=x" }, (message) => objects.push(message));
    await registry.create("configmaps", labelled("a", { app: "x" }));
    await registry.update("configmaps", labelled("a", { app: "z" }));
    expect(objects.at(-1)).toMatchObject({
      type: "DELETED",
      object: { metadata: { labels: { app: "x" }, resourceVersion: registry.resourceVersion } },
    });
  });

  it("filters by namespace and field selector", async () => {
    await registry.create("namespaces", { metadata: { name: "other" } });
    const { seen } = watch({ namespace: "default", fieldSelector: "metadata.name=a" });
    await createAll("a", "b");
    await registry.create("configmaps", configMap("a", {}, "other"));
    expect(seen).toHaveLength(1);
  });

  it("can select the pods of one node", async () => {
    const { seen } = watch({ fieldSelector: "spec.nodeName=n1" }, "pods");
    await registry.create("pods", pod("a"));
    const binding = { kind: "Binding", metadata: { name: "a" }, target: { name: "n1" } };
    await registry.post(descriptor(registry, "pods"), "default", binding, { subresource: "binding" });
    expect(seen).toEqual([`ADDED a ${registry.resourceVersion}`]);
  });
});

describe("the JSON of an object", () => {
  it("is encoded once and then cached", async () => {
    const object = await registry.create("configmaps", configMap("a", { k: "ü" }));
    expect(JSON.parse(registry.json(object).toString())).toEqual(object);
    expect(registry.json(object)).toBe(registry.json(object));
  });
});

it.each([
  ["jobs.batch", "status.successful=1", { status: { succeeded: 1 } }, { status: {} }],
  ["nodes", "spec.unschedulable=false", { spec: {} }, { spec: { unschedulable: true } }],
  ["pods", "spec.hostNetwork=false", { spec: {} }, { spec: { hostNetwork: true } }],
  ["namespaces", "name=a", { metadata: { name: "a" } }, { metadata: { name: "b" } }],
  ["events", "source=kubelet", { source: { component: "kubelet" } }, { source: {} }],
])("of %s, the field selector %s selects %j but not %j", (key, fieldSelector, selected, other) => {
  expect([selected, other].filter(filterOf(resourceInfoOf(key), { fieldSelector }))).toEqual([selected]);
});
