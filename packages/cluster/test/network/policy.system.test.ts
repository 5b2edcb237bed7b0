import type { Pod } from "kubernetes-types/core/v1.js";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import { describe, expect, test } from "vitest";
import { compilePolicies, policyPod } from "../../src/network/policy/compile.ts";
import { type Flow, type PolicyTable, permits } from "../../src/network/policy/decide.ts";

const pod = (name: string, ip: string, labels: Record<string, string>, namespace = "default"): Pod => ({
  metadata: { name, namespace, labels },
  spec: { containers: [{ name: "main", ports: [{ name: "client", containerPort: 5555 }] }] },
  status: { podIP: ip },
});

const db0 = pod("db-0", "127.10.16.1", { app: "db" });
const db1 = pod("db-1", "127.10.16.2", { app: "db" });
const web = pod("web", "127.10.16.3", { app: "web" });
const monitor = pod("monitor", "127.10.16.4", { app: "monitor" }, "ops");
const pods = [db0, db1, web, monitor];
const namespaces = [{ metadata: { name: "default" } }, { metadata: { name: "ops", labels: { team: "ops" } } }];

const policy = (spec: NetworkPolicy["spec"]): NetworkPolicy => ({
  metadata: { name: "p", namespace: "default" },
  spec,
});
const selectDb = { matchLabels: { app: "db" } };

const flow = (direction: Flow["direction"], peer: Pod | string, port: number): Flow => ({
  direction,
  peer: typeof peer === "string" ? peer : (peer.status?.podIP ?? ""),
  port,
  protocol: "TCP",
});

const compile = (policies: readonly NetworkPolicy[]): PolicyTable =>
  compilePolicies({ policies, pods: pods.flatMap((pod) => policyPod(pod) ?? []), namespaces });

/** Whether these policies permit the flow for the pod `own`. */
const judge = (own: Pod, policies: readonly NetworkPolicy[], asked: Flow): boolean =>
  permits(compile(policies), own.status?.podIP ?? "", asked);

describe("NetworkPolicy ingress", () => {
  const cases: [string, NetworkPolicy["spec"], Pod | string, number, boolean][] = [
    ["an empty policy denies all", { podSelector: {} }, web, 80, false],
    ["an empty rule permits all", { podSelector: {}, ingress: [{}] }, web, 80, true],
    ["an unselected pod is not isolated", { podSelector: { matchLabels: { app: "other" } } }, web, 80, true],
    ["an egress policy does not isolate ingress", { podSelector: selectDb, policyTypes: ["Egress"] }, web, 80, true],
    [
      "a pod selector stays in its namespace",
      { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] },
      monitor,
      80,
      false,
    ],
    ["allows a selected pod", { podSelector: {}, ingress: [{ from: [{ podSelector: selectDb }] }] }, db1, 80, true],
    ["denies other pods", { podSelector: {}, ingress: [{ from: [{ podSelector: selectDb }] }] }, web, 80, false],
    [
      "allows a pod of a selected namespace",
      { podSelector: {}, ingress: [{ from: [{ namespaceSelector: { matchLabels: { team: "ops" } } }] }] },
      monitor,
      80,
      true,
    ],
    ["allows a listed port", { podSelector: {}, ingress: [{ ports: [{ port: 80 }] }] }, web, 80, true],
    ["denies an unlisted port", { podSelector: {}, ingress: [{ ports: [{ port: 80 }] }] }, web, 81, false],
    ["allows the pod's named port", { podSelector: {}, ingress: [{ ports: [{ port: "client" }] }] }, web, 5555, true],
    ["allows a port in a range", { podSelector: {}, ingress: [{ ports: [{ port: 80, endPort: 90 }] }] }, web, 85, true],
    ["UDP rules deny TCP", { podSelector: {}, ingress: [{ ports: [{ port: 80, protocol: "UDP" }] }] }, web, 80, false],
    [
      "denies an address in an ipBlock's except list",
      { podSelector: {}, ingress: [{ from: [{ ipBlock: { cidr: "127.10.0.0/16", except: ["127.10.16.3/32"] } }] }] },
      web,
      80,
      false,
    ],
    [
      "allows an address in an ipBlock",
      { podSelector: {}, ingress: [{ from: [{ ipBlock: { cidr: "127.10.16.0/24" } }] }] },
      web,
      80,
      true,
    ],
  ];
  test.each(cases)("%s", (_name, spec, peer, port, expected) => {
    expect(judge(db0, [policy(spec)], flow("ingress", peer, port))).toBe(expected);
  });

  const both = {
    namespaceSelector: { matchLabels: { team: "ops" } },
    podSelector: { matchLabels: { app: "monitor" } },
  };
  const openTo = (...from: object[]) => [policy({ podSelector: {}, ingress: [{ from }] })];
  const more: [string, readonly NetworkPolicy[], Pod | string, number, boolean][] = [
    ["both selectors in one peer must match", openTo(both), monitor, 80, true],
    ["denies a pod that matches only one selector", openTo({ ...both, podSelector: selectDb }), monitor, 80, false],
    ["two peers are alternatives", openTo({ podSelector: selectDb }, both), monitor, 80, true],
    ["an empty namespace selector is every namespace", openTo({ namespaceSelector: {} }), monitor, 80, true],
    ["an empty list of peers allows all", openTo(), web, 80, true],
    [
      "allows a pod selected by matchExpressions",
      openTo({ podSelector: { matchExpressions: [{ key: "app", operator: "NotIn", values: ["db"] }] } }),
      web,
      80,
      true,
    ],
    [
      "denies a listed peer on an unlisted port",
      [policy({ podSelector: {}, ingress: [{ from: [{ podSelector: selectDb }], ports: [{ port: 80 }] }] })],
      db1,
      81,
      false,
    ],
    [
      "denies a port above endPort",
      [policy({ podSelector: {}, ingress: [{ ports: [{ port: 80, endPort: 90 }] }] })],
      web,
      91,
      false,
    ],
    [
      "a protocol without a port is all of its ports",
      [policy({ podSelector: {}, ingress: [{ ports: [{ protocol: "TCP" }] }] })],
      web,
      9999,
      true,
    ],
    [
      "a named port that the pod lacks allows nothing",
      [policy({ podSelector: {}, ingress: [{ ports: [{ port: "other" }] }] })],
      web,
      5555,
      false,
    ],
    ["allows an external address in an ipBlock", openTo({ ipBlock: { cidr: "10.0.0.0/8" } }), "10.1.2.3", 80, true],
    [
      "ignores a policy of another namespace",
      [{ ...policy({ podSelector: {} }), metadata: { name: "p", namespace: "ops" } }],
      web,
      80,
      true,
    ],
    ["is denied by a policy with only an empty egress list", [policy({ podSelector: {}, egress: [] })], web, 80, false],
  ];
  test.each(more)("%s", (_name, policies, peer, port, expected) => {
    expect(judge(db0, policies, flow("ingress", peer, port))).toBe(expected);
  });

  test("several policies allow the union of their rules", () => {
    const deny = policy({ podSelector: {} });
    const open = policy({ podSelector: selectDb, ingress: [{ ports: [{ port: 80 }] }] });
    expect(judge(db0, [deny, open], flow("ingress", web, 80))).toBe(true);
  });
});

