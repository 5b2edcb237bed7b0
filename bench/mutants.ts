/**
 * Measures the drill, the quick tests and the simulators by the bugs that they find in our own stores, and the drill by
 * its false alarms.
 *
 *     npm run bench -- mutants [--parts tests,simulator,drill,long-drill,correct] [--only NAME,NAME]
 *       [--correct 5] [--sim-seeds 1000] [--resume] [--record]
 *
 * `--only` names mutants, and correct stores. `long-drill` is for the mutants that `drill` has missed.
 *
 * Each trial adds a line to out/mutants.jsonl, which replaces an earlier or recorded one of its kind. `--resume` runs
 * only what that file lacks. `--record` adds the file to the recorded results, and rewrites the results' tables.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { withCleanup } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { findProgram } from "./harness/processes.ts";
import { appendTrial, catchInterrupt, choose, RESULTS_PAGE, readTrials, withTable } from "./harness/trials.ts";
import { Copy } from "./mutants/copy.ts";
import { MUTANTS, type Mutant, SYSTEM_OF } from "./mutants/mutants.ts";
import { keyOf, latestOf, outcomeText, RECORD, tablesOf, trialsOf } from "./mutants/tables.ts";
import type { Outcome, Part, Trial } from "./mutants/trials.ts";
import { hasFound, PARTS, runDrill, runQuickTests, runSimulators, STORES } from "./mutants/trials.ts";

const REPORTS = join(root, "bench/out/mutants");
const TRIALS = `${REPORTS}.jsonl`;

const options = parseOptions({ parts: "", only: "", correct: 5, "sim-seeds": 1000, resume: false, record: false });
const parts = choose("part", options.parts, PARTS);
const names = choose("mutant or store", options.only, [...MUTANTS.map(({ name }) => name), ...STORES]);
const allTrials = (): Trial[] => latestOf([RECORD, TRIALS].flatMap((file) => readTrials<Trial>(file)));

interface Job extends Pick<Trial, "part" | "name" | "round"> {
  readonly mutant?: Mutant;
  /** `out` is a path for its log or its reports. */
  run(copy: string, out: string): Promise<Outcome>;
}

/** Lazy, since a long drill depends on the default one. A mutant's jobs follow each other, so that it is built once. */
function* jobsOf(mutant: Mutant): Generator<Job> {
  const job = (part: Part, run: Job["run"]): Job => ({ part, name: mutant.name, round: 1, mutant, run });
  const system = SYSTEM_OF[mutant.home];
  yield job("tests", (copy, out) => runQuickTests(copy, mutant, `${out}.log`));
  yield job("simulator", (copy, out) => runSimulators(copy, mutant, `${out}.log`, options["sim-seeds"]));
  yield job("drill", (copy, out) => runDrill(copy, system, ["--seed=1", `--out=${out}`]));
  const { drill } = trialsOf(allTrials(), mutant);
  if (drill && !hasFound(drill))
    yield job("long-drill", (copy, out) => runDrill(copy, system, ["--seed=2", "--duration=10m", `--out=${out}`]));
}

function* allJobs(): Generator<Job> {
  for (const mutant of MUTANTS) yield* jobsOf(mutant);
  for (let round = 1; round <= options.correct; round++)
    for (const name of STORES)
      yield {
        part: "correct",
        name,
        round,
        run: (copy, out) => runDrill(copy, name, [`--seed=${round}`, `--out=${out}`]),
      };
}

async function runAll(): Promise<void> {
  const done = new Set(options.resume ? readTrials<Trial>(TRIALS).map(keyOf) : []);
  const commit = execFileSync("git", ["rev-parse", "--short", "HEAD"], { cwd: root, encoding: "utf8" }).trim();
  const interrupt = catchInterrupt();
  let copy: Copy | undefined;
  for (const { mutant, run, ...job } of allJobs()) {
    const { part, name } = job;
    if (!parts.includes(part) || !names.includes(name) || done.has(keyOf(job))) continue;
    copy ??= new Copy();
    copy.switchTo(mutant, { programs: part !== "tests" && part !== "simulator" });
    const { dir } = copy;
    const outcome = await withCleanup(() => run(dir, join(REPORTS, `${name}-${part}`)));
    if (interrupt.aborted) return;
    const trial = { ...job, ...outcome, commit };
    appendTrial(TRIALS, trial);
    const text = mutant ? outcomeText(trial) : trial.verdict;
    process.stdout.write(`${name}, ${part}: ${text} (${trial.test ?? trial.lastFault ?? `${trial.seconds} s`})\n`);
  }
}

if (parts.includes("correct") && names.includes("etcd") && !findProgram("etcd"))
  throw new TypeError("etcd is not on the PATH. Install it, or leave it out with --parts or --only.");
mkdirSync(REPORTS, { recursive: true });
await withCleanup(runAll);
const trials = allTrials();
const tables = tablesOf(trials);
process.stdout.write(`\n${tables.join("\n")}`);
if (options.record) {
  writeFileSync(RESULTS_PAGE, tables.reduce(withTable, readFileSync(RESULTS_PAGE, "utf8")));
  writeFileSync(RECORD, trials.map((trial) => `${JSON.stringify(trial)}\n`).join(""));
}
