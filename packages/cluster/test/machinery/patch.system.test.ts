import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type JsonObject, jsonClone } from "../../src/machinery/json.ts";
import { applyJsonPatch } from "../../src/machinery/patch/json-patch.ts";
import { applyMergePatch } from "../../src/machinery/patch/merge-patch.ts";
import { applyStrategicPatch } from "../../src/machinery/patch/strategic.ts";
import { resourceInfoOf } from "./support.ts";

describe("JSON patch", () => {
  const cases: [string, unknown, unknown[], unknown][] = [
    ["adds a field", {}, [{ op: "add", path: "/a", value: 1 }], { a: 1 }],
    ["inserts into a list", { a: [1, 3] }, [{ op: "add", path: "/a/1", value: 2 }], { a: [1, 2, 3] }],
    ["appends to a list", { a: [1] }, [{ op: "add", path: "/a/-", value: 2 }], { a: [1, 2] }],
    [
      "removes",
      { a: 1, b: [1, 2] },
      [
        { op: "remove", path: "/a" },
        { op: "remove", path: "/b/0" },
      ],
      { b: [2] },
    ],
    ["replaces the whole document", { a: 1 }, [{ op: "replace", path: "", value: { b: 2 } }], { b: 2 }],
    ["moves", { a: { b: 1 }, c: {} }, [{ op: "move", from: "/a/b", path: "/c/d" }], { a: {}, c: { d: 1 } }],
    ["copies", { a: { b: 1 } }, [{ op: "copy", from: "/a", path: "/c" }], { a: { b: 1 }, c: { b: 1 } }],
    ["tests", { a: [1] }, [{ op: "test", path: "/a", value: [1] }], { a: [1] }],
    ["unescapes ~0 and ~1 in a path", { "x/y~": 1 }, [{ op: "remove", path: "/x~1y~0" }], {}],
    ["keeps __proto__ as data", {}, [{ op: "add", path: "/__proto__", value: 1 }], JSON.parse('{"__proto__":1}')],
  ];
  it.each(cases)("%s", (_, document, patch, expected) => {
    expect(applyJsonPatch(jsonClone(document), patch)).toEqual(expected);
  });

  const refusals: [string, unknown[]][] = [
    ["a missing path", [{ op: "remove", path: "/x" }]],
    ["a replaced field that is missing", [{ op: "replace", path: "/x", value: 1 }]],
    ["an index past the end", [{ op: "add", path: "/list/2", value: 1 }]],
    ["a test that fails", [{ op: "test", path: "/list", value: [2] }]],
    ["a path into a scalar", [{ op: "add", path: "/list/0/x", value: 1 }]],
    ["a move into itself", [{ op: "move", from: "/list", path: "/list/0" }]],
  ];
  it.each(refusals)("refuses %s", (_, patch) => {
    expect(() => applyJsonPatch({ list: [1] }, patch)).toThrow(expect.objectContaining({ reason: "Invalid" }));
  });

  it.each([[[{ op: "nonsense", path: "/a" }]], [{}], [[{ path: "/a" }]], [[{ op: "add", path: "a" }]]])(
    "refuses %j as malformed",
    (patch) => {
      expect(() => applyJsonPatch({}, patch)).toThrow(expect.objectContaining({ reason: "BadRequest" }));
    },
  );

  it("refuses copies that double the document again and again", () => {
    const patch = Array.from({ length: 40 }, (_, i) => ({ op: "copy", from: "/a", path: `/a/${i}` }));
    expect(() => applyJsonPatch({ a: { b: "c" } }, patch)).toThrow("the copies of a JSON patch may add 3145728 bytes");
  });

  it("refuses to nest a document beyond the depth limit of requests", () => {
    const patch = Array.from({ length: 600 }, (_, i) => ({ op: "add", path: "/a".repeat(i + 1), value: {} }));
    expect(() => applyJsonPatch({}, patch)).toThrow("objects and lists may be nested 500 deep");
  });

  it("restores the document if an add is followed by a remove of the same path", async () => {
    const key = fc.string({ minLength: 1 }).filter((text) => text !== "__proto__");
    await fc.assert(
      fc.property(fc.dictionary(key, fc.jsonValue()), key, fc.jsonValue(), (document, name, value) => {
        fc.pre(!Object.hasOwn(document, name));
        const path = `/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
        const before = JSON.parse(JSON.stringify(document));
        const patch = [
          { op: "add", path, value },
          { op: "remove", path },
        ];
        expect(applyJsonPatch(jsonClone(before), patch)).toEqual(before);
      }),
    );
  });
});

describe("merge patch", () => {
  it("merges maps, removes nulls and replaces lists", () => {
    const target = { a: { b: 1, c: 2 }, d: [1, 2], e: 1 };
    expect(applyMergePatch(target, { a: { b: null, x: 3 }, d: [3], e: { f: null, g: 1 } })).toEqual({
      a: { c: 2, x: 3 },
      d: [3],
      e: { g: 1 },
    });
  });

  it("is idempotent", async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), fc.jsonValue(), (target, patch) => {
        const once = applyMergePatch(jsonClone(target), patch);
        expect(applyMergePatch(jsonClone(once), patch)).toEqual(once);
      }),
    );
  });
});

describe("strategic merge patch", () => {
  const deployment = (...containers: JsonObject[]) => ({ spec: { template: { spec: { containers } } } });
  const patch = (target: JsonObject, change: JsonObject, key = "deployments.apps") =>
    applyStrategicPatch(jsonClone(target), change, resourceInfoOf(key).mergeSchema);

  it("merges long lists by their keys, in order", () => {
    const env = (from: number, to: number, value: string) =>
      Array.from({ length: to - from }, (_, i) => ({ name: `e${from + i}`, value }));
    const schema = { fields: { env: { list: { mergeKey: "name", keys: ["name"] } } } };
    const gone = { name: "e1", $patch: "delete" };
    const patch = { env: [gone, ...env(20_000, 60_000, "new"), { name: "e1", value: "again" }] };
    expect(applyStrategicPatch({ env: env(0, 40_000, "old") }, patch, schema)).toEqual({
      env: [
        ...env(0, 1, "old"),
        ...env(2, 20_000, "old"),
        ...env(20_000, 60_000, "new"),
        { name: "e1", value: "again" },
      ],
    });
  });

  it("merges containers by name", () => {
    const old = deployment({ name: "a", image: "a:1" }, { name: "b", image: "b:1" });
    expect(patch(old, deployment({ name: "b", image: "b:2" }, { name: "c", image: "c:1" }))).toEqual(
      deployment({ name: "a", image: "a:1" }, { name: "b", image: "b:2" }, { name: "c", image: "c:1" }),
    );
  });

  it.each<[order: string, patch: JsonObject]>([
    ["d x b a", { containers: [{ name: "d" }] }],
    ["x b a d", { containers: [{ name: "a" }, { name: "d" }] }],
    ["d x b a", { containers: [{ name: "d" }, { name: "a" }] }],
    ["b a x", { containers: [{ name: "a" }, { name: "x" }] }],
    ["d x a", { containers: [{ name: "b", $patch: "delete" }, { name: "d" }] }],
    [
      "x a b c",
      { "$setElementOrder/containers": ["a", "b", "c"].map((name) => ({ name })), containers: [{ name: "c" }] },
    ],
    [
      "c x a b",
      { "$setElementOrder/containers": ["c", "a", "b"].map((name) => ({ name })), containers: [{ name: "c" }] },
    ],
  ])("puts containers into the order of kube-apiserver: %s", (order, spec) => {
    const old = deployment({ name: "x" }, { name: "b" }, { name: "a" });
    const names = order.split(" ").map((name) => ({ name }));
    expect(patch(old, { spec: { template: { spec } } })).toEqual(deployment(...names));
  });

  it("removes an item by $patch: delete", () => {
    const old = deployment({ name: "a" }, { name: "b" });
    expect(patch(old, deployment({ name: "a", $patch: "delete" }))).toEqual(deployment({ name: "b" }));
  });

  it("replaces a list by an item that says $patch: replace", () => {
    const old = deployment({ name: "a" }, { name: "b" });
    expect(patch(old, deployment({ $patch: "replace" }, { name: "c" }))).toEqual(deployment({ name: "c" }));
  });

  it("replaces a map by $patch: replace and empties it by delete", () => {
    const old = { metadata: { labels: { a: "1", b: "2" } } };
    expect(patch(old, { metadata: { labels: { $patch: "replace", c: "3" } } })).toEqual({
      metadata: { labels: { c: "3" } },
    });
    expect(patch(old, { metadata: { labels: { $patch: "delete" } } })).toEqual({ metadata: { labels: {} } });
  });

  it("orders by $setElementOrder and leaves unlisted items where they are", () => {
    const old = deployment({ name: "x" }, { name: "b" }, { name: "a" });
    const change = {
      spec: {
        template: {
          spec: {
            "$setElementOrder/containers": [{ name: "a" }, { name: "b" }, { name: "c" }],
            containers: [{ name: "c" }],
          },
        },
      },
    };
    expect(patch(old, change)).toEqual(deployment({ name: "x" }, { name: "a" }, { name: "b" }, { name: "c" }));
  });

  it("puts items with the same merge key at the position of the first", () => {
    const env = [..."ABA"].map((name, index) => ({ name, value: `${index}` }));
    const change = { "$setElementOrder/env": [..."ABAZ"].map((name) => ({ name })), env: [{ name: "Z" }] };
    const patched = applyStrategicPatch({ env }, change, { fields: { env: { list: { mergeKey: "name" } } } });
    expect(patched).toEqual({ env: [env[0], env[2], env[1], { name: "Z" }] });
  });

  it("adds to and deletes from lists of primitives", () => {
    const old = { metadata: { finalizers: ["a", "b"] } };
    expect(patch(old, { metadata: { finalizers: ["c", "a"] } })).toEqual({ metadata: { finalizers: ["c", "a", "b"] } });
    expect(patch(old, { metadata: { "$deleteFromPrimitiveList/finalizers": ["a"] } })).toEqual({
      metadata: { finalizers: ["b"] },
    });
  });

  it("removes the fields that $retainKeys does not list", () => {
    const old = { spec: { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1 } } } };
    const change = { spec: { strategy: { $retainKeys: ["type"], type: "Recreate" } } };
    expect(patch(old, change)).toEqual({ spec: { strategy: { type: "Recreate" } } });
  });

  it("replaces a whole list if it has no merge key", () => {
    const old = deployment({ name: "a", command: ["x", "y"] });
    expect(patch(old, deployment({ name: "a", command: ["z"] }))).toEqual(deployment({ name: "a", command: ["z"] }));
  });

  it("merges service ports by port", () => {
    const old = { spec: { ports: [{ port: 80, nodePort: 30001 }, { port: 81 }] } };
    expect(patch(old, { spec: { ports: [{ port: 80, name: "web" }] } }, "services")).toEqual({
      spec: { ports: [{ port: 80, nodePort: 30001, name: "web" }, { port: 81 }] },
    });
  });

  it("refuses a list item that lacks its merge key", () => {
    expect(() => patch(deployment({ name: "a" }), deployment({ image: "b" }))).toThrow(
      "does not contain declared merge key: name",
    );
  });
});

it.each([
  ["validatingwebhookconfigurations", "webhooks", (list) => list],
  ["mutatingwebhookconfigurations", "matchConditions", (list) => ({ webhooks: [{ name: "hook", ...list }] })],
  ["validatingadmissionpolicies", "variables", (spec) => ({ spec })],
  ["mutatingadmissionpolicies", "matchConditions", (spec) => ({ spec })],
])("a strategic merge patch of %s merges %s by name", (plural, field, wrap) => {
  const { mergeSchema } = resourceInfoOf(`${plural}.admissionregistration.k8s.io`);
  const objectWith = (...items) => wrap({ [field]: items });
  const live = objectWith({ name: "a", x: 1 }, { name: "b" });
  const patched = applyStrategicPatch(live, objectWith({ name: "a", y: 2 }), mergeSchema);
  expect(patched).toEqual(objectWith({ name: "a", x: 1, y: 2 }, { name: "b" }));
});
