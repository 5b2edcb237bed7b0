/** What the server remembers of the APIs that others serve. */
import { expect, it } from "vitest";
import { describeResources } from "../../src/apiserver/aggregation/describe.ts";
import { RemoteDiscovery } from "../../src/apiserver/aggregation/remote-discovery.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { testPlan } from "./fixture.ts";

const resource = "apiservices.apiregistration.k8s.io";

it("the discovery cache drops a deleted APIService, and ignores a late response for it", async () => {
  const registry = await openRegistry({ plan: testPlan });
  const cache = new RemoteDiscovery(registry, new AbortController().signal);
  const spec = { group: "sea.example", version: "v1", groupPriorityMinimum: 1, versionPriority: 1 };
  const api = await registry.create(resource, { metadata: { name: "v1.sea.example" }, spec });
  cache.set(api, []);
  expect(cache.size).toBe(1);
  await registry.delete(resource, "", "v1.sea.example");
  expect(cache.size).toBe(0);
  cache.set(api, []);
  expect(cache.size).toBe(0);
  await registry.close();
});

it("the resource list of an aggregated API server is parsed in linear time", () => {
  let reads = 0;
  const row = (name) => ({
    get name() {
      reads++;
      return name;
    },
    kind: "Boat",
    verbs: ["get"],
  });
  const names = Array.from({ length: 500 }, (_, index) => `boats${index}`);
  const resources = names.flatMap((name) => [row(`${name}/status`), row(name)]);
  const described = describeResources("sea.example", "v1", { resources });
  expect(described.map((each) => each.remoteSubresources?.map(([name]) => name))).toEqual(names.map(() => ["status"]));
  expect(reads).toBeLessThanOrEqual(4 * resources.length);
});
