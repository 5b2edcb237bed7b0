import { expect, it } from "vitest";
import {
  bugReportOf,
  injectFault,
  junitOf,
  type RunScenariosOptions,
  runScenarios,
  scenarioSummary,
} from "../src/index.ts";
import { podWatch } from "./pod-watch.ts";

interface Story {
  /** The fault that the scenario injects into node-0. */
  readonly kind?: string;
  readonly pod?: string;
  readonly exitCode: number;
  readonly restartPolicy?: string;
  readonly allowExits?: readonly object[];
}

function drill({ kind, pod = "node-0", exitCode, restartPolicy, ...rest }: Story) {
  const podOf = (name: string, lastState = {}) => ({
    metadata: { name, uid: name },
    spec: { restartPolicy, containers: [{ name: "node" }] },
    status: { containerStatuses: [{ name: "node", containerID: "first", lastState }] },
  });
  const { watch, change } = podWatch([podOf("node-0"), podOf("node-1")]);
  const kube = {
    watch: () => watch,
    raw: async () => ({}),
    create: async () => {},
    get: async () => ({ status: { phase: "Active" } }),
    logs: async () => [Buffer.from("panic: no such block\n")],
  };
  const run: RunScenariosOptions["plugin"]["scenarios"][string]["run"] = async (context) => {
    if (kind) await injectFault(context, "any", { kind, pods: ["node-0"] }, undefined);
    await change(podOf(pod, { terminated: { exitCode, containerID: "second" } }));
    return { facts: { height: 7 }, broken: [] };
  };
  const { allowExits } = { allowExits: [], ...rest };
  const plugin = { allowExits, scenarios: { calm: { run: async () => ({ facts: {}, broken: [] }) }, own: { run } } };
  const options = { system: "chain", cluster: "c", plugin, context: { kube }, scenarios: ["calm", "own"], seed: 1 };
  return runScenarios({ ...options, report() {} } as unknown as RunScenariosOptions);
}

it.each<[string, Story]>([
  ["the pod that is killed", { kind: "kill", exitCode: 137 }],
  ["a copy that restarts with an old volume", { kind: "old-volume", pod: "node-1", exitCode: 137 }],
  ["the pod whose disk is full", { kind: "volume-full", exitCode: 1 }],
  ["the pod of a Job", { restartPolicy: "Never", exitCode: 0 }],
  ["an exit that is allowed", { exitCode: 1, allowExits: [{ log: "no such block" }] }],
])("in a scenario, %s breaks no promise", async (_, story) => {
  expect((await drill(story)).broken).toEqual([]);
});

it.each<[string, Story]>([
  ["a panic without a fault", { exitCode: 1 }],
  ["a panic in the recovery from a kill", { kind: "kill", exitCode: 134 }],
  ["the death of another pod than the killed one", { kind: "kill", pod: "node-1", exitCode: 137 }],
  ["an exit under a wrong clock", { kind: "clock-skew", exitCode: 137 }],
])("in a scenario, %s breaks one", async (_, story) => {
  expect((await drill(story)).broken).toEqual([expect.stringMatching(/^own: .* ended by itself .* after own began/)]);
});

it("a plug-in without allowExits, which may kill in its own way, has its exits reported and passes", async () => {
  const report = await drill({ exitCode: 137, allowExits: undefined });
  expect(report.broken).toEqual([]);
  expect(scenarioSummary(report)).toMatch(/node-0 .*That is allowed/);
});

it("the exit and its log are in the summary, in JUnit and in the bug report", async () => {
  const report = await drill({ exitCode: 1 });
  expect(scenarioSummary(report)).toMatch(/calm +held.*own +BROKEN.*\| panic: no such block/s);
  expect(junitOf(report)).toMatch(/name="own"[^>]*><failure message="The container node of node-0/);
  expect(bugReportOf(report, [], { command: "coracle drill chain", versions: { Coracle: "1" }, notes: [] })).toMatch(
    /^# chain: a promise broke \(own\).*panic: no such block.*\d\.\.[\d.]+ \*\*own\*\*\n {2}- height: 7.*coracle drill chain.*Coracle: 1/s,
  );
});
