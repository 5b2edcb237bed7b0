import { describe, expect, it } from "vitest";
import { type RunScenariosOptions, runScenarios, scenarioVerdict } from "../src/index.ts";
import { podScenarios, wipePod } from "../src/scenarios/pods.ts";
import { requireCopies } from "../src/storage/copies.ts";
import { DataWatch } from "../src/storage/data-watch.ts";
import { podWatch } from "./pod-watch.ts";

const podOf = (name: string, labels = {}, image = "db") => ({
  metadata: { name, labels },
  spec: { containers: [{ name: "main", image }] },
  status: { conditions: [{ type: "Ready", status: "True" }] },
});
const repairAt = (finishedAt: string) => ({ file: "log", problem: "bad checksum", finishedAt });

/** Members `a` and `b`. Each check takes a member's next state from `states`, and then finds it intact. */
function group() {
  const states = { a: [], b: [] };
  const lastRepairs = { a: undefined, b: repairAt("2020") };
  const dataChecks = {
    reports: async () =>
      Object.entries(lastRepairs).map(([member, lastRepair]) => ({ member, repairs: 0, lastRepair })),
    async verify() {
      const members = Object.entries(states).map(([name, next]) => ({
        name,
        group: "",
        state: next.shift() ?? "intact",
        detail: "why",
      }));
      const odd = members.find(({ state }) => state !== "intact")?.state ?? "intact";
      return { members, verdict: { intact: "intact", unchecked: "inconclusive" }[odd] ?? "damaged" };
    },
  };
  const drill = (step, { pods = [podOf("a"), podOf("b")], timeoutMs = 30_000, losses = [] } = {}) => {
    const run = async (context) => {
      await step(context, pods[0]);
      return { facts: {}, broken: [] };
    };
    const kube = { list: async () => ({ items: pods }), raw: async () => undefined, watch: () => podWatch().watch };
    const options = {
      plugin: { scenarios: { only: { run } } },
      context: { kube, findLosses: async () => losses },
      scenarios: ["only"],
      seed: 1,
    };
    return runScenarios({ ...options, dataChecks, timeoutMs, report() {} } as unknown as RunScenariosOptions);
  };
  return { states, lastRepairs, dataChecks, drill };
}

describe.concurrent("the members' data in a drill", () => {
  it("is compared at the end, and earlier repairs don't count", async () => {
    expect(scenarioVerdict(await group().drill(() => {}))).toBe(
      "every promise held; the data of 2 members is intact and equal",
    );
  });

  it("fails the drill if a member differs, or has repaired itself, without a disk fault", async () => {
    const { drill, states, lastRepairs } = group();
    const { broken } = await drill(() => {
      states.a.push("differs");
      lastRepairs.b = repairAt("2021");
    });
    expect(broken).toEqual([
      "b repaired itself, which no disk fault explains (log: bad checksum).",
      "a was damaged, which no disk fault explains (why).",
    ]);
  });

  it("leaves the drill without a verdict if a member can't be checked", async () => {
    const { drill, states } = group();
    expect((await drill(() => states.b.push("unchecked"))).noVerdict).toContain("not compared (b: why)");
  });

  it("does not cost the drill its report if the pods can't be listed in the end", async () => {
    const { drill, dataChecks } = group();
    const { noVerdict } = await drill(() => {
      dataChecks.reports = () => Promise.reject(new Error("no API server"));
    });
    expect(noVerdict).toContain("not compared (no API server)");
  });

  it("is said not to be compared if no member reports", async () => {
    const { drill, dataChecks } = group();
    dataChecks.reports = async () => [{ member: "a" }];
    expect(scenarioVerdict(await drill(() => {}))).toContain("not compared (no member reports on its data)");
  });

  it.each([
    ["is checked until the damaged member is repaired", "a", 30_000, []],
    ["fails the drill if the repair does not come", "a", -1, [expect.stringContaining("to be intact (a: why)")]],
    ["fails the drill if another member gets the damage", "b", 30_000, [expect.stringContaining("b was damaged")]],
  ])("after a disk fault, %s", async (_, damaged, timeoutMs, broken) => {
    const { drill, states } = group();
    states[damaged].push("damaged", "damaged");
    const report = await drill(({ data }) => data.expectDamage("a", { canHide: true }), { timeoutMs });
    expect(report.broken).toEqual(broken);
  });
});

describe.concurrent("the last copy", () => {
  it.each([
    ["alone", []],
    ["alone in its shard", [podOf("b", { "coracle.dev/shard": "1" })]],
    ["beside another program", [podOf("b", {}, "cache")]],
  ])("is not wiped if the member is %s", async (_, others) => {
    const { results } = await group().drill(wipePod, { pods: [podOf("a"), ...others] });
    expect(results[0]?.skipped).toBe("a may hold the last intact copy of its data");
  });

  it.each([
    ["data", undefined, "Only here."],
    ["keys", undefined, "Only here."],
    ["data", () => true, "Only here."],
    ["keys", () => true, "has no claim"],
  ])("of %s stops a wipe, unless it is of keys that the wipe spares", async (kind, isWiped, reason) => {
    const wipe = (context, pod) => wipePod(context, pod, isWiped);
    const { results } = await group().drill(wipe, { losses: [{ kind, text: "Only here." }] });
    expect(results[0]?.skipped).toContain(reason);
  });

  it("is not wiped while the other member is damaged", async () => {
    const { drill, states } = group();
    states.b.push("damaged");
    expect((await drill(wipePod)).results[0]?.skipped).toContain("last intact copy (b: why)");
  });

  it("is not taken to be on a member whose repair nobody can check", async () => {
    const data = new DataWatch({ timeoutMs: 1, report() {} });
    const context = { data, pods: () => [podOf("a"), podOf("b")], waitFor: (_, condition) => condition() };
    expect(await requireCopies(context, podOf("a"))).toEqual(["b"]);
    data.expectDamage("b", { canHide: true });
    await data.awaitRepair();
    await expect(requireCopies(context, podOf("a"))).rejects.toThrow("last intact copy");
  });
});

it.each(["bit-flip", "lost-tail", "old-volume", "power-loss"])("%s is skipped on a real cluster", async (name) => {
  const { results } = await group().drill(podScenarios("its", (_, fault) => fault)[name]);
  expect(results[0]?.skipped).toBe("only the embedded cluster can inject it");
});
