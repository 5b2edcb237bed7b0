import type { Node, Pod } from "kubernetes-types/core/v1.js";
import { describe, expect, it } from "vitest";
import { decideNode } from "../../src/controllers/scheduler/decide.ts";
import { tolerates } from "../../src/controllers/scheduler/taints.ts";
import type { ClusterView } from "../../src/controllers/scheduler/view.ts";
import { nodeObject } from "./support/fake-kubelet.ts";
import { claimTemplate, container, pod } from "./support/manifests.ts";
import { openWorld, type World, worldWith } from "./support/world.ts";

const node = (name: string, extra: Partial<Node> = {}): Node => ({ ...nodeObject(name), ...extra });
const view = (...nodes: (Node | [Node, ...Pod[]])[]): ClusterView => ({
  claims: [],
  nodes: nodes.map((each) =>
    Array.isArray(each) ? { node: each[0], pods: each.slice(1) as Pod[] } : { node: each, pods: [] },
  ),
});

const notHelpful = (n: number) =>
  ` no new claims to deallocate, preemption: 0/${n} nodes are available: ${n} Preemption is not helpful for scheduling.`;
const noVictims = (n: number) =>
  ` no new claims to deallocate, preemption: 0/${n} nodes are available: ${n} No preemption victims found for incoming pod.`;

const requesting = (cpu: string) =>
  pod("big", { spec: { containers: [container({ resources: { requests: { cpu } } })] } });
const apart = pod("db-1", {
  labels: { app: "db" },
  spec: {
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [
          {
            topologyKey: "kubernetes.io/hostname",
            labelSelector: { matchExpressions: [{ key: "app", operator: "In", values: ["db"] }] },
          },
        ],
      },
    },
  },
});
const tainted = node("a", { spec: { taints: [{ key: "team", value: "x", effect: "NoSchedule" }] } });

const listening = (name: string, hostIP?: string) =>
  pod(name, {
    spec: { containers: [container({ ports: [{ containerPort: 80, hostPort: 80, ...(hostIP && { hostIP }) }] })] },
  });

describe("a host port", () => {
  it.each([
    [undefined, "127.0.0.1", false],
    ["127.0.0.1", "0.0.0.0", false],
    ["127.0.0.1", "127.0.0.1", false],
    ["127.0.0.1", "127.0.0.2", true],
  ])("in use on host IP %s is free for host IP %s: %s", (taken, wanted, isFree) => {
    const found = decideNode(listening("p", wanted), view([node("a"), listening("x", taken)]));
    expect("node" in found).toBe(isFree);
  });
});

