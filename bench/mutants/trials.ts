/** The ways to look for a mutant in a built copy of the checkout: tests, simulators and drills. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { JsonTestResults } from "vitest/node";
import { tempDir } from "../harness/cleanup.ts";
import { upAndDrill, verdictName, withCluster } from "../harness/drill.ts";
import { withPodMarks } from "./mark.ts";
import type { Mutant } from "./mutants.ts";

export const PARTS = ["tests", "simulator", "drill", "long-drill", "correct"] as const;
export type Part = (typeof PARTS)[number];

export const STORES = ["kvstore", "whitewater", "etcd"] as const;

export interface Outcome {
  /** Of a drill, as in `DrillOutcome`. Of tests: `pass`, `fail`, `none` if there are none, or a sentence. */
  readonly verdict: string;
  readonly isReached: boolean;
  readonly seconds: number;
  readonly lastFault?: string;
  /** The file and title of the test that failed first. */
  readonly test?: string;
}

export interface Trial extends Outcome {
  readonly part: Part;
  /** A mutant, or for `correct` a store. */
  readonly name: string;
  /** Counts the drills of a correct store, and is the seed of each. Otherwise 1. */
  readonly round: number;
  readonly commit: string;
}

/**
 * A failure counts only if the mutant was reached, since otherwise it has another cause. Nor does it count that a store
 * did not recover in time, which a busy machine can cause.
 */
export const hasFound = ({ verdict, isReached }: Outcome): boolean =>
  isReached && !["pass", "none", "did-not-recover", "no verdict"].includes(verdictName(verdict));

/** A mutant can make a simulation loop for ever. */
const TESTS_TIMEOUT_MS = 20 * 60_000;
const MAX_ATTEMPTS = 2;

type TestResult = Omit<Outcome, "seconds">;

interface TestRun {
  readonly project: string;
  readonly paths: readonly string[];
  readonly variables?: NodeJS.ProcessEnv;
}

export function runQuickTests(copy: string, { home, likelyTests }: Mutant, log: string): Promise<Outcome> {
  const likely = likelyTests ? [likelyTests.map((file) => `${home}/test/${file}`)] : [];
  const runs = [...likely, [`${home}/`]].map((paths) => ({ project: "quick:*", paths }));
  return runUntilFailure(copy, runs, log);
}

/** Runs the package's simulations as `npm test` does, and then its main one, if it has one, with `seeds` seeds. */
export async function runSimulators(copy: string, { home }: Mutant, log: string, seeds: number): Promise<Outcome> {
  const files = readdirSync(join(copy, home, "test"), { recursive: true, encoding: "utf8" });
  if (!files.some((file) => file.endsWith("simulation.test.ts")))
    return { verdict: "none", isReached: false, seconds: 0 };
  const runs: TestRun[] = [{ project: "simulation", paths: [`${home}/`] }];
  if (files.includes("simulation.test.ts"))
    runs.push({ project: "simulation", paths: [`${home}/test/simulation`], variables: { SIM_SEEDS: String(seeds) } });
  return runUntilFailure(copy, runs, log);
}

/** The output of the last run is kept in the file `log`. */
async function runUntilFailure(copy: string, runs: readonly TestRun[], log: string): Promise<Outcome> {
  const startedAt = performance.now();
  let result: TestResult = { verdict: "pass", isReached: false };
  for (const run of runs) {
    // Simulations are deterministic, so their failures need no confirmation.
    const next = await (run.project === "simulation" ? runVitest : runAndConfirm)(copy, run, log);
    const isPass = next.verdict === "pass";
    result = { ...next, isReached: next.isReached || (isPass && result.isReached) };
    if (!isPass) break;
  }
  return { ...result, seconds: Math.round((performance.now() - startedAt) / 1000) };
}

/** A test can fail for other reasons. So its file must fail once more, and pass with the mutant switched off. */
async function runAndConfirm(copy: string, run: TestRun, log: string): Promise<TestResult> {
  for (let attempt = 1; ; attempt++) {
    const result = await runVitest(copy, run, log);
    if (!result.test) return result;
    const paths = result.test.split(": ", 1);
    const verdictWith = async (variables: NodeJS.ProcessEnv) =>
      (await runVitest(copy, { ...run, paths, variables }, `${log}.confirmation`)).verdict;
    if ((await verdictWith({})) === "fail" && (await verdictWith({ MUTANT_OFF: "1" })) === "pass") return result;
    process.stderr.write(`A test has failed, but not because of the mutant: ${result.test}\n`);
    if (attempt === MAX_ATTEMPTS) return { ...result, verdict: "error: tests fail for other reasons" };
  }
}

async function runVitest(copy: string, run: TestRun, log: string): Promise<TestResult> {
  const dir = tempDir();
  const [mark, report] = [join(dir, "mark"), join(dir, "report.json")];
  const flags = ["--mode=compiled", "--bail=1", "--reporter=dot", "--reporter=json", `--outputFile.json=${report}`];
  const args = ["node_modules/vitest/vitest.mjs", "run", ...flags, `--project=${run.project}`, ...run.paths];
  // QUICK_RUN also leaves out the tests of the simulators themselves, which fail if a text that they replace is gone.
  const env = { ...process.env, QUICK_RUN: "1", MUTANT_MARK: mark, ...run.variables };
  const options = { cwd: copy, env, timeout: TESTS_TIMEOUT_MS, maxBuffer: 2 ** 28 };
  const isOk = await new Promise<boolean>((resolve) =>
    execFile(process.execPath, args, options, (error, stdout, stderr) => {
      writeFileSync(log, stdout + stderr);
      resolve(!error);
    }),
  );
  const isReached = existsSync(mark);
  if (isOk) return { verdict: "pass", isReached };
  const test = existsSync(report) ? failedTest(copy, JSON.parse(readFileSync(report, "utf8"))) : undefined;
  return test ? { verdict: "fail", isReached, test } : { verdict: "error: Vitest named no failed test", isReached };
}

function failedTest(copy: string, { testResults }: JsonTestResults): string | undefined {
  for (const { name, assertionResults } of testResults) {
    const failed = assertionResults.find(({ status }) => status === "failed");
    if (failed) return `${relative(copy, name)}: ${failed.fullName}`;
  }
  return undefined;
}

export function runDrill(copy: string, store: (typeof STORES)[number], flags: readonly string[]): Promise<Outcome> {
  return withCluster(
    join(copy, "scripts/coracle.mjs"),
    (cluster) => {
      const target = store === "etcd" ? join(cluster.home, store) : store;
      if (store === "etcd") cpSync(join(copy, "docs/examples/etcd"), target, { recursive: true });
      return withPodMarks(cluster.home, () => upAndDrill(cluster, target, flags));
    },
    { MUTANT_OFF: "1" },
  );
}
