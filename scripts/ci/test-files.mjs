// @ts-check
/** Lists the long tests, with what the plan must know of each. */
import { relative } from "node:path";
import { root } from "../build/workspaces.mjs";
import { fingerprintOf, inputsOf } from "./changes.mjs";

/** @typedef {{ path: string, kind: string, workers: number }} Listed */

/** For a kind of which no file has a duration. */
const DEFAULT_SECONDS = 60;

/**
 * The files of `npm run test:long`.
 *
 * @returns {Promise<Listed[]>}
 */
export async function listLongTests() {
  // Imported late, so that the help works before anything is installed.
  const { createVitest } = await import("vitest/node");
  const vitest = await createVitest("test", { root, watch: false, project: ["simulation", "long:*"] });
  try {
    return (await vitest.globTestSpecifications()).map(({ moduleId, project }) => ({
      path: relative(root, moduleId),
      kind: project.name,
      workers: project.config.maxWorkers ?? vitest.config.maxWorkers,
    }));
  } finally {
    await vitest.close();
  }
}

/**
 * @param {readonly Listed[]} listed
 * @param {object} known
 * @param {import("./records.mjs").Durations} known.durations
 * @param {import("./records.mjs").History} known.history
 * @param {ReadonlySet<string>} known.changed Paths, by Git. They decide only for files that the history lacks.
 * @param {number} [known.slowness] How many times longer this machine takes than the durations say.
 * @returns {import("./plan.mjs").TestFile[]}
 */
export function describeTests(listed, { durations, history, changed, slowness = 1 }) {
  const changedPackages = new Set([...changed].map(packageOf));
  /** @param {string} kind */
  const meanOf = (kind) => {
    const recorded = listed.flatMap((file) => (file.kind === kind ? (durations.files[file.path] ?? []) : []));
    return recorded.reduce((sum, seconds) => sum + seconds, 0) / recorded.length || DEFAULT_SECONDS;
  };
  return listed.map(({ path, kind, workers }) => {
    const last = history.files[path];
    return {
      path,
      workers,
      seconds: last?.hasPassed ? last.seconds : slowness * (durations.files[path] ?? meanOf(kind)),
      isChanged: last
        ? !last.hasPassed || last.fingerprint !== fingerprintOf(path)
        : inputsOf(path).some((input) => changed.has(input)),
      lastRun: last?.run ?? 0,
      isUrgent: kind === "simulation" && changedPackages.has(packageOf(path)),
    };
  });
}

/** @param {string} path */
const packageOf = (path) => path.split("/", 2).join("/");
