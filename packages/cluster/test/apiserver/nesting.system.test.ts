import { beforeAll, describe, expect, it } from "vitest";
import { definitionOf } from "../machinery/support.ts";
import { useFixture } from "./fixture.ts";

const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const trees = "/apis/wood.example/v1/namespaces/default/trees";

const fixture = await useFixture();
const { call } = fixture;

beforeAll(async () => {
  const schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  await call("POST", definitions, { body: definitionOf("trees.wood.example", "Tree", schema) });
});

/** An object that is nested `depth` levels deep. */
const tree = (name: string, depth: number, leaf = 1): string =>
  `{"apiVersion":"wood.example/v1","kind":"Tree","metadata":{"name":"${name}"},"spec":${'{"a":'.repeat(depth - 1)}${leaf}${"}".repeat(depth)}`;
const send = (method: string, path: string, type: string, body: string) =>
  call(method, `${trees}${path}`, { body, headers: { "content-type": type } });

const json = "application/json";
const yaml = "application/yaml";
const apply = "application/apply-patch+yaml";

it("an object nested 500 deep can be created, patched, applied, listed and deleted", async () => {
  expect((await send("POST", "", json, tree("deep", 500))).status).toBe(201);
  expect((await send("PATCH", "/deep", "application/merge-patch+json", tree("deep", 500, 2))).status).toBe(200);
  expect((await send("PATCH", "/deep?fieldManager=me&force=true", apply, tree("deep", 500, 3))).status).toBe(200);
  expect((await call("GET", trees)).text).toContain('{"a":3}');
  expect((await call("DELETE", `${trees}/deep`)).status).toBe(200);
});

describe("a body that is nested too deeply is refused", () => {
  const million = 1_000_000;
  it.each([
    ["JSON", json, tree("x", 501), "exceeded max depth: objects and lists may be nested 500 deep"],
    ["JSON a million deep", json, "[".repeat(million) + "]".repeat(million), "exceeded max depth"],
    ["JSON that never ends", json, '{"a":'.repeat(million / 2), "exceeded max depth"],
    ["YAML flow lists", yaml, `a: ${"[".repeat(million)}`, "exceeded max depth: mappings and lists may be nested 250"],
    ["YAML block sequences", yaml, "- ".repeat(million), "exceeded max depth"],
    ["YAML complex keys", yaml, "? ".repeat(million), "exceeded max depth"],
    [
      "YAML block mappings",
      yaml,
      Array.from({ length: 300 }, (_, i) => `${" ".repeat(i)}a:`).join("\n"),
      "exceeded max depth",
    ],
  ])("%s", async (_what, type, body, message) => {
    const answer = await send("POST", "", type, body);
    expect(answer).toMatchObject({ status: 400, body: { kind: "Status", reason: "BadRequest" } });
    expect(answer.body.message).toContain(message);
  });

  it.each([
    ["application/merge-patch+json", tree("x", 501)],
    ["application/json-patch+json", "[".repeat(million)],
    [apply, tree("x", 501)],
  ])("a patch in %s", async (type, body) => {
    const answer = await send("PATCH", "/x?fieldManager=me", type, body);
    expect(answer).toMatchObject({ status: 400, body: { reason: "BadRequest" } });
    expect(answer.body.message).toContain("objects and lists may be nested 500 deep");
  });
});

it("a number that overflows a double is refused, and not stored as null", async () => {
  const body = `{"metadata":{"name":"big"},"spec":{"n":${"9".repeat(1_000_000)}}}`;
  const answer = await send("POST", "", json, body);
  expect(answer).toMatchObject({ status: 400 });
  expect(answer.body.message).toContain("it is out of range");
  expect((await send("POST", "", json, '{"metadata":{"name":"fine"},"spec":{"n":1e300,"t":"1e999"}}')).status).toBe(
    201,
  );
});
describe("a YAML body", () => {
  it("with nested aliases (billion laughs) is refused", async () => {
    const lines = Array.from({ length: 9 }, (_, i) => `a${i + 1}: &a${i + 1} [${Array(9).fill(`*a${i}`).join(",")}]`);
    const answer = await send("POST", "", yaml, ["a0: &a0 [x]", ...lines].join("\n"));
    expect(answer.status).toBe(400);
    expect(answer.body.message).toContain("alias");
  });

  it.each([
    ["YAML", "metadata: {name: m}\ndata:\n  a: b\n  a: c\n", 'key "a" already set in map'],
    ["JSON", '{"metadata":{"name":"m"},"data":{"a":"b","a":"c"}}', 'key "data.a" already set in map'],
  ])("with a duplicate key is refused, in %s", async (_what, body, message) => {
    const answer = await send("POST", "", yaml, body);
    expect(answer.status).toBe(400);
    expect(answer.body.message).toContain(message);
  });
});
