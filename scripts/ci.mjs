// @ts-check
/** The checks and tests of CI. `.ci/run` calls this once it has installed their programs and built the checkout. */
import { setImmediate, setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { changedPaths, fingerprintOf, headCommit } from "./ci/changes.mjs";
import { BUDGET_SECONDS, CORE, inTurn, isNightly, isRequired, nextRound, partsOf } from "./ci/plan.mjs";
import { addToHistory, readDurations, readHistory, recordDurations } from "./ci/records.mjs";
import { failureOf, listOf, minutes, tableOf } from "./ci/report.mjs";
import { runLongTests, STEPS } from "./ci/steps.mjs";
import { describeTests, listLongTests } from "./ci/test-files.mjs";

/** @typedef {import("./ci/plan.mjs").TestFile} TestFile */

const help = `.ci/run                    the check, the public vectors, npm test, the core, changed tests, and others in turn
.ci/run --all [--part 2/4] everything, or one of several parts that take about equally long
.ci/run NAME...            only the long tests whose paths contain one of these

  --since COMMIT  what counts as changed, among the tests that this machine has not run yet
  --record        writes the measured durations to .ci/durations.json
  --dry-run       prints the plan, by the recorded durations`;

/** Starting Vitest once more for less than this is not worth it. */
const MIN_ROUND_SECONDS = 30;
/** npm passes its arguments to a shell as one string, of which Linux allows 128 KiB. */
const MAX_FILES_PER_CALL = 1000;

/** @type {(message: string) => never} */
const refuse = (message) => {
  console.error(`${message}\n\n${help}`);
  process.exit(2);
};

function readArguments() {
  const [flag, text] = /** @type {const} */ ([{ type: "boolean" }, { type: "string" }]);
  const options = { all: flag, part: text, since: text, record: flag, "dry-run": flag, help: flag };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse(/** @type {Error} */ (error).message);
  }
}

const { values: options, positionals: names } = readArguments();
if (options.help) {
  console.log(help);
  process.exit(0);
}
const [part = 0, partCount = 0] =
  /^(\d+)\/(\d{1,3})$/
    .exec(options.part ?? "1/1")
    ?.slice(1)
    .map(Number) ?? [];
if (part < 1 || part > partCount) refuse(`--part ${options.part} is not like 2/4.`);
if (options.part && !options.all) refuse("--part needs --all.");
if (options.all && names.length > 0) refuse("Give either --all or names.");

const startedAtMs = Number(process.env.CI_STARTED_AT) * 1000 || Date.now();
const elapsedSeconds = () => (Date.now() - startedAtMs) / 1000;
const [durations, history] = [readDurations(), readHistory()];
const changed = changedPaths(options.since) ?? refuse(`There is no commit ${options.since} in this checkout.`);
const listed = await listLongTests();
const unknown = (names.length > 0 ? names : CORE).filter((name) => !listed.some(({ path }) => path.includes(name)));
if (unknown.length > 0) refuse(`No long test has ${unknown.join(" or ")} in its path.`);

/** @type {import("./ci/report.mjs").Part[]} */
const parts = [{ name: "install and build", seconds: elapsedSeconds(), hasPassed: true }];
/** @type {import("./ci/records.mjs").Durations} */
const measured = { steps: {}, files: {} };
/** @type {Set<string>} */
const started = new Set();
/** @type {string[]} */
const failed = [];
/** @param {string} step */
const secondsOf = (step) => measured.steps[step] ?? durations.steps[step] ?? 0;
const stepsSeconds = () => Object.keys(STEPS).reduce((sum, step) => sum + secondsOf(step), 0);

// The commands get Ctrl-C too. This process stays until it has stored their results and cleaned up.
process.on("SIGINT", () => process.exit(130));

/**
 * Resolves with the seconds if it has passed. A failure does not end the run, so that one run shows all failures.
 *
 * @param {string} name
 * @param {() => boolean | undefined} work
 */
async function runPart(name, work) {
  console.log(`\n=== ${name}, after ${minutes(elapsedSeconds())}`);
  const before = elapsedSeconds();
  const hasPassed = work();
  const seconds = elapsedSeconds() - before;
  // The work has blocked the event loop. A signal is handled between the loop's timers and its immediates.
  await setTimeout();
  await setImmediate();
  parts.push({ name, seconds, hasPassed });
  return hasPassed ? seconds : undefined;
}

