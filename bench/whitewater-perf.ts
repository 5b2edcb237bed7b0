/**
 * Runs `etcdctl check perf` against three members of etcd, and then of whitewater, at each load up to the first
 * that etcd fails. It fails if whitewater fails one that etcd passes. Each check takes a minute. Run:
 *
 *     npm run bench -- whitewater-perf [--only s,m,l,xl] [--seconds 10] [--checkout FOLDER]
 *
 * Verdicts need a quiet machine. `--seconds` ends each check early, and compares only CPU time. The same members
 * take all loads, so the first also pays for V8's compiler.
 */
import { root } from "@coracle/testing";
import { parseOptions } from "./harness/options.ts";
import { benchmark, type Row, table } from "./harness/report.ts";
import { CHECK_HEAD, COST_HEAD, checkPerf, costOfCheck } from "./whitewater/check-perf.ts";
import { programOf, type System, startEtcd, startWhitewater } from "./whitewater/servers.ts";

const options = parseOptions({ only: "s,m,l,xl", seconds: 0, checkout: root });
const loads = options.only.split(",");

async function costs(...systems: System[]): Promise<string[]> {
  const rows: Row[] = [];
  for (const load of loads) for (const system of systems) rows.push(await costOfCheck(system, load, options.seconds));
  return [table(COST_HEAD, rows)];
}

async function verdicts(peer: System, whitewater: System): Promise<string[]> {
  const rows: Row[] = [];
  let [compared, passed] = [0, 0];
  for (const load of loads) {
    const etcd = await checkPerf(peer, load);
    rows.push(etcd.row);
    if (!etcd.hasPassed) break;
    const ours = await checkPerf(whitewater, load);
    rows.push(ours.row);
    compared++;
    if (ours.hasPassed) passed++;
  }
  if (passed < compared || compared === 0) process.exitCode = 1;
  const result =
    compared === 0
      ? "etcd passed no load, so nothing was compared."
      : `Of the loads that etcd passed, whitewater passed ${passed} of ${compared}.`;
  return [result, table(CHECK_HEAD, rows)];
}

await benchmark(async () => {
  const whitewater = await startWhitewater(undefined, { program: programOf(options.checkout) });
  return (options.seconds > 0 ? costs : verdicts)(await startEtcd(), whitewater);
});
