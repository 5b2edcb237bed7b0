import { expect, it } from "vitest";
import { rolloutWarnings } from "../src/status/rollout-status.ts";

const pod = (name: string, status = "True") => ({
  metadata: { name, uid: name, labels: { "controller-revision-hash": "old" } },
  status: { conditions: [{ type: "Ready", status }] },
});

function warnings({ guards = 2, partition = 1_000_000, updateRevision = "new", ready = "True", reports = "[]" }) {
  const guard = guards < 0 ? undefined : { metadata: { name: "s-guard" }, status: { readyReplicas: guards } };
  const set = {
    metadata: { name: "s", annotations: { "coracle.dev/guard-probes": reports } },
    spec: { replicas: 2, updateStrategy: { rollingUpdate: { partition } } },
    status: { updateRevision },
  };
  return rolloutWarnings(guard, [set as never], [pod("s-0", ready), pod("s-1")], 0);
}

const reports = JSON.stringify([{ guard: "s-guard-x", atMs: 0, failing: ["s-1"], passing: [] }]);

it.each([
  [{ ready: "False" }, "The rollout waits for s-0 to be ready. It has yet to replace s-0, s-1."],
  [{ reports }, "waits for s-1 to pass the probe of s-guard-x."],
  [{ reports: reports.replace('"s-1"', '"s-0","s-1"') }, "waits for s-0, s-1 to pass the probe of s-guard-x."],
  [{ reports: reports.replace("-x", "; rm") }, "waits for its guard."],
  [{ reports: "[null" }, "waits for its guard."],
  [{ guards: 0, partition: 0 }, "s-guard has no ready pod"],
  [{ guards: -1, updateRevision: "old" }, "No rollout guard is installed to end the hold of s."],
])("status warns of %j", (facts, text) => {
  expect(warnings(facts)).toEqual([expect.stringContaining(text), expect.stringContaining("stuck-rollout")]);
});

it.each([{ partition: 0 }, { partition: 1, guards: -1 }, { updateRevision: "old", ready: "False" }])(
  "status does not warn of %j",
  (facts) => {
    expect(warnings(facts)).toEqual([]);
  },
);
