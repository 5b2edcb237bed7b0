import { expect, it } from "vitest";
import { waitUntilServing } from "../src/wait.ts";

const workload = (name: string, annotations = {}) => ({
  kind: "Deployment",
  metadata: { name, annotations },
  spec: { selector: { matchLabels: { app: name } } },
});

it("up waits for a required workload that became unready while an optional one started", async () => {
  const objects = [workload("needed"), workload("nice", { "coracle.dev/optional": "nothing is lost" })];
  const readyReplicas = { needed: [1, 0, 0, 1], nice: [1] };
  const kube = {
    get: async (_: unknown, name: "needed" | "nice") => ({
      ...workload(name),
      status: { updatedReplicas: 1, readyReplicas: readyReplicas[name].shift() },
    }),
    list: async () => ({ items: [] }),
  };
  const reported: string[] = [];
  const deployment = { kube, system: { name: "parts" }, items: objects.map((object) => ({ object })) };
  await waitUntilServing(deployment as never, { timeoutMs: 60_000, report: (line) => reported.push(line) });
  expect(reported).toEqual(["deployment/needed: 0 of 1 pods ready"]);
  expect(readyReplicas.needed).toEqual([]);
});
