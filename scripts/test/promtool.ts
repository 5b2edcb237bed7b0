/** Runs alerting rules on made-up series with `promtool test rules`. */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { GO_CLIENT_ENV } from "@coracle/testing";

/** A sample each minute, in promtool's notation. */
export interface Series {
  readonly series: string;
  readonly values: string;
}

export interface Scenario {
  readonly name: string;
  readonly series: readonly Series[];
  /** All that fire at any time in the first 14 minutes, as "ALERT NAMESPACE/INSTALLATION". */
  readonly alerts: readonly string[];
}

const FIRED = 'group by (alertname, namespace, installation) (last_over_time(ALERTS{alertstate="firing"}[1h]))';

/** Returns promtool's complaints, or "". */
export function testRules(cwd: string, rules: string, scenarios: readonly Scenario[]): string {
  const tests = scenarios.map(({ name, series, alerts }) => {
    const samples = alerts.map((alert) => ({
      labels: alert.replace(/(.+) (.+)\/(.+)/, '{alertname="$1", namespace="$2", installation="$3"}'),
      value: 1,
    }));
    const checks = [{ expr: `${FIRED} # ${name}`, eval_time: "14m", exp_samples: samples }];
    return { interval: "1m", input_series: series, promql_expr_test: checks };
  });
  return runTests(cwd, rules, { tests });
}

/** Like `testRules`, for a file of tests in promtool's own format. */
export function runTests(cwd: string, rules: string, file: object): string {
  writeFileSync(join(cwd, "rules.yaml"), rules);
  writeFileSync(join(cwd, "tests.yaml"), JSON.stringify({ rule_files: ["rules.yaml"], ...file }));
  const env = { ...process.env, ...GO_CLIENT_ENV };
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", "tests.yaml"], { cwd, env });
  return status === 0 ? "" : `failed: ${stdout}${stderr}`;
}