describe("the scheduler's choice of a node", () => {
  const cases: [string, Pod, ClusterView, object][] = [
    ["picks the only node", pod("p"), view(node("a")), { node: "a" }],
    ["picks the node with fewer pods", pod("p"), view([node("a"), pod("x")], node("b")), { node: "b" }],
    ["fails without nodes", pod("p"), view(), { message: "no nodes available to schedule pods" }],
    [
      "fails if no node matches the node selector",
      pod("p", { spec: { nodeSelector: { disk: "ssd" } } }),
      view(node("a")),
      { message: `0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector.${notHelpful(1)}` },
    ],
    [
      "fails if the nodes are cordoned or tainted",
      pod("p"),
      view(tainted, node("b", { spec: { unschedulable: true } })),
      {
        message: `0/2 nodes are available: 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable.${notHelpful(2)}`,
      },
    ],
    [
      "picks a node whose taint is tolerated",
      pod("p", { spec: { tolerations: [{ key: "team", operator: "Equal", value: "x", effect: "NoSchedule" }] } }),
      view(tainted),
      { node: "a" },
    ],
    [
      "fails if the pod requests more CPU than any node has",
      requesting("8"),
      view(node("a")),
      { message: `0/1 nodes are available: 1 Insufficient cpu.${notHelpful(1)}` },
    ],
    [
      "fails if other pods have requested the CPU",
      requesting("3"),
      view([node("a"), requesting("2")]),
      { message: `0/1 nodes are available: 1 Insufficient cpu.${noVictims(1)}` },
    ],
    [
      "picks the node that satisfies the pod's anti-affinity",
      apart,
      view([node("a"), pod("db-0", { labels: { app: "db" } })], node("b")),
      { node: "b" },
    ],
    [
      "fails if no node satisfies the pod's anti-affinity",
      apart,
      view([node("a"), pod("db-0", { labels: { app: "db" } })]),
      { message: `0/1 nodes are available: 1 node(s) didn't match pod anti-affinity rules.${noVictims(1)}` },
    ],
    [
      "fails if an existing pod's anti-affinity excludes the pod",
      pod("db-2", { labels: { app: "db" } }),
      view([node("a"), apart]),
      {
        message: `0/1 nodes are available: 1 node(s) didn't satisfy existing pods anti-affinity rules.${noVictims(1)}`,
      },
    ],
    [
      "fails if a claim does not exist",
      pod("p"),
      { ...view(node("a")), claims: [{ name: "data", claim: undefined, volume: undefined }] },
      { message: `0/1 nodes are available: persistentvolumeclaim "data" not found.${notHelpful(1)}` },
    ],
    [
      "waits for a claim that is being provisioned",
      pod("p"),
      {
        ...view(node("a")),
        claims: [{ name: "data", claim: { spec: { storageClassName: "standard" } }, volume: undefined }],
      },
      { waitsFor: "data" },
    ],
    [
      "fails if an unbound claim has no StorageClass",
      pod("p"),
      { ...view(node("a")), claims: [{ name: "data", claim: { spec: { storageClassName: "" } }, volume: undefined }] },
      { message: `0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims.${notHelpful(1)}` },
    ],
    [
      "picks the fuller node if a topology spread constraint requires it",
      pod("w", {
        labels: { app: "w" },
        spec: {
          topologySpreadConstraints: [
            {
              maxSkew: 1,
              topologyKey: "kubernetes.io/hostname",
              whenUnsatisfiable: "DoNotSchedule",
              labelSelector: { matchLabels: { app: "w" } },
            },
          ],
        },
      }),
      view([node("a"), pod("w0", { labels: { app: "w" } })], [node("b"), pod("x"), pod("y")]),
      { node: "b" },
    ],
  ];
  it.each(cases)("%s", (_, incoming, cluster, expected) => {
    expect(decideNode(incoming, cluster)).toEqual(expected);
  });

  it("applies pod anti-affinity only to the namespaces that its namespaceSelector matches", () => {
    const lonely = structuredClone(apart);
    const terms = lonely.spec!.affinity!.podAntiAffinity!.requiredDuringSchedulingIgnoredDuringExecution!;
    lonely.spec!.affinity!.podAntiAffinity!.requiredDuringSchedulingIgnoredDuringExecution = terms.map((term) => ({
      ...term,
      namespaceSelector: { matchLabels: { team: "x" } },
    }));
    const other = pod("db-0", { labels: { app: "db" } });
    other.metadata!.namespace = "theirs";
    const place = (team: string) =>
      decideNode(lonely, { ...view([node("a"), other]), namespaces: new Map([["theirs", { team }]]) });
    expect(place("y")).toEqual({ node: "a" });
    expect(place("x")).toHaveProperty("message");
  });
});

describe("topology spread constraints", () => {
  const zoned = (name: string, zone: string, extra: Partial<Node> = {}) => ({
    ...node(name, extra),
    metadata: { name, labels: { zone } },
  });
  const spreading = (constraint: object) =>
    pod("p", {
      labels: { app: "x" },
      spec: {
        topologySpreadConstraints: [
          {
            maxSkew: 1,
            topologyKey: "zone",
            labelSelector: { matchLabels: { app: "x" } },
            whenUnsatisfiable: "DoNotSchedule",
            ...constraint,
          },
        ],
      },
    });
  const one = pod("x", { labels: { app: "x" } });
  const closed = { spec: { taints: [{ key: "k", effect: "NoSchedule" }] } };
  it.each([
    ["block a pod with fewer zones than minDomains", { minDomains: 2 }, view([zoned("a", "1"), one]), undefined],
    ["count a tainted zone by default", {}, view([zoned("a", "1"), one], zoned("b", "2", closed)), undefined],
    [
      "ignore a tainted zone with nodeTaintsPolicy Honor",
      { nodeTaintsPolicy: "Honor" },
      view([zoned("a", "1"), one], zoned("b", "2", closed)),
      "a",
    ],
    [
      "with ScheduleAnyway prefer the zone with fewer matching pods",
      { whenUnsatisfiable: "ScheduleAnyway" },
      view([zoned("a", "1"), one], zoned("b", "1"), [zoned("c", "2"), pod("y")]),
      "c",
    ],
    [
      "with ScheduleAnyway rank a node without the topology label last",
      { whenUnsatisfiable: "ScheduleAnyway" },
      view(node("a"), [zoned("b", "1"), one]),
      "b",
    ],
  ])("%s", (_, constraint, cluster, expected) => {
    const decision = decideNode(spreading(constraint), cluster);
    expect("node" in decision ? decision.node : undefined).toBe(expected);
  });
});

