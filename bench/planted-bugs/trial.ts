/** Runs the default drill once, as a user does, on a cluster of its own. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "@coracle/testing";
import type { DrillReport } from "../../packages/drill/dist/index.js";
import { writeFolder } from "./folder.ts";
import { VARIANTS, type VariantName } from "./variants.ts";

const MAX_SECONDS = 120;

export interface Trial {
  readonly variant: VariantName;
  readonly seed: number;
  /** `pass`, the kind of the first anomaly, or why there is neither. */
  readonly verdict: string;
  readonly lastFault: string;
  readonly seconds: number;
}

export function isRight({ variant, verdict, seconds }: Trial): boolean {
  const { anomalies } = VARIANTS[variant];
  return anomalies.length === 0 ? verdict === "pass" : anomalies.includes(verdict) && seconds <= MAX_SECONDS;
}

/** `compiled` is the output of `compileService`. The drill's report is kept in `out`, if that is given. */
export async function runTrial(compiled: string, variant: VariantName, seed: number, out?: string): Promise<Trial> {
  const home = mkdtempSync(join(tmpdir(), "coracle-bugs-"));
  const folder = join(home, `${variant}-${seed}`);
  try {
    writeFolder(compiled, folder, variant);
    // Otherwise the members would find a new pod only after half a minute.
    writeFileSync(join(home, "config.yaml"), "dnsCacheSeconds: 0\n");
    const up = await coracle(home, "up", folder);
    const startedAt = performance.now();
    const drill = up.isOk
      ? await coracle(home, "drill", folder, `--seed=${seed}`, "--json", `--out=${out ?? home}`)
      : up;
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    const report = drill.stdout.startsWith("{") ? (JSON.parse(drill.stdout) as DrillReport) : undefined;
    const failure = report?.anomalies?.[0]?.kind ?? report?.noVerdict ?? `error: ${drill.stderr.trim().slice(-300)}`;
    return {
      variant,
      seed,
      verdict: drill.isOk ? "pass" : failure,
      lastFault: report?.faults.at(-1)?.fault ?? "none",
      seconds,
    };
  } finally {
    await coracle(home, "cluster", "stop");
    rmSync(home, { recursive: true, force: true });
  }
}

function coracle(home: string, ...args: string[]): Promise<{ isOk: boolean; stdout: string; stderr: string }> {
  const options = { env: { ...process.env, CORACLE_HOME: home }, maxBuffer: 2 ** 28 };
  return new Promise((resolve) =>
    execFile(process.execPath, [join(root, "packages/cli/dist/main.js"), ...args], options, (error, stdout, stderr) =>
      resolve({ isOk: !error, stdout, stderr }),
    ),
  );
}
