import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod, Service } from "kubernetes-types/core/v1.js";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import { describe, expect, it, vi } from "vitest";
import { podsOf } from "../src/deployment/deployment.ts";
import { selectedLabels } from "../src/objects/objects.ts";
import {
  optionalNote,
  podFatalReason,
  schedulingProblem,
  servicePending,
  statesWithoutProbe,
  workloadPending,
} from "../src/readiness/readiness.ts";

const set = (status: object, replicas = 3): StatefulSet =>
  ({ kind: "StatefulSet", metadata: { name: "db", generation: 2 }, spec: { replicas }, status }) as StatefulSet;

describe("workloadPending", () => {
  it.each([
    [
      set({ observedGeneration: 1, readyReplicas: 3, updatedReplicas: 3 }),
      "statefulset/db to be seen by its controller",
    ],
    [set({ observedGeneration: 2 }), "statefulset/db: 0 of 3 pods ready"],
    [set({ observedGeneration: 2, readyReplicas: 2, updatedReplicas: 3 }), "statefulset/db: 2 of 3 pods ready"],
    [set({ observedGeneration: 2, readyReplicas: 3, updatedReplicas: 1 }), "statefulset/db: 1 of 3 pods updated"],
    [set({ observedGeneration: 2, readyReplicas: 3, updatedReplicas: 3 }), undefined],
    [set({ observedGeneration: 2 }, 0), undefined],
  ])("names what is missing (%#)", (object, expected) => {
    expect(workloadPending(object)).toBe(expected);
  });

  it.each([
    ["StatefulSet", { type: "OnDelete" }, undefined],
    ["StatefulSet", { rollingUpdate: { partition: 1_000_000 } }, "statefulset/db: 1 of 3 pods updated"],
    ["DaemonSet", { type: "OnDelete" }, undefined],
    ["StatefulSet", { rollingUpdate: { partition: 2 } }, undefined],
    ["StatefulSet", { rollingUpdate: { partition: 1 } }, "statefulset/db: 1 of 2 pods updated"],
  ])("waits only for the updates that a %s with %j makes", (kind, updateStrategy, expected) => {
    const status =
      kind === "DaemonSet" ? { desiredNumberScheduled: 3, numberReady: 3 } : { readyReplicas: 3, updatedReplicas: 1 };
    const object = { kind, metadata: { name: "db" }, spec: { replicas: 3, updateStrategy }, status };
    expect(workloadPending(object as StatefulSet)).toBe(expected);
  });
});

describe("servicePending", () => {
  const service = {
    kind: "Service",
    metadata: { name: "db" },
    spec: { selector: { role: "master" } },
  } as unknown as Service;
  const slice = (ready?: boolean) =>
    ({ endpoints: [{ addresses: ["127.0.0.9"], conditions: { ready } }] }) as unknown as EndpointSlice;

  it("waits for a ready endpoint; one without a ready condition counts as ready", () => {
    expect(servicePending(service, [])).toBe("service/db to have an endpoint (role=master)");
    expect(servicePending(service, [slice(false)])).toBeDefined();
    expect(servicePending(service, [slice(false), slice(true)])).toBeUndefined();
    expect(servicePending(service, [slice(undefined)])).toBeUndefined();
  });

  it("does not wait for a Service without a selector", () => {
    expect(servicePending({ ...service, spec: {} } as Service, [])).toBeUndefined();
  });
});

describe("optionalNote", () => {
  it("returns the coracle.dev/optional annotation, or undefined without it", () => {
    expect(optionalNote(set({}))).toBeUndefined();
    const annotations = { "coracle.dev/optional": "limits are local" };
    expect(optionalNote({ metadata: { annotations } })).toBe("limits are local");
  });
});

describe("podFatalReason", () => {
  const pod = (reason: string, restartCount = 0): Pod =>
    ({
      metadata: { name: "p" },
      status: { containerStatuses: [{ name: "c", restartCount, state: { waiting: { reason, message: "why" } } }] },
    }) as Pod;

  it("gives up at once on an image that can't be pulled, and on a crash loop after three restarts", () => {
    expect(podFatalReason(pod("ErrImagePull"))).toBe("container c of pod p: ErrImagePull: why");
    expect(podFatalReason(pod("CrashLoopBackOff", 1))).toBeUndefined();
    expect(podFatalReason(pod("CrashLoopBackOff", 3))).toContain("CrashLoopBackOff");
    expect(podFatalReason(pod("ContainerCreating"))).toBeUndefined();
  });
});

describe("statesWithoutProbe", () => {
  const pod = (state: string, restartCount = 0): Pod =>
    ({
      metadata: { uid: "u" },
      spec: { containers: [{ name: "main" }, { name: "watched", readinessProbe: {} }] },
      status: {
        containerStatuses: ["main", "watched"].map((name) => ({ name, restartCount, state: { [state]: {} } })),
      },
    }) as unknown as Pod;

  it("lists containers without a readiness probe, under a key that changes with each start and exit", () => {
    expect(statesWithoutProbe(pod("running"))).toEqual(["u/main/0/running"]);
    expect(statesWithoutProbe(pod("terminated"))).toEqual(["u/main/0/terminated"]);
    expect(statesWithoutProbe(pod("running", 1))).toEqual(["u/main/1/running"]);
  });
});

it("a workload's pods are listed by the labels and the expressions of its selector", async () => {
  const matchExpressions = [
    { key: "a", operator: "In", values: ["1", "2"] },
    { key: "b", operator: "NotIn", values: ["3"] },
    { key: "c", operator: "Exists" },
    { key: "d", operator: "DoesNotExist" },
  ];
  const object = { kind: "Deployment", spec: { selector: { matchLabels: { app: "db" }, matchExpressions } } };
  const list = vi.fn(async (_resource, _selection) => ({ items: [] }));
  await podsOf({ kube: { list }, items: [{ object, namespace: "n" }] } as never);
  expect(list.mock.calls[0][1]).toEqual({ namespace: "n", labelSelector: "app=db,a in (1,2),b notin (3),c,!d" });
});

it("a workload's selected labels include those of its template that an expression names", () => {
  const selector = { matchLabels: { tier: "a" }, matchExpressions: [{ key: "app", operator: "Exists" }] };
  const template = { metadata: { labels: { tier: "a", app: "db", role: "replica" } } };
  expect(selectedLabels({ selector, template } as never)).toEqual({ tier: "a", app: "db" });
});

it("gives the scheduler's reason for a pod without a node", () => {
  const pod = (condition) => ({
    metadata: { name: "a" },
    status: { conditions: [{ type: "PodScheduled", ...condition }] },
  });
  const refused = { status: "False", reason: "Unschedulable", message: "3 Insufficient cpu." };
  expect(schedulingProblem(pod(refused))).toBe("pod/a has no node: 3 Insufficient cpu.");
  expect(schedulingProblem(pod({ status: "True" }))).toBeUndefined();
});
