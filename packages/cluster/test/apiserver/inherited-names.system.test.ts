/** Every JavaScript object inherits `constructor`. As a user's text, it must be a word like any other. */

import { expect, it } from "vitest";
import { violations } from "../../src/machinery/validation/structural.ts";
import { useFixture } from "./fixture.ts";

const { call } = await useFixture();
const core = "/api/v1/namespaces/default";
const pod = (name, more = {}, metadata = {}) => ({
  metadata: { name, ...metadata },
  spec: { containers: [{ name: "a", image: "a:1" }], ...more },
});

it("a key named constructor in a custom object's map is validated", () => {
  const schema = { type: "object", additionalProperties: { type: "integer" } };
  expect(violations({ constructor: "text" }, schema)).toHaveLength(1);
});

it("a required field named constructor must be there", () => {
  expect(violations({}, { type: "object", required: ["constructor"] })).toHaveLength(1);
});

it("a Secret may have the type constructor", async () => {
  const body = { metadata: { name: "s" }, type: "constructor" };
  expect((await call("POST", `${core}/secrets`, { body })).status).toBe(201);
});

it("a label or annotation named constructor causes no warning", async () => {
  const word = { constructor: "x" };
  const body = pod("p", { nodeSelector: word }, { annotations: word });
  const { status, headers } = await call("POST", `${core}/pods`, { body });
  expect([status, headers.warning]).toEqual([201, undefined]);
});

it.each([
  ["a path", "GET", "/healthz/constructor", {}, 404],
  ["a subresource", "GET", `${core}/pods/p/constructor`, {}, 404],
  ["the type of a body", "POST", `${core}/pods`, { "content-type": "constructor" }, 415],
  ["the type of a patch", "PATCH", `${core}/pods/p`, { "content-type": "constructor" }, 415],
  [
    "the `as` parameter of Accept",
    "GET",
    `${core}/pods`,
    { accept: "application/json;as=constructor;g=meta.k8s.io;v=v1" },
    406,
  ],
])("constructor as %s is refused like any unknown word", async (_what, method, path, headers, status) => {
  expect((await call(method, path, { headers, ...(method !== "GET" && { body: {} }) })).status).toBe(status);
});
