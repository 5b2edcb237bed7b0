/** Custom resources in several versions. */
import { once } from "node:events";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { text as textOf } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { issueAuthority, issueServingCertificate } from "../../src/apiserver/pki/issue.ts";
import type { ApiRegistry, WatchMessage } from "../../src/machinery/api-registry.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { whenConverted } from "../../src/machinery/versions/unconverted.ts";
import { fixedClock, plan } from "./support.ts";

const definitions = "customresourcedefinitions.apiextensions.k8s.io";
const key = "boats.sea.example";
const version = (name: string, properties: ApiObject = {}) => ({
  name,
  served: true,
  storage: name === "v1",
  schema: { openAPIV3Schema: { type: "object", properties, "x-kubernetes-preserve-unknown-fields": true } },
});
const definition = (conversion?: ApiObject) => ({
  metadata: { name: key },
  spec: {
    group: "sea.example",
    scope: "Namespaced",
    names: { plural: "boats", kind: "Boat" },
    versions: [version("v1"), version("v2")],
    ...(conversion && { conversion }),
  },
});

let registry: ApiRegistry;
let advance: (ms: number) => void;
beforeEach(async () => {
  const time = fixedClock();
  advance = time.advance;
  registry = await openRegistry({ plan, clock: time });
});
afterEach(() => registry.close());

const boats = (name: string) => registry.find("sea.example", name, "boats")!;
const read = (name: string) => whenConverted(() => registry.read(boats(name), "default", "b"));
const create = (fields: ApiObject, at = "v1") =>
  registry.post(boats(at), "default", { metadata: { name: "b" }, ...fields }, {});

describe("custom resource versions without a conversion webhook", () => {
  beforeEach(() => registry.create(definitions, definition()));

  it("show each object under the version that was asked for", async () => {
    await create({ seats: 3 });
    expect(await read("v2")).toMatchObject({ apiVersion: "sea.example/v2", seats: 3 });
    const { object } = await registry.patch(boats("v2"), "default", "b", "merge", { color: "red" }, {});
    expect(object).toMatchObject({ apiVersion: "sea.example/v2", seats: 3, color: "red" });
    expect(registry.page(boats("v1"), {}).items).toMatchObject([{ apiVersion: "sea.example/v1", color: "red" }]);
  });

  it("can be modified through the registry, whichever version created the object", async () => {
    await create({}, "v2");
    await registry.modify(key, "default", "b", (draft: ApiObject) => void Object.assign(draft, { seats: 1 }));
    expect(await read("v2")).toMatchObject({ seats: 1 });
  });

  it("are stored in the definition's storage version", async () => {
    const { object } = await create({ seats: 3 }, "v2");
    expect([object.apiVersion, registry.get(key, "default", "b").apiVersion]).toEqual([
      "sea.example/v2",
      "sea.example/v1",
    ]);
    await registry.modify(definitions, "", key, (draft: ApiObject) => {
      for (const each of draft.spec.versions) each.storage = each.name === "v2";
    });
    const same = await read("v1");
    await registry.put(boats("v1"), "default", "b", { ...same }, {});
    expect(registry.get(key, "default", "b").apiVersion).toBe("sea.example/v2");
  });

  it("can't be removed while objects may be stored in them", async () => {
    const swap = (draft: ApiObject) =>
      void Object.assign(draft.spec, { versions: [{ ...version("v2"), storage: true }] });
    await expect(registry.modify(definitions, "", key, swap)).rejects.toThrow(/v1 was previously a storage version/);
    await registry.modify(definitions, "", key, (draft: ApiObject) => {
      for (const each of draft.spec.versions) each.storage = each.name === "v2";
    });
    await expect(registry.modify(definitions, "", key, swap)).rejects.toThrow(/v1 was previously a storage version/);
    const forget = (draft: ApiObject) => void Object.assign(draft.status, { storedVersions: ["v2"] });
    await registry.modify(definitions, "", key, forget, { subresource: "status" });
    await registry.modify(definitions, "", key, swap);
  });

  it("fill new defaults into old objects", async () => {
    await create({});
    await registry.modify(definitions, "", key, (draft: ApiObject) => {
      draft.spec.versions[0] = version("v1", { seats: { type: "integer", default: 2 } });
    });
    expect(await read("v1")).toMatchObject({ seats: 2 });
  });
});

