/** When a pod that a fault has damaged counts as repaired. */
import { once } from "node:events";
import { createServer } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { watchRepair } from "../../src/faults/storage/repair.ts";

const DAMAGED_AT = Date.parse("2027-01-01T12:00:00Z");
const report = (more: object) => JSON.stringify({ run: "1", repairs: 1, ...more });

/** Serves `answer`, and resolves with what the watch does after its first question. */
async function outcomeOf(answer: string, ready = "True"): Promise<string> {
  const server = createServer((_, response) => response.end(answer));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const ports = [{ name: "health", containerPort: server.address().port }];
  const pod = {
    spec: { containers: [{ ports, readinessProbe: { httpGet: { port: "health" } } }] },
    status: { podIP: "127.0.0.1", conditions: [{ type: "Ready", status: ready }] },
  };
  return new Promise((resolve) => {
    let timers = 0;
    const after = (_ms: number, run: () => void) => (timers++ === 0 ? queueMicrotask(run) : resolve("asks again"));
    const environment = { registry: { get: () => pod }, clock: { now: () => DAMAGED_AT, after } };
    void watchRepair(environment, { namespace: "default", name: "db-0" }).done.then(() => resolve("repaired"));
  });
}

it.each([
  ["has checked all its data", { intactAgoMs: 5 }, "repaired"],
  ["has repaired itself since", { lastRepair: { finishedAt: "2027-01-01T12:00:05Z" } }, "repaired"],
  ["repaired itself only earlier", { lastRepair: { finishedAt: "2027-01-01T11:00:00Z" } }, "asks again"],
  ["has not checked its data yet", {}, "asks again"],
  ["differs from the others", { intactAgoMs: 5, problem: { state: "diverged" } }, "asks again"],
])("a ready pod that %s (%j): %s", async (_, fields, expected) =>
  expect(await outcomeOf(report(fields))).toBe(expected),
);

it("a pod with intact files is not repaired until it is ready", async () =>
  expect(await outcomeOf(report({ intactAgoMs: 5 }), "False")).toBe("asks again"));
