/**
 * Measures the default drill by the bugs that it finds in a small Raft service, and by its false alarms.
 *
 *     npm run bench -- planted-bugs [--seeds 5] [--correct 20] [--jobs 2] [--only NAME,NAME] [--resume] [--record]
 *     npm run bench -- planted-bugs --only NAME --folder DIR      # only writes the service, for coracle up DIR
 *
 * Each trial adds a line to out/planted-bugs.jsonl. `--resume` keeps that file and runs what it lacks, so runs can be
 * merged by joining their files. `--record` makes it the recorded result, and rewrites the results' table.
 */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { tempDir, withCleanup } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { appendTrial, catchInterrupt, choose, RESULTS_PAGE, readTrials, withTable } from "./harness/trials.ts";
import { compileService, writeFolder } from "./planted-bugs/folder.ts";
import { RECORD, tableOf } from "./planted-bugs/table.ts";
import { isRight, runTrial, type Trial } from "./planted-bugs/trial.ts";
import { variantNames } from "./planted-bugs/variants.ts";

const REPORTS = join(root, "bench/out/planted-bugs");
const TRIALS = `${REPORTS}.jsonl`;

const options = parseOptions({ seeds: 5, correct: 20, jobs: 2, only: "", folder: "", resume: false, record: false });
const names = choose("switch", options.only, variantNames);

/** In the order of the seeds, so that a run that is broken off has tried every bug. */
function missingTrials() {
  const done = new Set(readTrials<Trial>(TRIALS).map(({ variant, seed }) => `${variant} ${seed}`));
  const seedsOf = (name: string) => (name === "correct" ? options.correct : options.seeds);
  return names
    .flatMap((name) => Array.from({ length: seedsOf(name) }, (_, n) => ({ name, seed: n + 1 })))
    .filter(({ name, seed }) => !done.has(`${name} ${seed}`))
    .sort((a, b) => a.seed - b.seed);
}

async function runAll(compiled: string): Promise<void> {
  const queue = missingTrials();
  const interrupt = catchInterrupt();
  const work = async (): Promise<void> => {
    for (let next = queue.shift(); next; next = queue.shift()) {
      const trial = await runTrial(compiled, next.name, next.seed, REPORTS);
      if (interrupt.aborted) return;
      appendTrial(TRIALS, trial);
      const { variant, seed, verdict, lastFault, seconds } = trial;
      process.stdout.write(
        `${isRight(trial) ? "right" : "WRONG"}  ${variant}, seed ${seed}: ${verdict} (${lastFault}, ${seconds} s)\n`,
      );
    }
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
}

await withCleanup(async () => {
  const compiled = tempDir();
  compileService(compiled);
  if (options.folder) return writeFolder(compiled, options.folder, (options.only && names[0]) || "correct");
  mkdirSync(REPORTS, { recursive: true });
  if (!options.resume) writeFileSync(TRIALS, "");
  await runAll(compiled);
  const trials = readTrials<Trial>(TRIALS);
  process.stdout.write(`\n${tableOf(trials)}`);
  if (!options.record) return;
  copyFileSync(TRIALS, RECORD);
  writeFileSync(RESULTS_PAGE, withTable(readFileSync(RESULTS_PAGE, "utf8"), tableOf(trials)));
});
