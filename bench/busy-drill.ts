/**
 * The default drill of correct stores and of mutants, while each member has a CPU quota.
 *
 *     npm run bench -- busy-drill [--cores 0.1] [--only kvstore,whitewater,MUTANT] [--seed 1]
 *
 * Needs the right to make cgroups. Each drill's report and output are kept in out/busy-drill.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DrillReport } from "../packages/drill/dist/index.js";
import { limitMembers } from "./busy-drill/quota.ts";
import { type Cluster, withCluster } from "./harness/drill.ts";
import { parseOptions } from "./harness/options.ts";
import { benchmark, fixed, OUT, type Row, table } from "./harness/report.ts";
import { choose } from "./harness/trials.ts";
import { Copy } from "./mutants/copy.ts";
import { withPodMarks } from "./mutants/mark.ts";
import { MUTANTS, SYSTEM_OF } from "./mutants/mutants.ts";

const STORES = ["kvstore", "whitewater"];
/** Those that show only after a crash, a power loss or a pause. */
const USUAL_MUTANTS = [
  "reopened-log-unsynced",
  "synced-only-when-growing",
  "replica-acks-unsynced",
  "flush-notes-first-position",
  "reads-trust-lease",
  "reads-unconfirmed",
  "reads-released-at-step-down",
];
const HEAD = ["", "verdict", "mutant reached", "faults", "writes", "longest outage, s", "drill, s"];
const REPORTS = join(OUT, "busy-drill");

const { cores, only, seed } = parseOptions({ cores: 0.1, only: [...STORES, ...USUAL_MUTANTS].join(), seed: 1 });
choose("mutant or store", only, [...STORES, ...MUTANTS.map(({ name }) => name)]);

async function drill(cluster: Cluster, store: string, name: string) {
  const up = await cluster.coracle("up", store);
  if (!up.isOk) throw new TypeError(`${store} did not come up: ${up.stderr}`);
  using _ = limitMembers(cluster.home, store, cores);
  const out = join(REPORTS, `${name}-${seed}`);
  const startedAt = performance.now();
  const { isOk, stdout, stderr } = await cluster.coracle("drill", store, "--json", `--seed=${seed}`, `--out=${out}`);
  writeFileSync(`${out}.log`, stderr);
  const report = stdout.startsWith("{") ? (JSON.parse(stdout) as DrillReport) : undefined;
  return { isOk, report, seconds: (performance.now() - startedAt) / 1000 };
}

async function trial(copy: Copy, name: string): Promise<Row> {
  const mutant = MUTANTS.find((each) => each.name === name);
  copy.switchTo(mutant, { programs: true });
  const store = mutant ? SYSTEM_OF[mutant.home] : name;
  const { isOk, report, seconds, isReached } = await withCluster(
    join(copy.dir, "scripts/coracle.mjs"),
    (cluster) => withPodMarks(cluster.home, () => drill(cluster, store, name)),
    { MUTANT_OFF: "1" },
  );
  return [
    name,
    isOk ? "pass" : (report?.anomalies?.[0]?.kind ?? (report?.broken[0] ? "broken" : "no verdict")),
    mutant ? (isReached ? "yes" : "no") : "",
    report?.faults.map(({ fault }) => fault).join(", ") ?? "",
    fixed(report?.operations.writes ?? 0),
    fixed((report?.outages?.longest?.durationMs ?? 0) / 1000),
    fixed(seconds),
  ];
}

await benchmark(async () => {
  mkdirSync(REPORTS, { recursive: true });
  const copy = new Copy();
  const rows: Row[] = [];
  for (const name of only.split(",")) {
    rows.push(await trial(copy, name));
    process.stderr.write(`${rows.at(-1)?.join(" | ")}\n`);
  }
  return [`Each member has ${cores} cores from the moment that the store is up.`, table(HEAD, rows)];
});
