/** Runs a drill as a user does, on a cluster of its own. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DrillReport } from "../../packages/drill/dist/index.js";

export interface Cluster {
  /** Its `CORACLE_HOME`. */
  readonly home: string;
  coracle(...args: string[]): Promise<{ isOk: boolean; stdout: string; stderr: string }>;
}

export interface DrillOutcome {
  /** `pass`, the kind of the first anomaly, `broken` for a violation without one, or a sentence on why there is none. */
  readonly verdict: string;
  readonly lastFault: string;
  /** Of `coracle drill` alone. */
  readonly seconds: number;
}

export const verdictName = (verdict: string): string => (/^[\w-]+$/.test(verdict) ? verdict : "no verdict");

/** `program` is the module of the coracle command. The cluster is stopped and removed when `work` ends. */
export async function withCluster<T>(
  program: string,
  work: (cluster: Cluster) => Promise<T>,
  variables: NodeJS.ProcessEnv = {},
): Promise<T> {
  const home = mkdtempSync(join(tmpdir(), "coracle-bugs-"));
  const options = { env: { ...process.env, ...variables, CORACLE_HOME: home }, maxBuffer: 2 ** 28 };
  const coracle: Cluster["coracle"] = (...args) =>
    new Promise((resolve) =>
      execFile(process.execPath, [program, ...args], options, (error, stdout, stderr) =>
        resolve({ isOk: !error, stdout, stderr }),
      ),
    );
  try {
    return await work({ home, coracle });
  } finally {
    await coracle("cluster", "stop");
    rmSync(home, { recursive: true, force: true });
  }
}

/** `target` is a system or a folder. */
export async function upAndDrill(cluster: Cluster, target: string, flags: readonly string[]): Promise<DrillOutcome> {
  const up = await cluster.coracle("up", target);
  const startedAt = performance.now();
  const drill = up.isOk ? await cluster.coracle("drill", target, "--json", ...flags) : up;
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  const report = drill.stdout.startsWith("{") ? (JSON.parse(drill.stdout) as DrillReport) : undefined;
  const violation = report?.anomalies?.[0]?.kind ?? (report?.broken[0] && "broken");
  const failure = violation ?? report?.noVerdict ?? `error: ${drill.stderr.trim().slice(-300)}`;
  return { verdict: drill.isOk ? "pass" : failure, lastFault: report?.faults.at(-1)?.fault ?? "none", seconds };
}
