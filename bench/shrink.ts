/**
 * Measures how far `coracle failure shrink` shrinks real failures: that of Redis with Sentinel, and those of mutants.
 *
 *     npm run bench -- shrink [--only NAME,NAME] [--seed 1] [--repeat 5]
 *
 * It prints a row for each, and leaves the folders in out/shrink.
 */
import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import type { DrillReport, Shrunk } from "../packages/drill/dist/index.js";
import { withCleanup } from "./harness/cleanup.ts";
import { type Cluster, withCluster } from "./harness/drill.ts";
import { parseOptions } from "./harness/options.ts";
import { choose } from "./harness/trials.ts";
import { Copy } from "./mutants/copy.ts";
import { MUTANTS, SYSTEM_OF } from "./mutants/mutants.ts";

const REDIS = "redis-sentinel";
const USUAL = [REDIS, "reads-trust-lease", "multi-reads-yield", "forwarded-twice", "leases-end-at-failover"];
const OUT = join(root, "bench/out/shrink");

const options = parseOptions({ only: USUAL.join(","), seed: 1, repeat: 5 });
const names = choose("failure", options.only, [REDIS, ...MUTANTS.map(({ name }) => name)]);

interface Result extends Partial<Pick<Shrunk, "repeats">> {
  readonly before: Shrunk["from"];
  readonly after?: Shrunk["from"];
  readonly symptom: Shrunk["symptom"];
  readonly runs: number;
  readonly seconds: number;
}

const sizeText = (size: Result["after"]): string =>
  size
    ? `${size.faults.length} (${size.faults.join(", ")}); ${size.workloads.length}; ${size.clients}; ${size.operations}`
    : "did not repeat";

async function rowOf({ coracle }: Cluster, name: string, target: string): Promise<string[]> {
  await coracle("up", target);
  const drill = await coracle("drill", target, `--seed=${options.seed}`, `--out=${join(OUT, name)}`, "--json");
  await coracle("cluster", "stop");
  const report: Partial<DrillReport & { failureFolder: string }> = JSON.parse(drill.stdout || "{}");
  if (!report.failureFolder) return [name, `no failure: ${drill.stderr.trim().split("\n").at(-1)}`];
  const check = JSON.parse((await coracle("failure", "check", report.failureFolder, "--json")).stdout);
  const { stdout, stderr } = await coracle(
    "failure",
    "shrink",
    report.failureFolder,
    `--repeat=${options.repeat}`,
    "--json",
  );
  process.stderr.write(stderr);
  const { symptom, before, after, repeats, runs, seconds }: Result = JSON.parse(stdout);
  const isSame = JSON.stringify(check.anomalies.map(sentenceOf)) === JSON.stringify(report.anomalies?.map(sentenceOf));
  return [
    name,
    `${symptom.kind}${symptom.workload ? ` in ${symptom.workload}` : ""}`,
    isSame ? "the same" : `differs: ${check.notFound.join(", ")}`,
    sizeText(before),
    sizeText(after),
    `${runs} in ${(seconds / 60).toFixed(1)} min`,
    repeats ? `${repeats.failures} of ${repeats.runs}` : "-",
  ];
}

const sentenceOf = ({ sentence }: { readonly sentence: string }): string => sentence;

mkdirSync(OUT, { recursive: true });
await withCleanup(async () => {
  const copy = new Copy();
  for (const name of names) {
    const mutant = MUTANTS.find((each) => each.name === name);
    copy.switchTo(mutant, { programs: true });
    const work = (cluster: Cluster): Promise<string[]> => {
      if (mutant) return rowOf(cluster, name, SYSTEM_OF[mutant.home]);
      cpSync(join(copy.dir, "docs/examples", REDIS), join(cluster.home, REDIS), { recursive: true });
      return rowOf(cluster, name, join(cluster.home, REDIS));
    };
    const row = await withCluster(join(copy.dir, "scripts/coracle.mjs"), work, { MUTANT_OFF: "1" });
    process.stdout.write(`| ${row.join(" | ")} |\n`);
  }
});
