import { defineConfig } from "vitest/config";
import { BriefReporter } from "./packages/testing/vitest/brief.ts";
import { compiledSources } from "./packages/testing/vitest/compiled.ts";
import { LongestFirst, resultsReporter } from "./packages/testing/vitest/durations.ts";

const { QUICK_RUN, TEST_RESULTS } = process.env;
const FOLDERS = "{packages/*/test,systems/*/test,scripts/test,docs/examples}";
const END_TO_END = "packages/cli/test/e2e/**/*.test.ts";
const PACKING = "packages/cli/test/installed.long.test.ts";
const SIMULATIONS = `${FOLDERS}/**/{,*.}simulation.test.ts`;
const named = (kind: string): string => `${FOLDERS}/**/*.${kind}.test.ts`;

/** Published vectors, too large to keep here, and a walk that takes minutes. They run where their variable is set. */
const onRequest = Object.entries({
  BITCOIN_VECTORS: "systems/blockchain/test/**/*.vectors.ts",
  ETHEREUM_TESTS: "packages/evm/test/**/*.vectors.ts",
  CONFORMANCE: "packages/cluster/test/conformance/*.walk.ts",
}).flatMap(([variable, files]) => (process.env[variable] ? [files] : []));

/** Tests that only compute go first, so that none of them runs beside a test that depends on real time. */
const computes = { sequence: { groupOrder: 0 } };
/** The others wait for disks, leases and timeouts so often that fewer workers leave two cores partly idle. */
const waits = { sequence: { groupOrder: 1 }, maxWorkers: 4 };
const waitsLong = { sequence: { groupOrder: 2 }, maxWorkers: 3 };
/** One process runs many files in turn, which saves half a second of CPU time for each. */
const sharesProcess = { isolate: false };
/** No core is free for the collector's threads, and less survives in a larger young generation. */
const collectsLess = { execArgv: ["--single-threaded-gc", "--max-semi-space-size=32"] };
/** Cheaper still, for tests that start no threads, and that a long pause can't disturb. */
const collectsAtOnce = { execArgv: [...collectsLess.execArgv, "--min-semi-space-size=32", "--no-incremental-marking"] };
/** Each Node.js program that a test starts would spend time on reading these certificates. */
const env = { NODE_EXTRA_CA_CERTS: "" };
/** Temporary files are in memory, where the machine allows it, so that no test waits for fsync. */
const avoidsDisk = { env: { ...env, PREFERS_MEMORY: "1" } };
const takesMinutes = { testTimeout: 900_000, hookTimeout: 400_000 };
/** More seeds take as much longer as they are many, and a timeout would hide that they all passed. */
const takesAnySeeds = process.env.SIM_SEEDS ? { testTimeout: 0 } : {};

/** A test's kind is in its file name; CONTRIBUTING.md explains them. */
const kinds = {
  simulation: { ...computes, ...sharesProcess, ...collectsAtOnce, ...takesAnySeeds, include: [SIMULATIONS] },
  "quick:unit": {
    ...computes,
    ...sharesProcess,
    ...collectsAtOnce,
    ...avoidsDisk,
    include: [`${FOLDERS}/**/*.test.ts`],
    exclude: [END_TO_END, SIMULATIONS, ...["system", "isolated", "smoke", "slow", "long"].map(named)],
  },
  "quick:smoke": { ...waits, ...takesMinutes, include: [named("smoke")] },
  "quick:system": { ...waits, ...sharesProcess, ...collectsLess, ...avoidsDisk, include: [named("system")] },
  "quick:isolated": { ...waits, ...avoidsDisk, include: [named("isolated")] },
  "long:end-to-end": { ...waitsLong, ...takesMinutes, include: [END_TO_END] },
  "long:rest": { ...waitsLong, include: [named("long"), ...onRequest], exclude: [PACKING] },
  // It keeps the machine's extra certificates, which npm may need to reach its registry.
  "long:packing": { ...waitsLong, env: {}, include: [PACKING] },
  "long:slow": { ...waitsLong, ...sharesProcess, include: [named("slow")] },
};

export default defineConfig(({ mode }) => ({
  test: {
    globalSetup: ["announce", "leaks", "crashes", "precompile"].map((name) => `packages/testing/vitest/${name}.ts`),
    maxWorkers: 2,
    // Its hints would advise sharing a process to the tests that must not.
    experimental: { diagnostics: false },
    sequence: { sequencer: LongestFirst },
    ...((TEST_RESULTS || QUICK_RUN) && {
      reporters: [
        QUICK_RUN ? new BriefReporter() : "default",
        ...(TEST_RESULTS ? [resultsReporter(TEST_RESULTS)] : []),
      ],
    }),
    projects: Object.entries(kinds).map(([name, kind]) => ({
      plugins: mode === "compiled" ? [compiledSources()] : [],
      test: {
        name,
        pool: "forks" as const,
        // The long tests spend little of their time on imports.
        ...(mode === "compiled" && !name.startsWith("long:") && { runner: "packages/testing/vitest/runner.mjs" }),
        setupFiles: ["packages/testing/vitest/each-file.ts"],
        env,
        // Bounds, not expectations: the machine may be busy, and a poll ends as soon as it is satisfied.
        testTimeout: 60_000,
        hookTimeout: 60_000,
        expect: { poll: { timeout: 30_000 } },
        // Compiled already: other packages than the test's own.
        server: { deps: { external: [/\/(?:packages|systems)\/[^/]+\/dist\//] } },
        ...kind,
      },
    })),
  },
}));
