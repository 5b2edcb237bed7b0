/**
 * Measures the CPU time of every command of kvstore beside Valkey: one server each, pipelined, with a synced log. It
 * fails if a command has no workload, or if the replies differ. Run:
 *
 *     npm run bench -- kvstore-commands [--only 'hash: |ZADD'] [--scale 1] [--batch 12] [--holds]
 *         [--checkout FOLDER] [--profile FOLDER]
 *
 * `--scale` multiplies all sizes. A longer `--batch`, in milliseconds, gives steadier figures. `--holds` measures instead
 * how long each workload keeps another client's read waiting. `--checkout` takes kvstore from another built checkout.
 */
import { root } from "@coracle/testing";
import { parseOptions } from "./harness/options.ts";
import { benchmark, table } from "./harness/report.ts";
import { STEADY_NODE_FLAGS, sweep } from "./harness/sweep.ts";
import { sweepReport } from "./harness/sweep-report.ts";
import { checkCommands, NOT_MEASURED } from "./kvstore-commands/coverage.ts";
import { holdsReport } from "./kvstore-commands/holds.ts";
import { startKvstore, startValkey } from "./kvstore-commands/servers.ts";
import { suiteOf } from "./kvstore-commands/suite.ts";
import { TABLES } from "./kvstore-commands/tables.ts";

const options = parseOptions({ only: "", scale: 1, batch: 12, holds: false, checkout: root, profile: "" });

await benchmark(async () => {
  checkCommands(TABLES);
  const suites = TABLES.map((each) => suiteOf(each, options.scale));
  const profiling = options.profile === "" ? [] : ["--cpu-prof", `--cpu-prof-dir=${options.profile}`];
  const kvstore = await startKvstore(options.checkout, [...profiling, ...(options.holds ? [] : STEADY_NODE_FLAGS)]);
  if (options.holds) return holdsReport(kvstore, suites, options.only);
  const results = await sweep([kvstore, await startValkey()], suites, { only: options.only, batchMs: options.batch });
  const exceptions = Object.entries(NOT_MEASURED).map(([why, names]) => [names.join(", "), why]);
  return [...sweepReport("Valkey", suites, results), table(["not measured", "why"], exceptions)];
});
