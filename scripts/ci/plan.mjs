// @ts-check
/**
 * Decides which of the long tests a run of CI includes.
 *
 * All of them would take too long, and selecting by imports does not help, since a few commits reach nearly all. So a
 * run has a budget. The core and the changed tests always run, and the others take turns in the time that is left.
 */
import { createHash } from "node:crypto";

/**
 * @typedef {object} TestFile
 * @property {string} path From the root of the checkout.
 * @property {number} seconds How long it takes while the other workers are busy too.
 * @property {number} workers How many files of its kind run at once.
 * @property {boolean} isChanged It is new, was changed, or failed in its last run.
 * @property {number} lastRun The number of the run that last included it; 0 if none is known.
 * @property {boolean} isUrgent It is a simulation whose package has changed.
 */

/** kvstore has the tutorial, the drill and bad disks, and whitewater the backups. The last file has all five systems. */
export const CORE = [
  "packages/cli/test/e2e/tutorial.test.ts",
  "packages/cli/test/e2e/drill.test.ts",
  "packages/cli/test/e2e/storage-faults.test.ts",
  "packages/cli/test/e2e/backups.test.ts",
  "packages/cli/test/e2e/blockchain.test.ts",
  "packages/cli/test/e2e/mezo-guide.test.ts",
  "packages/cli/test/e2e/mojave-guide.test.ts",
  "scripts/test/released-data.long.test.ts",
  "scripts/test/whole-store.long.test.ts",
];

/** A run may take 35 minutes. This leaves room for estimates that are too low. */
export const BUDGET_SECONDS = 34 * 60;
/** An urgent file is treated as if it had waited this many runs longer. Always going first would starve the others. */
const HEAD_START_RUNS = 2;
/** A round is planned for this share of the time that is left, so that the next can correct its estimates. */
const ROUND_SHARE = 0.8;
/** Each of these takes five to eleven minutes, and would delay the turns of hundreds of others. */
const NIGHTLY_FOLDER = "packages/cli/test/e2e/disasters/";

/** @param {TestFile} file */
export const isRequired = ({ path, isChanged }) => isChanged || CORE.includes(path);

/**
 * Whether the file takes no turns. It runs with `--all`, by its name, or when it has changed.
 *
 * @param {TestFile} file
 */
export const isNightly = (file) => file.path.startsWith(NIGHTLY_FOLDER) && !isRequired(file);

/**
 * How long these files take together. Vitest runs the kinds with different numbers of workers one after the other.
 *
 * @param {readonly TestFile[]} files
 */
export function secondsFor(files) {
  let total = 0;
  for (const workers of new Set(files.map((file) => file.workers))) {
    const durations = files.filter((file) => file.workers === workers).map(({ seconds }) => seconds);
    total += Math.max(...durations, durations.reduce((sum, seconds) => sum + seconds) / workers);
  }
  return total;
}

/**
 * The files in the order of their turns: whichever has waited longest goes first. `seed`, a commit's hash, breaks ties,
 * so that machines without a history choose other files for each commit.
 *
 * @param {readonly TestFile[]} files
 * @param {string} seed
 */
export function inTurn(files, seed) {
  return files
    .map((file) => ({
      file,
      rank: file.lastRun - (file.isUrgent ? HEAD_START_RUNS : 0),
      lot: createHash("sha256").update(seed).update(file.path).digest().readUInt32BE(),
    }))
    .sort((a, b) => a.rank - b.rank || a.lot - b.lot)
    .map(({ file }) => file);
}

/**
 * The files for one call of Vitest: the required ones, and as many of the others as fit, in the order of `queue`.
 *
 * @param {readonly TestFile[]} queue The files that have not run yet.
 * @param {number} secondsLeft
 */
export function nextRound(queue, secondsLeft) {
  const round = queue.filter(isRequired);
  const limit = Math.max(ROUND_SHARE * secondsLeft, secondsFor(round));
  for (const file of queue)
    if (!isRequired(file) && !isNightly(file) && secondsFor([...round, file]) <= limit) round.push(file);
  return round;
}

/**
 * Divides the files into parts that take about equally long. The result depends only on paths and durations, so
 * separate machines agree on it.
 *
 * @param {readonly TestFile[]} files
 * @param {number} count
 * @param {number} firstPartSeconds What the first part has to do besides.
 */
export function partsOf(files, count, firstPartSeconds) {
  const parts = Array.from({ length: count }, (_, index) => ({
    seconds: index === 0 ? firstPartSeconds : 0,
    files: /** @type {TestFile[]} */ ([]),
  }));
  for (const file of files.toSorted((a, b) => b.seconds - a.seconds || (a.path < b.path ? -1 : 1))) {
    const shortest = parts.reduce((best, part) => (part.seconds < best.seconds ? part : best));
    shortest.files.push(file);
    shortest.seconds += file.seconds / file.workers;
  }
  return parts.map((part) => part.files);
}
