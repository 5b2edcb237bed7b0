// @ts-check
/** Runs the commands of CI. Each function returns whether its command has passed, or undefined if it was skipped. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { root } from "../build/workspaces.mjs";
import { failureOf } from "./report.mjs";

/** @typedef {import("./report.mjs").Result} Result */

const STATE_TESTS = "ethereum-state-tests.tar.xz";

/**
 * What every run does after the build, in this order. A step may add to `failed` what the summary should name.
 *
 * @type {Record<string, (failed: string[]) => boolean | undefined>}
 */
export const STEPS = {
  check: () => run("npm", ["run", "check"]),
  vectors: runVectors,
  "npm test": runQuickTests,
};

/**
 * @param {string} command
 * @param {readonly string[]} args
 * @param {Record<string, string>} [variables]
 */
function run(command, args, variables) {
  return (
    spawnSync(command, args, {
      cwd: root,
      stdio: "inherit",
      env: { ...process.env, ...variables },
    }).status === 0
  );
}

/**
 * @template T
 * @param {(folder: string) => T} work
 */
function inTempFolder(work) {
  const folder = mkdtempSync(join(tmpdir(), "coracle-ci-"));
  try {
    return work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function runVectors() {
  if (!process.env.TEST_VECTORS) {
    console.error("SKIPPED: the public test vectors of Bitcoin and Ethereum. Set TEST_VECTORS to their folder.");
    return undefined;
  }
  const folder = resolve(process.env.TEST_VECTORS);
  const missing = ["bitcoin-core", "ethereum-rpc", STATE_TESTS].filter((name) => !existsSync(join(folder, name)));
  if (missing.length > 0) {
    console.error(`FAILED: ${folder} lacks ${missing.join(" and ")}. CONTRIBUTING.md says where to get test vectors.`);
    return false;
  }
  const vitest = ["vitest", "run", "--mode", "compiled"];
  const variables = { BITCOIN_VECTORS: join(folder, "bitcoin-core"), ETHEREUM_TESTS: folder };
  const results = [
    run("npx", [...vitest, "core-", "/chain.vectors.ts", "suite.vectors.ts"], variables),
    inTempFolder(
      (unpacked) =>
        run("tar", ["-xJf", join(folder, STATE_TESTS), "-C", unpacked]) &&
        run("npx", [...vitest, "state-cases.vectors.ts", "witness.vectors.ts"], { ETHEREUM_TESTS: unpacked }),
    ),
  ];
  return results.every(Boolean);
}

/** @param {string[]} failed */
function runQuickTests(failed) {
  const { hasPassed, results } = runTests(["test"]);
  const paths = [...results].flatMap(([path, result]) =>
    result.hasPassed ? [] : failureOf(`${path}, in npm test`, result),
  );
  const outside = "npm test, but in no test: look for an unhandled error, a crashed process or leftovers";
  if (!hasPassed) failed.push(...(paths.length > 0 ? paths : [outside]));
  return hasPassed;
}

/** @param {readonly string[]} paths */
export const runLongTests = (paths) => runTests(["run", "--silent", "test:long", "--", ...paths]);

/**
 * `results` lacks the files that have not started, as after Ctrl-C.
 *
 * @param {readonly string[]} args Of npm.
 * @returns {{ hasPassed: boolean, results: Map<string, Result> }}
 */
const runTests = (args) =>
  inTempFolder((folder) => {
    const file = join(folder, "results");
    writeFileSync(file, "");
    const hasPassed = run("npm", args, { TEST_RESULTS: file });
    const lines = readFileSync(file, "utf8").split("\n").filter(Boolean);
    return { hasPassed, results: new Map(lines.map((line) => JSON.parse(line))) };
  });
