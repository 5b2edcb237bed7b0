/** The alerts that warn before a disk or memory is full, on twelve days of made-up samples. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { program, root, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { runTests } from "./promtool.ts";

const folder = tempDir(beforeAll, afterAll);
const HOURS = 12 * 24;

const groupOf = (system: string) =>
  parse(readFileSync(join(root, "systems", system, "monitoring/alerts.yaml"), "utf8")).groups.find(
    ({ name }) => name === `${system}-capacity`,
  );

const sawtooth = (day: number, periodDays: number) => (day / periodDays) % 1;
const ramp = (day: number, from: number, days: number) => Math.min(1, Math.max(0, (day - from) / days));
/** Full on day 22. */
const steady = (day: number) => 0.12 + 0.04 * day;

/** By the pod's name: the used ratio on a day, or undefined while the pod does not exist. */
const PODS: Readonly<Record<string, (day: number) => number | undefined>> = {
  steady,
  restarted: steady,
  "growing-sawtooth": (day) => steady(day) - 0.1 + 0.1 * sawtooth(day, 0.25),
  removed: (day) => (day < 9 ? steady(day) : undefined),
  enlarged: (day) => steady(day) / (day < 9 ? 1 : 2),
  "fills-in-two-days": (day) => 0.1 + 0.85 * ramp(day, 9, 2),
  slow: (day) => 0.5 + 0.01 * day,
  "fast-sawtooth": (day) => 0.1 + 0.75 * sawtooth(day, 0.3),
  "daily-sawtooth": (day) => 0.1 + 0.75 * sawtooth(day, 1),
  "bulk-load": (day) => 0.1 + 0.001 * day + 0.7 * ramp(day, 5.9, 0.2),
  "warms-up-for-a-day": (day) => (day < 3.3 ? undefined : 0.05 + 0.8 * ramp(day, 3.3, 1)),
  young: (day) => (day < 9 ? undefined : 0.1 * (day - 9)),
};

/** `restarted` gets another address, and so another series, every day. */
const seriesOf = (pod: string) =>
  Array.from({ length: pod === "restarted" ? 13 : 1 }, (_, address) => ({
    series: `mezo_capacity_used_ratio{namespace="shop", pod="${pod}", instance="${address}", resource="disk"}`,
    values: Array.from({ length: 2 * HOURS + 1 }, (_, sample) => {
      const day = sample / 48;
      return (pod !== "restarted" || Math.floor(day) === address ? PODS[pod](day)?.toFixed(4) : undefined) ?? "_";
    }).join(" "),
  }));

const fired = (alert: string, range: string, day: number, pods: readonly string[]) => ({
  expr: `group by (pod) (last_over_time(ALERTS{alertname="Mezo${alert}", alertstate="firing"}[${range}]))`,
  eval_time: `${day * 24}h`,
  exp_samples: pods.map((pod) => ({ labels: `{pod="${pod}"}`, value: 1 })),
});

it.runIf(program("promtool"))("growth warns two weeks ahead; a sawtooth, a bulk load and a young pod don't", () => {
  const lasting = ["steady", "restarted", "growing-sawtooth"];
  const growing = [...lasting, "removed", "enlarged"];
  const checks = [
    fired("FullInTwoWeeks", "12d", 6, []),
    fired("FullInTwoWeeks", "30m", 8, growing),
    fired("FullInTwoWeeks", "30m", 11, lasting),
    fired("FullInTwoWeeks", "12d", 12, growing),
    fired("NearlyFull", "12d", 12, ["fills-in-two-days"]),
  ];
  const tests = [{ interval: "30m", input_series: Object.keys(PODS).flatMap(seriesOf), promql_expr_test: checks }];
  const rules = JSON.stringify({ groups: [groupOf("mezo")] });
  expect(runTests(folder, rules, { evaluation_interval: "1h", tests })).toBe("");
});

it.each(["kvstore", "whitewater", "blockchain", "mojave"])("%s has the same rules", (system) => {
  // whitewater's quota and store have alerts of their own at 80 %.
  const textOf = (name: string) =>
    JSON.stringify(groupOf(name))
      .replace(new RegExp(name, "gi"), "")
      .replace(/\{resource=~.*?\}/, "");
  expect(textOf(system)).toBe(textOf("mezo"));
});
