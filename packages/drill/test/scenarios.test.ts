import type { KubeClient } from "@coracle/kube";
import { describe, expect, it, vi } from "vitest";
import {
  DrillError,
  findLaggingMember,
  measureRecovery,
  mergeVerdicts,
  replacePods,
  runScenarios,
  type Scenario,
  type ScenarioContext,
  scenarioSummary,
} from "../src/index.ts";
import { podWatch } from "./pod-watch.ts";

const scenario = (run: Scenario["run"]): Scenario => ({ summary: "s", run });
/** Waits for a member that answers like this to have block 55. */
const catchingUp = (call: () => Promise<never>) =>
  scenario(async (context) => {
    await measureRecovery(context, "the chain", () => findLaggingMember([{ name: "node-0", call }], 55));
    return { facts: {}, broken: [] };
  });
const scenarios = {
  silent: catchingUp(() => Promise.reject(new RangeError("timed out"))),
  late: catchingUp(async () => "0x7" as never),
  good: scenario(async () => ({ facts: { seen: 1 }, broken: [] })),
  idle: scenario(async () => ({ facts: {}, broken: [], unchecked: ["payments"] })),
  bad: scenario(async () => ({ facts: {}, broken: ["it is gone"] })),
  impossible: scenario(async () => Promise.reject(new DrillError("impossible", "no such thing here"))),
  stuck: scenario(async (context) => {
    await context.waitFor("what never comes", () => false);
    return { facts: {}, broken: [] };
  }),
};

const list = vi.fn(async () => ({ items: [] as object[] }));
const context = {
  kube: { list, watch: () => podWatch().watch } as unknown as KubeClient,
  namespace: "n",
  ownFolder: "",
  exec: async () => ({ code: 0, output: "" }),
  reach: (_, port) => ({ host: "", port }),
};

const run = (...names: (keyof typeof scenarios)[]) =>
  runScenarios({
    system: "demo",
    cluster: "c",
    plugin: { scenarios, usual: [] },
    context,
    scenarios: names,
    seed: 1,
    timeoutMs: 0,
    holdMs: 0,
    report: () => undefined,
  });

describe("drill scenarios", () => {
  it("can still log by the deprecated name `say`", async () => {
    const lines: string[] = [];
    const old = scenario(async ({ say }) => {
      say("as before");
      return { facts: {}, broken: [] };
    });
    const options = {
      system: "demo",
      cluster: "c",
      site: context,
      seed: 1,
      timeoutMs: 0,
      holdMs: 0,
      scenarios: ["old"],
    };
    await runScenarios({ ...options, plugin: { scenarios: { old }, usual: [] }, report: (line) => lines.push(line) });
    expect(lines.join("\n")).toContain("as before");
  });

  it("continue after one that can't be run here, and name it with the reason", async () => {
    const report = await run("impossible", "good");
    expect(report.broken).toEqual([]);
    expect(report.results).toMatchObject([
      { scenario: "impossible", skipped: "no such thing here" },
      { scenario: "good", facts: { seen: 1 } },
    ]);
    expect(scenarioSummary(report)).toMatch(/not tried: impossible;.*can't take effect here: no such thing here/s);
    expect(scenarioSummary(await run("impossible"))).toContain("no verdict. No fault could take effect");
  });

  it("list unchecked guarantees in the summary, and report only the others as held", async () => {
    expect(scenarioSummary(await run("good"))).toContain("seed 1: every promise held\n");
    expect(scenarioSummary(await run("good", "idle", "idle"))).toContain(
      "seed 1: not checked: payments (idle); everything else held\n",
    );
    expect(scenarioSummary(await run("impossible", "idle"))).toContain(
      "seed 1: not tried: impossible; not checked: payments (idle); everything else held\n",
    );
  });

  it("keep the facts, violations and gaps of all their checks", () => {
    const [first, second] = [
      { facts: { a: 1 }, broken: ["gone"] },
      { facts: { b: 2 }, unchecked: ["payments"] },
    ];
    expect(mergeVerdicts(first, undefined)).toEqual(first);
    expect(mergeVerdicts(first, second)).toEqual({ facts: { a: 1, b: 2 }, broken: ["gone"], unchecked: ["payments"] });
  });

  it("fail for a member that lags, but give no verdict for one that the drill can't reach", async () => {
    expect((await run("late")).broken).toEqual([expect.stringContaining("node-0 has not reached block 55")]);
    const report = await run("silent");
    expect(report).toMatchObject({ broken: [], noVerdict: expect.stringContaining("an answer of node-0 (timed out)") });
    expect(scenarioSummary(report)).not.toContain("held");
  });

  it("report each violation with the name of its scenario", async () => {
    const report = await run("good", "bad");
    expect(report.broken).toEqual(["bad: it is gone"]);
    expect(scenarioSummary(report)).toMatch(/1 promises broken\n.*bad +BROKEN/s);
  });

  it("name a pod that has no node when they wait in vain", async () => {
    const conditions = [{ reason: "Unschedulable", message: "3 Insufficient cpu." }];
    list.mockResolvedValueOnce({ items: [{ metadata: { name: "db-1" }, status: { conditions } }] });
    expect((await run("stuck")).broken[0]).toMatch(/db-1 has no node: 3 Insufficient cpu.*coracle down/);
  });

  it("report a timeout even if the pods can't be listed", async () => {
    list.mockRejectedValueOnce(new RangeError("away"));
    expect((await run("stuck")).broken).toEqual(["stuck: Waited 0 s in vain for what never comes."]);
  });

  it("stop after one that times out, and report the results so far", async () => {
    const report = await run("good", "stuck", "bad");
    expect(report.results.map(({ scenario }) => scenario)).toEqual(["good", "stuck"]);
    expect(report.broken).toEqual([expect.stringMatching(/^stuck: Waited .* in vain for what never comes/)]);
  });
});

it("a Deployment's pods count as replaced only when there are as many new ones", async () => {
  const pod = (uid: string) => ({
    metadata: { name: uid, uid, ownerReferences: [{ kind: "ReplicaSet", uid: "set" }] },
  });
  const stages = [["a", "b", "other"], ["other"], ["other", "c"], ["other", "c", "d"]];
  const answers: boolean[] = [];
  const fake = {
    kube: { delete: async () => {} },
    log: () => {},
    pods: async () => stages.shift()?.map(pod),
    async waitFor(_: string, isSo: () => Promise<boolean>) {
      while (stages.length > 0) answers.push(await isSo());
    },
  };
  await replacePods(fake as unknown as ScenarioContext, ["a", "b"].map(pod) as never, 0);
  expect(answers).toEqual([false, false, true]);
});