describe("NetworkPolicy egress", () => {
  test("allows only the listed peers, and resolves a named port on the destination", () => {
    const rule = { to: [{ podSelector: selectDb }], ports: [{ port: "client" as const }] };
    const policies = [policy({ podSelector: {}, policyTypes: ["Egress"], egress: [rule] })];
    expect(judge(web, policies, flow("egress", db0, 5555))).toBe(true);
    expect(judge(web, policies, flow("egress", db0, 5556))).toBe(false);
    expect(judge(web, policies, flow("egress", monitor, 5555))).toBe(false);
    expect(judge(web, policies, flow("ingress", monitor, 80))).toBe(true);
  });

  const egress = (spec: object) => [policy({ podSelector: {}, ...spec })];
  const cases: [string, readonly NetworkPolicy[], Pod | string, number, boolean][] = [
    [
      "is restricted by egress rules, even without policyTypes",
      egress({ egress: [{ to: [{ podSelector: selectDb }] }] }),
      monitor,
      80,
      false,
    ],
    ["is allowed by a policy without egress rules", egress({ ingress: [] }), monitor, 80, true],
    ["is allowed by an empty egress list without policyTypes", egress({ egress: [] }), monitor, 80, true],
    ["is denied by policyTypes Egress without rules", egress({ policyTypes: ["Egress"] }), monitor, 80, false],
    [
      "is denied to an address in an ipBlock's except list",
      egress({
        policyTypes: ["Egress"],
        egress: [{ to: [{ ipBlock: { cidr: "0.0.0.0/0", except: ["10.0.0.0/8"] } }] }],
      }),
      "10.1.1.1",
      80,
      false,
    ],
    [
      "is allowed to an address outside an ipBlock's except list",
      egress({
        policyTypes: ["Egress"],
        egress: [{ to: [{ ipBlock: { cidr: "0.0.0.0/0", except: ["10.0.0.0/8"] } }] }],
      }),
      "11.1.1.1",
      80,
      true,
    ],
    [
      "is allowed to a selected namespace",
      egress({ policyTypes: ["Egress"], egress: [{ to: [{ namespaceSelector: { matchLabels: { team: "ops" } } }] }] }),
      monitor,
      80,
      true,
    ],
    [
      "is allowed to the last port of a range",
      egress({ policyTypes: ["Egress"], egress: [{ ports: [{ port: 6443, endPort: 6445 }] }] }),
      monitor,
      6445,
      true,
    ],
  ];
  test.each(cases)("%s", (_name, policies, peer, port, expected) => {
    expect(judge(web, policies, flow("egress", peer, port))).toBe(expected);
  });

  test("is denied at the sender if the destination's ingress rules deny it", () => {
    const policies = [policy({ podSelector: selectDb, ingress: [{ from: [{ podSelector: selectDb }] }] })];
    expect(judge(web, policies, flow("egress", db0, 5555))).toBe(false);
    expect(judge(db1, policies, flow("egress", db0, 5555))).toBe(true);
    expect(judge(web, policies, flow("egress", monitor, 80))).toBe(true);
  });

  test("is also enforced at the receiver, since a Service's proxy may pick any endpoint", () => {
    const ofWeb = { podSelector: { matchLabels: { app: "web" } }, policyTypes: ["Egress"] };
    const policies = [policy({ ...ofWeb, egress: [{ to: [{ podSelector: { matchLabels: { app: "monitor" } } }] }] })];
    expect(judge(db0, policies, flow("ingress", web, 5555))).toBe(false);
    expect(judge(db0, policies, flow("ingress", db1, 5555))).toBe(true);
    const open = [policy({ ...ofWeb, egress: [{ to: [{ podSelector: selectDb }], ports: [{ port: 5555 }] }] })];
    expect(judge(db0, open, flow("ingress", web, 5555))).toBe(true);
    expect(judge(db0, open, flow("ingress", web, 5556))).toBe(false);
  });

  test("a Service is reachable while one of its endpoints is", () => {
    const policies = [
      policy({
        podSelector: { matchLabels: { app: "web" } },
        policyTypes: ["Egress"],
        egress: [{ to: [{ podSelector: selectDb }] }],
      }),
    ];
    const services = { "127.10.128.1:80": ["127.10.16.1:5555"], "127.10.128.2:80": ["127.10.16.4:80"] };
    const table = { ...compile(policies), services };
    expect(permits(table, "127.10.16.3", flow("egress", "127.10.128.1", 80))).toBe(true);
    expect(permits(table, "127.10.16.3", flow("egress", "127.10.128.2", 80))).toBe(false);
  });
});

