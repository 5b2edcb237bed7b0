import type { ContainerStatus } from "kubernetes-types/core/v1.js";
import { expect, it } from "vitest";
import { runsToShow } from "../src/readiness/diagnose.ts";

const crashed = { terminated: { exitCode: 1 } };

it.each([
  ["restarted after a crash", { state: { running: {} }, lastState: crashed }, ["previous", "latest"]],
  ["waiting after a crash", { state: { waiting: {} }, lastState: crashed }, ["latest"]],
  ["recovered", { state: { running: {} }, lastState: crashed, ready: true }, ["latest"]],
  ["not started", { state: { waiting: {} } }, []],
])("chooses the logs of a container that is %s", (_, status, logs) => {
  const runs = runsToShow({ status: { containerStatuses: [{ name: "db", ...status } as ContainerStatus] } });
  expect(runs.map(({ previous }) => (previous ? "previous" : "latest"))).toEqual(logs);
});
