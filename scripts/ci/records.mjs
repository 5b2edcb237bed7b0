// @ts-check
/** What CI remembers: the durations, which are committed, and the history of one machine, which is in its cache. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { root } from "../build/workspaces.mjs";

/**
 * @typedef {object} Durations In seconds, on a machine with two cores.
 * @property {Record<string, number>} steps
 * @property {Record<string, number>} files
 *
 * @typedef {object} LastResult
 * @property {number} run
 * @property {string} fingerprint
 * @property {boolean} hasPassed
 * @property {number} seconds
 *
 * @typedef {object} History
 * @property {number} runs
 * @property {Record<string, LastResult>} files
 */

export const DURATIONS_FILE = ".ci/durations.json";
const historyFile = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "coracle-ci/history/history.json");

/** @returns {Durations} */
export const readDurations = () => JSON.parse(readFileSync(join(root, DURATIONS_FILE), "utf8"));

/**
 * Replaces the durations that were measured, and drops those of files that are gone.
 *
 * @param {Durations} measured
 */
export function recordDurations(measured) {
  const { steps, files } = readDurations();
  const present = Object.entries({ ...files, ...measured.files }).filter(([path]) => existsSync(join(root, path)));
  const durations = {
    steps: rounded(Object.entries({ ...steps, ...measured.steps })),
    files: rounded(present.sort(([a], [b]) => (a < b ? -1 : 1))),
  };
  writeFileSync(join(root, DURATIONS_FILE), `${JSON.stringify(durations, null, 2)}\n`);
}

/** @param {[string, number][]} entries */
const rounded = (entries) => Object.fromEntries(entries.map(([name, seconds]) => [name, Math.ceil(seconds)]));

/**
 * A history that is missing or unreadable counts as empty: it only orders the turns.
 *
 * @returns {History}
 */
export function readHistory() {
  try {
    const { runs, files } = JSON.parse(readFileSync(historyFile, "utf8"));
    if (Number.isInteger(runs) && files) return { runs, files };
  } catch {}
  return { runs: 0, files: {} };
}

/**
 * @param {number} run
 * @param {Record<string, LastResult>} results
 */
export function addToHistory(run, results) {
  const { runs, files } = readHistory();
  const draft = `${historyFile}.${process.pid}`;
  mkdirSync(dirname(historyFile), { recursive: true });
  writeFileSync(draft, JSON.stringify({ runs: Math.max(runs, run), files: { ...files, ...results } }));
  renameSync(draft, historyFile);
}
