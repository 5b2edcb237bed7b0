/** Tests Services in the data path: which endpoints take connections under each condition, and how they take turns. */
import type { ServiceSpec } from "kubernetes-types/core/v1.js";
import { describe, expect, test } from "vitest";
import { Balancer } from "../../src/network/proxy/balancer.ts";
import { endpointsFor } from "../../src/network/proxy/messages.ts";
import { serviceRows } from "../../src/network/proxy/service-rows.ts";
import { type EndpointSpec, service, slice } from "./objects.ts";

const context = {
  nodeAddresses: new Map([
    ["127.9.1.1", "node-1"],
    ["127.9.1.2", "node-2"],
  ]),
  nodeOfPod: new Map([["127.9.16.1", "node-1"]]),
  loopbackLoadBalancer: true,
};
const tcp = [{ name: "main", port: 7000, protocol: "TCP" }];
const spec = (extra: Partial<ServiceSpec> = {}): ServiceSpec => ({
  clusterIP: "127.9.128.1",
  ports: [{ name: "main", port: 80 }],
  ...extra,
});

const rowsOf = (own: ServiceSpec, endpoints: readonly EndpointSpec[]) =>
  serviceRows(service("web", own), [slice("web", endpoints, tcp)], context);

describe("a Service's traffic policy", () => {
  const placed = { ...slice("web", [{ address: "1" }, { address: "2" }], tcp) };
  placed.endpoints[0]!.nodeName = "node-1";
  placed.endpoints[1]!.nodeName = "node-3";
  const reached = (policy: Partial<ServiceSpec>, to: string, client: string) => {
    const own = spec({ type: "NodePort", ports: [{ name: "main", port: 80, nodePort: 30099 }], ...policy });
    const [row] = serviceRows(service("web", own), [placed], context);
    const at = row!.listen.find(({ address }) => address === to)!;
    return endpointsFor(row!, at, client).map(({ address }) => address);
  };

  test("externalTrafficPolicy Local sends external traffic only to the node's own endpoints", () => {
    const local = { externalTrafficPolicy: "Local" };
    expect(reached(local, "127.9.1.1", "10.0.0.1")).toEqual(["1"]);
    expect(reached(local, "127.9.1.2", "10.0.0.1")).toEqual([]);
    expect(reached(local, "127.0.0.1", "127.0.0.1")).toEqual(["1", "2"]);
    expect(reached(local, "127.9.128.1", "127.9.16.1")).toEqual(["1", "2"]);
    expect(reached({}, "127.9.1.2", "10.0.0.1")).toEqual(["1", "2"]);
  });

  test("internalTrafficPolicy Local sends a pod's traffic only to endpoints on its node", () => {
    const local = { internalTrafficPolicy: "Local" };
    expect(reached(local, "127.9.128.1", "127.9.16.1")).toEqual(["1"]);
    expect(reached(local, "127.9.128.1", "127.0.0.1")).toEqual(["1", "2"]);
    expect(reached(local, "127.9.1.2", "10.0.0.1")).toEqual(["1", "2"]);
  });
});

describe("endpoint conditions", () => {
  const at = (address: string, conditions: Partial<EndpointSpec> = {}): EndpointSpec => ({ address, ...conditions });
  const unready = { ready: false };
  const last = { ready: false, serving: true, terminating: true };
  const gone = { ready: false, serving: false, terminating: true };
  const cases: [string, EndpointSpec[], Partial<ServiceSpec>, takes: string[], keeps: string[]][] = [
    ["only ready endpoints get new connections", [at("1"), at("2", unready)], {}, ["1"], ["2"]],
    ["an unready endpoint gets no new connections, even if it is alone", [at("1", unready)], {}, [], ["1"]],
    [
      "terminating endpoints that still serve get new connections if none is ready",
      [at("1", unready), at("2", last), at("3", gone)],
      {},
      ["2"],
      ["1", "3"],
    ],
    ["terminating endpoints only drain while another is ready", [at("1"), at("2", last)], {}, ["1"], ["2"]],
    [
      "with publishNotReadyAddresses, all endpoints get new connections",
      [at("1"), at("2", unready), at("3", last)],
      { publishNotReadyAddresses: true },
      ["1", "2", "3"],
      [],
    ],
  ];
  test.each(cases)("%s", (_name, endpoints, extra, takes, keeps) => {
    const [row] = rowsOf(spec(extra), endpoints);
    expect(row?.endpoints.map(({ address }) => address)).toEqual(takes);
    expect(row?.draining.map(({ address }) => address)).toEqual(keeps);
  });

  test("an endpoint without conditions is ready", () => {
    const bare = { ...slice("web", [], tcp), endpoints: [{ addresses: ["1"] }] };
    expect(serviceRows(service("web", spec()), [bare], context)[0]?.endpoints).toEqual([{ address: "1", port: 7000 }]);
  });
});