/** @param {readonly TestFile[]} files */
async function runFiles(files) {
  for (let at = 0; at < files.length; at += MAX_FILES_PER_CALL)
    await runPaths(files.slice(at, at + MAX_FILES_PER_CALL).map(({ path }) => path));
}

/** @param {readonly string[]} paths */
async function runPaths(paths) {
  const fingerprints = new Map(paths.map((path) => [path, fingerprintOf(path)]));
  await runPart(`long tests: ${paths.length} of ${listed.length} files`, () => {
    const { hasPassed, results } = runLongTests(paths);
    const run = history.runs + 1;
    const entries = [...results].map(([path, { seconds, hasPassed }]) => [
      path,
      { run, fingerprint: fingerprints.get(path), seconds, hasPassed },
    ]);
    addToHistory(run, Object.fromEntries(entries));
    for (const [path, result] of results) if (result.hasPassed) measured.files[path] = result.seconds;
    // Those without a result keep their history. As failures, they would all be required in the next run.
    const others = paths.filter((path) => !(path in measured.files));
    failed.push(...others.map((path) => failureOf(path, results.get(path))));
    return hasPassed && others.length === 0;
  });
  for (const path of paths) started.add(path);
}

/** The files that the arguments name; undefined if the budget decides. */
function chosenFiles() {
  // Without this machine's history, so that the parts of separate machines add up to everything.
  const files = describeTests(listed, { durations, history: { runs: 0, files: {} }, changed });
  if (names.length > 0) return files.filter(({ path }) => names.some((name) => path.includes(name)));
  return options.all ? partsOf(files, partCount, stepsSeconds())[part - 1] : undefined;
}

function queueOfFiles() {
  const slowness = secondsOf("npm test") / (durations.steps["npm test"] ?? 1);
  return inTurn(describeTests(listed, { durations, history, changed, slowness }), headCommit());
}

async function runWithinBudget() {
  let queue = queueOfFiles();
  console.log(
    `\nThe budget is ${minutes(BUDGET_SECONDS)}.\n${listOf("The core, and changed tests", queue.filter(isRequired))}`,
  );
  do {
    const round = nextRound(queue, BUDGET_SECONDS - elapsedSeconds());
    if (round.length === 0) break;
    await runFiles(round);
    queue = queue.filter(({ path }) => !started.has(path));
  } while (BUDGET_SECONDS - elapsedSeconds() >= MIN_ROUND_SECONDS);
  const waiting = queue.filter((file) => !isNightly(file));
  console.log(`\n${listOf("NOT RUN, and first in the next runs (.ci/run --all runs them)", waiting)}`);
  console.log(listOf("NOT RUN, since they run only with --all", queue.filter(isNightly)));
}

const chosen = chosenFiles();
if (options["dry-run"]) {
  const queue = chosen ?? queueOfFiles();
  const round = chosen ?? nextRound(queue, BUDGET_SECONDS - secondsOf("build") - stepsSeconds());
  const later = queue.filter((file) => !round.includes(file) && !isNightly(file));
  if (chosen) console.log(listOf("Long tests", chosen));
  else {
    const inFirstRound = round.filter((file) => !isRequired(file));
    console.log(listOf("The core, and changed tests", round.filter(isRequired)));
    console.log(`${listOf("In turn", inFirstRound)}\n${listOf("As far as time is left", later)}`);
    console.log(listOf("Only with --all", queue.filter(isNightly)));
  }
  process.exit(0);
}

if (names.length === 0 && part === 1) {
  measured.steps.build = elapsedSeconds();
  for (const [name, step] of Object.entries(STEPS)) {
    const seconds = await runPart(name, () => step(failed));
    if (seconds !== undefined) measured.steps[name] = seconds;
  }
}
await (chosen ? runFiles(chosen) : runWithinBudget());
if (options.record) recordDurations(measured);

const quickSeconds = measured.steps["npm test"];
const ratio = quickSeconds ? `, ${(elapsedSeconds() / quickSeconds).toFixed(1)} times as long as npm test` : "";
console.log(`\n${tableOf(parts)}`);
for (const path of failed) console.log(`FAILED ${path}`);
console.log(`${started.size} of ${listed.length} long test files ran. In all: ${minutes(elapsedSeconds())}${ratio}.`);
process.exitCode = parts.some(({ hasPassed }) => hasPassed === false) ? 1 : 0;
