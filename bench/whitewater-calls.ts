/**
 * Measures the CPU time of every gRPC call of whitewater beside etcd: one member each, up to 16 calls at once. It fails
 * if a call has no workload, or if the replies differ. The options are those of kvstore-commands.ts. Run:
 *
 *     npm run bench -- whitewater-calls [--only 'leases: |Txn'] [--scale 1] [--batch 6] [--checkout FOLDER]
 */
import { root } from "@coracle/testing";
import { parseOptions } from "./harness/options.ts";
import { benchmark, table } from "./harness/report.ts";
import { STEADY_NODE_FLAGS, sweep } from "./harness/sweep.ts";
import { checkCoverage, sweepReport } from "./harness/sweep-report.ts";
import { programOf, startEtcd, startWhitewater } from "./whitewater/servers.ts";
import { AUTH } from "./whitewater-calls/auth.ts";
import { Client, METHODS } from "./whitewater-calls/client.ts";
import { KEY_TABLES } from "./whitewater-calls/keys.ts";
import { LEASES } from "./whitewater-calls/leases.ts";
import { methodOf, suiteOf } from "./whitewater-calls/suite.ts";

const TABLES = [...KEY_TABLES, LEASES, AUTH];
const NOT_MEASURED = {
  "It changes the group of members, and this one has only one.": [
    "Cluster/MemberAdd",
    "Cluster/MemberRemove",
    "Cluster/MemberUpdate",
    "Cluster/MemberPromote",
    "Maintenance/MoveLeader",
  ],
  "It sets one flag, once in the life of a cluster.": ["Auth/AuthEnable", "Auth/AuthDisable"],
  "It is always refused.": ["Maintenance/Downgrade"],
};
const FLAGS = ["--bcrypt-cost=8"];

const options = parseOptions({ only: "", scale: 1, batch: 6, checkout: root });

await benchmark(async () => {
  checkCoverage(METHODS.keys(), [
    ...TABLES.flatMap(({ rows }) => rows.map(methodOf)),
    ...Object.values(NOT_MEASURED).flat(),
  ]);
  const suites = TABLES.map((each) => suiteOf(each, options.scale));
  const member = { program: programOf(options.checkout), size: 1, flags: FLAGS, execArgv: STEADY_NODE_FLAGS };
  const ours = new Client(await startWhitewater(undefined, member));
  const peer = new Client(await startEtcd(1, FLAGS));
  const results = await sweep([ours, peer], suites, { only: options.only, batchMs: options.batch });
  const exceptions = Object.entries(NOT_MEASURED).map(([why, names]) => [names.join(", "), why]);
  return [...sweepReport("etcd", suites, results), table(["not measured", "why"], exceptions)];
});