describe("the addresses of a Service", () => {
  const listen = (own: ServiceSpec): string[] =>
    rowsOf(own, []).flatMap((row) =>
      row.listen.map(({ address, port, optional }) => `${address}:${port}${optional ? "?" : ""}`),
    );

  test("a node port listens on every node and on 127.0.0.1", () => {
    const ports = [{ name: "main", port: 80, nodePort: 30_080 }];
    expect(listen(spec({ type: "NodePort", ports }))).toEqual([
      "127.9.128.1:80",
      "127.9.1.1:30080",
      "127.9.1.2:30080",
      "127.0.0.1:30080?",
    ]);
  });

  test("headless and ExternalName Services listen on none", () => {
    expect(rowsOf(spec({ clusterIP: "None" }), [{ address: "1" }])).toEqual([]);
    expect(rowsOf({ type: "ExternalName", externalName: "a.test" }, [])).toEqual([]);
  });

  test("each port has its own endpoints, whose target ports may differ between pods", () => {
    const ports = [
      { name: "web", port: 80, targetPort: "web" },
      { name: "dns", port: 53, protocol: "UDP" },
      { name: "other", port: 81, protocol: "SCTP" },
    ];
    const old = slice("web", [{ address: "1" }], [{ name: "web", port: 8080, protocol: "TCP" }]);
    const next = slice(
      "web",
      [{ address: "2" }],
      [
        { name: "web", port: 9090, protocol: "TCP" },
        { name: "dns", port: 5353, protocol: "UDP" },
      ],
    );
    const rows = serviceRows(service("web", spec({ ports })), [old, next], context);
    expect(rows.map(({ id, endpoints }) => [id, endpoints])).toEqual([
      [
        "default/web/80/TCP",
        [
          { address: "1", port: 8080 },
          { address: "2", port: 9090 },
        ],
      ],
      ["default/web/53/UDP", [{ address: "2", port: 5353 }]],
    ]);
  });
});

describe("session affinity", () => {
  const endpoints = ["1", "2", "3"].map((address) => ({ address, port: 80 }));
  const seconds = 10;

  test("a client keeps its endpoint until it is idle for the timeout, or the endpoint is removed", () => {
    const balancer = new Balancer();
    const choose = (client: string, now: number, among = endpoints) =>
      balancer.choose(among, client, now, seconds)?.address;
    const first = choose("a", 0);
    expect(choose("b", 0)).not.toBe(first);
    expect(choose("a", 9_000)).toBe(first);
    expect(choose("a", 18_000)).toBe(first);
    expect(choose("a", 28_001)).not.toBe(first);
    const left = endpoints.filter(({ address }) => address !== choose("a", 28_002));
    expect(left.map(({ address }) => address)).toContain(choose("a", 28_003, left));
  });

  test("uses the Service's timeoutSeconds, three hours by default", () => {
    const sticky = { sessionAffinity: "ClientIP" };
    expect(rowsOf(spec(sticky), [])[0]?.affinitySeconds).toBe(10_800);
    const timed = { ...sticky, sessionAffinityConfig: { clientIP: { timeoutSeconds: 5 } } };
    expect(rowsOf(spec(timed), [])[0]?.affinitySeconds).toBe(5);
    expect(rowsOf(spec(), [])[0]?.affinitySeconds).toBeUndefined();
  });
});