it("the scheduler counts the pods of all domains once per decision, not once per node", () => {
  let reads = 0;
  const running = {
    spec: { containers: [] },
    metadata: {
      get labels() {
        reads++;
        return { app: "x" };
      },
    },
  };
  const nodes = Array.from({ length: 50 }, (_, index) => ({
    node: { ...node(`n${index}`), metadata: { name: `n${index}`, labels: { zone: `z${index % 3}` } } },
    pods: [running],
  }));
  const rule = { maxSkew: 50, topologyKey: "zone", labelSelector: { matchLabels: { app: "x" } } };
  const topologySpreadConstraints = ["DoNotSchedule", "ScheduleAnyway"].map((each) => ({
    ...rule,
    whenUnsatisfiable: each,
  }));
  decideNode({ metadata: {}, spec: { containers: [], topologySpreadConstraints } }, { nodes, claims: [] });
  expect(reads).toBeGreaterThan(0);
  expect(reads).toBeLessThanOrEqual(4 * nodes.length);
});

describe("whether a toleration matches a taint", () => {
  const taint = { key: "k", value: "v", effect: "NoSchedule" };
  it.each([
    [{ key: "k", operator: "Exists" }, true],
    [{ operator: "Exists" }, true],
    [{ key: "k", value: "v" }, true],
    [{ key: "k", value: "w" }, false],
    [{ key: "k", operator: "Exists", effect: "NoExecute" }, false],
    [{ value: "v" }, false],
  ])("%o: %s", (toleration, expected) => {
    expect(tolerates(toleration, taint)).toBe(expected);
  });
});

describe("scheduler", () => {
  it("binds a pod, records a Scheduled event, and sets PodScheduled", async () => {
    const world = await worldWith(pod("p"));
    const { spec, status } = world.object("pods", "default", "p");
    expect(spec.nodeName).toBe("node-1");
    expect(status.conditions).toContainEqual(expect.objectContaining({ type: "PodScheduled", status: "True" }));
    expect(world.events("p")).toEqual(["Scheduled: Successfully assigned default/p to node-1"]);
  });

  it("spreads pods that are created together", async () => {
    const world = await openWorld({ nodes: ["a", "b", "c"] });
    await Promise.all(["p", "q", "r"].map((name) => world.registry.create("pods", pod(name))));
    await world.settle();
    expect(
      world.registry
        .list("pods")
        .map(({ spec }) => spec?.nodeName)
        .sort(),
    ).toEqual(["a", "b", "c"]);
  });

  it("reports an unschedulable pod once, and binds it when a matching node is added", async () => {
    const world = await worldWith(pod("p", { spec: { nodeSelector: { disk: "ssd" } } }));
    const message = `0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector.${notHelpful(1)}`;
    expect(world.events("p")).toEqual([`FailedScheduling: ${message}`]);
    expect(world.object("pods", "default", "p").status.conditions).toContainEqual(
      expect.objectContaining({ type: "PodScheduled", status: "False", reason: "Unschedulable", message }),
    );
    expect(world.registry.list("events").find(({ reason }) => reason === "FailedScheduling")?.count).toBe(1);
    await world.apply(nodeObject("node-2", { labels: { disk: "ssd" } }));
    expect(world.object("pods", "default", "p").spec.nodeName).toBe("node-2");
  });

  it.each(["is placed", "gets its label"])("binds a pod with pod affinity when the matching pod %s", async (event) => {
    const world = await openWorld();
    const labels = { app: "db" };
    const term = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: labels } };
    const affinity = { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
    await world.apply(pod("other"));
    await world.apply(pod("p", { spec: { affinity } }));
    expect(world.object("pods", "default", "p").spec.nodeName).toBeUndefined();
    if (event === "is placed") await world.apply(pod("db", { labels }));
    else
      await world.registry.modify(
        "pods",
        "default",
        "other",
        (draft) => void Object.assign(draft.metadata!, { labels }),
      );
    await world.settle();
    expect(world.object("pods", "default", "p").spec.nodeName).toBe("node-1");
  });

  it("waits for a pod's PersistentVolumeClaim", async () => {
    const world = await worldWith(
      pod("p", { spec: { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] } }),
    );
    expect(world.events("p")[0]).toContain('persistentvolumeclaim "data" not found');
    const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", ...claimTemplate("data") };
    await world.apply({ ...claim, metadata: { name: "data", namespace: "default" } });
    expect(world.object("pods", "default", "p").spec.nodeName).toBe("node-1");
  });
});