test("a NetworkPolicy always allows traffic from the node itself", () => {
  const table = { ...compile([policy({ podSelector: {} })]), nodeAddresses: ["127.0.0.1"] };
  expect(permits(table, "127.10.16.1", flow("ingress", "127.0.0.1", 80))).toBe(true);
});

test("a terminated pod is no longer a NetworkPolicy peer, since its address may be reused", () => {
  expect(policyPod({ ...web, status: { ...web.status, phase: "Succeeded" } })).toBeUndefined();
  expect(policyPod({ ...web, status: {} })).toBeUndefined();
  expect(policyPod({ ...web, status: {} }, "127.10.16.9")).toMatchObject({ address: "127.10.16.9" });
});

test("compiling NetworkPolicies is O(policies x pods), not quadratic in pods", () => {
  let looks = 0;
  const counted = Array.from({ length: 200 }, (_, index) => ({
    namespace: "default",
    address: `127.10.17.${index}`,
    ports: [],
    get labels() {
      looks++;
      return { app: "db" };
    },
  }));
  const rule = { from: [{ podSelector: selectDb }], ports: [{ port: 5555 }] };
  const policies = Array.from({ length: 5 }, () => policy({ podSelector: selectDb, ingress: [rule] }));
  const table = compilePolicies({ policies, pods: counted, namespaces });
  expect(table.rules).toHaveLength(5);
  expect(Object.keys(table.pods)).toHaveLength(200);
  // Each policy looks at a pod's labels twice: once to select it, and once as a peer.
  expect(looks).toBe(2 * 5 * 200);
});

describe("the NetworkPolicy of a partition fault", () => {
  const owner = { apiVersion: "faults.coracle.dev/v1", kind: "Fault", name: "cut", uid: "1" };
  const fault = (spec: NetworkPolicy["spec"]): NetworkPolicy => ({
    metadata: { name: "fault-cut", namespace: "default", ownerReferences: [owner] },
    spec,
  });
  const members = policy({ podSelector: selectDb, ingress: [{ from: [{ podSelector: selectDb }] }] });

  test("separates pods that another policy lets connect", () => {
    const cut = fault({ podSelector: selectDb, policyTypes: ["Ingress"] });
    expect(judge(db0, [members], flow("ingress", db1, 80))).toBe(true);
    for (const policies of [
      [members, cut],
      [cut, members],
    ])
      expect(judge(db0, policies, flow("ingress", db1, 80))).toBe(false);
  });

  test("allows nothing that another fault forbids", () => {
    const without = (peer: Pod) => ({ cidr: "0.0.0.0/0", except: [`${peer.status?.podIP}/32`] });
    const cuts = [web, monitor].map((peer) =>
      fault({ podSelector: selectDb, ingress: [{ from: [{ ipBlock: without(peer) }] }] }),
    );
    expect([web, monitor, db1].map((peer) => judge(db0, cuts, flow("ingress", peer, 80)))).toEqual([
      false,
      false,
      true,
    ]);
  });

  test("allows nothing that another policy forbids", () => {
    const others = { cidr: "0.0.0.0/0", except: ["127.10.16.2/32"] };
    const cut = fault({ podSelector: selectDb, ingress: [{ from: [{ ipBlock: others }] }] });
    expect(judge(db0, [cut], flow("ingress", web, 80))).toBe(true);
    expect(judge(db0, [members, cut], flow("ingress", web, 80))).toBe(false);
  });
});
