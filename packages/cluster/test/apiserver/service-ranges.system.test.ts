import { afterAll, expect, it } from "vitest";
import { startControllers } from "../../src/controllers/start.ts";
import { systemClock as clock } from "../../src/machinery/clock.ts";
import { useFixture } from "./fixture.ts";

const fixture = await useFixture();
const client = fixture.call;

const { registry, pki } = fixture;
const controllers = startControllers({ registry, clock, caPem: pki.caPem, options: { volumesDir: "/nowhere" } });
afterAll(() => controllers.stop());

const ranges = "/apis/networking.k8s.io/v1/servicecidrs";
const services = "/api/v1/namespaces/default/services";
const add = (name: string, ...cidrs: string[]) =>
  client("POST", ranges, { body: { metadata: { name }, spec: { cidrs } } });
const serve = (name: string, spec: object) =>
  client("POST", services, { body: { metadata: { name }, spec: { ports: [{ port: 80 }], ...spec } } });

it("a second ServiceCIDR gives Services addresses, and stays until those Services are deleted", async () => {
  expect((await serve("early", { clusterIP: "127.77.2.9" })).status).toBe(422);
  const { status, body } = await add("more", "127.77.2.8/30");
  expect([status, body.status.conditions[0].status]).toEqual([201, "True"]);
  expect((await serve("one", { clusterIP: "127.77.2.9" })).body.spec.clusterIPs).toEqual(["127.77.2.9"]);
  expect((await serve("outside", { clusterIP: "127.77.2.12" })).status).toBe(422);

  await client("DELETE", `${ranges}/more`);
  const condition = async () => (await client("GET", `${ranges}/more`)).body.status.conditions[0];
  await expect.poll(condition).toMatchObject({ status: "False", reason: "Terminating" });
  expect((await serve("late", { clusterIP: "127.77.2.10" })).status).toBe(422);
  const headers = { "content-type": "application/merge-patch+json" };
  const label = { metadata: { labels: { kept: "yes" } } };
  expect((await client("PATCH", `${services}/one`, { headers, body: label })).status).toBe(200);
  await client("DELETE", `${services}/one`);
  await expect.poll(async () => (await client("GET", `${ranges}/more`)).status).toBe(404);
});

it("a ServiceCIDR in use can be deleted if another one contains its addresses", async () => {
  expect((await add("small", "127.77.2.16/30")).status).toBe(201);
  expect((await serve("two", { clusterIP: "127.77.2.17" })).status).toBe(201);
  await add("large", "127.77.2.0/25");
  await client("DELETE", `${ranges}/small`);
  await expect.poll(async () => (await client("GET", `${ranges}/small`)).status).toBe(404);
});

it("a ServiceCIDR outside the cluster's network is stored with a warning, and gives no addresses", async () => {
  const { status, body, headers } = await add("foreign", "10.96.0.0/24");
  const why = "Services get no address of 10.96.0.0/24: this cluster can only use 127.77.2.1-";
  expect([status, body.status.conditions[0]]).toMatchObject([201, { status: "False", reason: "OutsideNetwork" }]);
  expect(headers.warning).toContain(why);
  expect((await serve("foreign", { clusterIP: "10.96.0.9" })).status).toBe(422);
});

/** The messages of kube-apiserver 1.34. */
it.each([
  [[], "spec.cidrs: Required value: at least one CIDR required"],
  [["10.9.0.1/24"], 'spec.cidrs[0]: Invalid value: "10.9.0.1/24": must not have bits set beyond the prefix length'],
  [["FD00::/64"], 'spec.cidrs[0]: Invalid value: "FD00::/64": must be in canonical form ("fd00::/64")'],
  [["a"], 'spec.cidrs[0]: Invalid value: "a": must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)'],
  [
    ["10.9.0.0/24", "10.8.0.0/24"],
    'spec.cidrs: Invalid value: ["10.9.0.0/24","10.8.0.0/24"]: may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64',
  ],
  [
    ["10.9.0.0/24", "10.8.0.0/24", "fd00::/64"],
    'spec.cidrs: Invalid value: {"CIDRs":["10.9.0.0/24","10.8.0.0/24","fd00::/64"]}: may only hold up to 2 values',
  ],
])("a ServiceCIDR with the ranges %s is refused", async (cidrs, why) => {
  expect((await add("bad", ...cidrs)).body.message).toBe(`ServiceCIDR.networking.k8s.io "bad" is invalid: ${why}`);
});

it("a ServiceCIDR may gain a second IP family, but its range can't change", async () => {
  await add("dual", "10.7.0.0/24");
  const headers = { "content-type": "application/merge-patch+json" };
  const change = (...cidrs: string[]) => client("PATCH", `${ranges}/dual`, { headers, body: { spec: { cidrs } } });
  expect((await change("10.7.1.0/24")).status).toBe(422);
  expect((await change("10.7.0.0/24", "fd00::/64")).status).toBe(200);
});
