/** A node's own check of the pods that name it. */
import type { Pod, PodSpec } from "kubernetes-types/core/v1.js";
import { expect, it } from "vitest";
import { admissionFailureOn } from "../../src/kubelet/admission.ts";

const pod = (container: object, spec: Partial<PodSpec> = {}): Pod => ({
  metadata: { name: "p" },
  spec: { containers: [{ name: "c", ...container }], ...spec },
});
const node = {
  metadata: { name: "n", labels: { zone: "a" } },
  spec: { taints: [{ key: "gone", effect: "NoExecute" }] },
  status: { allocatable: { cpu: "2", memory: "1Gi", pods: "2" } },
};
const tolerations = [{ operator: "Exists" }];
const port = { ports: [{ containerPort: 80, hostPort: 80 }] };

it.each([
  ["accepts a pod that fits", { resources: { requests: { cpu: "1" } } }, { tolerations }, undefined],
  [
    "rejects a pod that requests too much CPU",
    { resources: { requests: { cpu: "1500m" } } },
    { tolerations },
    "OutOfcpu: Pod was rejected: Node didn't have enough resource: cpu, requested: 1500, used: 1000, capacity: 2000",
  ],
  [
    "rejects a pod whose host port is in use",
    port,
    { tolerations },
    "NodePorts: Pod was rejected: Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports",
  ],
  [
    "rejects a pod whose node selector does not match",
    {},
    { tolerations, nodeSelector: { zone: "b" } },
    "NodeAffinity: Pod was rejected: Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector",
  ],
  [
    "rejects a pod that does not tolerate the node's taint",
    {},
    {},
    "TaintToleration: Pod was rejected: Predicate TaintToleration failed: node(s) had taints that the pod didn't tolerate",
  ],
])("the kubelet %s", (_, container, spec, expected) => {
  const other = pod({ resources: { requests: { cpu: "1" } }, ...port });
  const refusal = admissionFailureOn(pod(container, spec), { node, pods: [other] });
  expect(refusal && `${refusal.reason}: ${refusal.message}`).toBe(expected);
});

it("the kubelet refuses a pod beyond the node's pod capacity with OutOfpods", () => {
  expect(admissionFailureOn(pod({}, { tolerations }), { node, pods: [pod({}), pod({})] })?.reason).toBe("OutOfpods");
});