describe("preemption", () => {
  const classes = { low: 1, middle: 10, high: 100 };
  const openRanked = async (...nodes: string[]) => {
    const world = await openWorld({ nodes });
    for (const [name, value] of Object.entries(classes))
      await world.apply({ apiVersion: "scheduling.k8s.io/v1", kind: "PriorityClass", metadata: { name }, value });
    return world;
  };
  const using = (name: string, cpu: string, priorityClassName: keyof typeof classes, node?: string) =>
    pod(name, {
      spec: {
        priorityClassName,
        containers: [container({ resources: { requests: { cpu } } })],
        ...(node && { nodeSelector: { "kubernetes.io/hostname": node } }),
      },
    });
  const placed = (world: World) =>
    world.registry.list("pods").flatMap(({ metadata, spec }) => (spec?.nodeName ? [metadata.name] : []));

  it("evicts the pods of lowest priority to make room for one of higher priority", async () => {
    const world = await openRanked("a", "b");
    await world.apply(
      using("kept", "3", "high", "a"),
      using("small", "1", "low", "b"),
      using("large", "3", "low", "b"),
    );
    await world.apply(using("new", "3", "high"));
    expect(world.object("pods", "default", "new").spec.nodeName).toBe("b");
    expect(world.podNames()).toEqual(["kept", "new", "small"]);
    expect(world.events("new")[0]).toBe("FailedScheduling: 0/2 nodes are available: 2 Insufficient cpu.");
    expect(world.events("large").at(-1)).toMatch(/^Preempted: Preempted by pod .* on node b$/);
  });

  it.each([
    ["spares pods whose budget allows no disruption, if others can go", { matchLabels: { app: "db" } }, "guarded"],
    ["ignores a budget that selects all pods, as Kubernetes does", {}, "other"],
  ])("%s", async (_, selector, kept) => {
    const world = await openRanked("a", "b");
    await world.apply({
      apiVersion: "policy/v1",
      kind: "PodDisruptionBudget",
      metadata: { name: "db", namespace: "default" },
      spec: { minAvailable: 1, selector },
    });
    const guarded = using("guarded", "3", "low", "a");
    await world.apply(
      { ...guarded, metadata: { ...guarded.metadata, labels: { app: "db" } } },
      using("other", "3", "middle", "b"),
    );
    await world.apply(using("new", "3", "high"));
    expect(world.podNames()).toEqual([kept, "new"].sort());
  });

  it("makes room for one of two pods that preempt at the same time", async () => {
    const world = await openRanked("a");
    const cordon = async (unschedulable: boolean) => {
      await world.modify("nodes", "", "a", (draft) => {
        draft.spec = { ...draft.spec, unschedulable };
      });
    };
    await world.apply(using("old", "3", "low"));
    await cordon(true);
    await world.apply(using("one", "3", "high"), using("two", "3", "high"));
    expect(placed(world)).toEqual(["old"]);
    await cordon(false);
    expect(placed(world)).toHaveLength(1);
    expect(world.podNames()).toEqual(["one", "two"]);
  });

  it("clears a pod's nominated node when a pod of higher priority takes its room", async () => {
    const world = await openRanked("a");
    await world.apply(using("old", "3", "low"));
    world.kubelet.holdStop("old");
    await world.apply(using("overtaken", "3", "middle"));
    expect(world.object("pods", "default", "overtaken").status.nominatedNodeName).toBe("a");
    await world.apply(using("top", "3", "high"), using("small", "1", "low"));
    await world.kubelet.letStop("default", "old");
    await world.settle();
    expect(placed(world).sort()).toEqual(["small", "top"]);
    expect(world.object("pods", "default", "overtaken").status.nominatedNodeName).toBeUndefined();
  });
});