describe("a conversion webhook", () => {
  let server: Server;
  let answer: (request: ApiObject) => ApiObject;
  beforeEach(async () => {
    const authority = issueAuthority();
    const { certificatePem: cert, keyPem } = issueServingCertificate(authority, ["127.0.0.1"]);
    server = createServer({ cert, key: keyPem }, async (request, response) => {
      const text = await textOf(request);
      const review = JSON.parse(text);
      response.end(JSON.stringify({ ...review, response: { uid: review.request.uid, ...answer(review.request) } }));
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    answer = ({ objects, desiredAPIVersion }) => ({
      result: { status: "Success" },
      convertedObjects: objects.map(({ place, spot, ...rest }: ApiObject) => ({
        ...rest,
        apiVersion: desiredAPIVersion,
        [desiredAPIVersion.endsWith("v2") ? "spot" : "place"]: place ?? spot,
        metadata: { name: "renamed", labels: { converted: "yes" } },
      })),
    });
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const clientConfig = { url, caBundle: Buffer.from(authority.certificatePem).toString("base64") };
    const webhook = { clientConfig, conversionReviewVersions: ["v1"] };
    await registry.create(definitions, definition({ strategy: "Webhook", webhook }));
  });
  afterEach(() => {
    server.close();
    server.closeAllConnections();
  });

  it("converts objects for reads and patches in another version", async () => {
    await create({ place: "port" });
    expect(await read("v2")).toMatchObject({ metadata: { name: "b", labels: { converted: "yes" } }, spot: "port" });
    const { object } = await registry.patch(boats("v2"), "default", "b", "merge", { spot: "sea" }, {});
    expect(object).toMatchObject({ apiVersion: "sea.example/v2", spot: "sea" });
    expect(await read("v1")).toMatchObject({ apiVersion: "sea.example/v1", place: "sea" });
  });

  it("converts a new object to the storage version", async () => {
    const { object } = await create({ spot: "port" }, "v2");
    expect(object).toMatchObject({ apiVersion: "sea.example/v2", spot: "port" });
    expect(registry.get(key, "default", "b")).toMatchObject({ apiVersion: "sea.example/v1", place: "port" });
  });

  it("loses no concurrent write during a conversion", async () => {
    await create({ place: "port" });
    const add = (name: string, value: string, at: string) =>
      registry.patch(boats(at), "default", "b", "merge", { [name]: value }, {});
    await Promise.all([add("color", "red", "v2"), add("flag", "blue", "v1"), add("sail", "white", "v2")]);
    expect(await read("v1")).toMatchObject({ place: "port", color: "red", flag: "blue", sail: "white" });
    const twice = await Promise.allSettled(["v2", "v2"].map((at) => create({ metadata: { name: "c" } }, at)));
    expect(twice.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  });

  it("converts watch events, in order", async () => {
    await create({ place: "port" });
    const seen: string[] = [];
    const note = (message: WatchMessage) =>
      void seen.push("object" in message ? `${message.type} ${message.object.spot}` : message.type);
    const stop = registry.watch(boats("v2"), {}, note);
    await registry.patch(boats("v1"), "default", "b", "merge", { place: "sea" }, {});
    await registry.patch(boats("v2"), "default", "b", "merge", { spot: "dock" }, {});
    await expect.poll(() => seen, { interval: 5 }).toEqual(["ADDED port", "MODIFIED sea", "MODIFIED dock"]);
    stop();
  });

  it("never lets a bookmark overtake changes that wait for conversion", async () => {
    await create({ place: "port" });
    const seen: WatchMessage[] = [];
    const stop = registry.watch(boats("v2"), { allowBookmarks: true }, (message) => void seen.push(message));
    advance(60_000);
    const { resourceVersion } = registry;
    await registry.patch(boats("v1"), "default", "b", "merge", { place: "sea" }, {});
    await expect.poll(() => seen.map(({ type }) => type), { interval: 5 }).toEqual(["ADDED", "BOOKMARK", "MODIFIED"]);
    expect(seen[1]).toEqual({ type: "BOOKMARK", resourceVersion });
    stop();
  });

  it("converts a list that is larger than its response limit", async () => {
    const cargo = "x".repeat(1_000_000);
    for (const name of ["a", "b", "c", "d"]) await create({ metadata: { name }, cargo });
    const { items } = await whenConverted(() => registry.page(boats("v2"), {}));
    expect(items.map(({ apiVersion }) => apiVersion)).toEqual(Array(4).fill("sea.example/v2"));
  });

  it("is not needed when the cluster deletes an object", async () => {
    await create({ spot: "port" }, "v2");
    answer = () => ({ result: { status: "Failed" } });
    await registry.delete(key, "default", "b");
    expect(registry.get(key, "default", "b")).toBeUndefined();
  });

  it("that fails has its message quoted in the error", async () => {
    await create({ place: "port" });
    answer = () => ({ result: { status: "Failed", message: "no idea" } });
    await expect(read("v2")).rejects.toThrow("conversion webhook for Boat.sea.example failed: no idea");
  });
});
