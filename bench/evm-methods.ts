/**
 * Measures the CPU time of every JSON-RPC method of the development chain beside anvil, in batches over HTTP. It fails
 * if a method has no workload, or if the results differ. The options are those of kvstore-commands.ts. Run:
 *
 *     npm run bench -- evm-methods [--only 'pool: |getLogs'] [--scale 1] [--batch 6] [--checkout FOLDER]
 *         [--profile FOLDER]
 */
import { root } from "@coracle/testing";
import { developmentMethodNames } from "../packages/evm/dist/dev/methods.js";
import { methods as tokenMethods } from "../packages/evm/dist/dev/tokens.js";
import { methods } from "../packages/evm/dist/rpc/methods/methods.js";
import { startAnvil, startOurs } from "./evm/server.ts";
import { READ_TABLES } from "./evm-methods/reads.ts";
import { methodOf, suiteOf } from "./evm-methods/suite.ts";
import { WRITE_TABLES } from "./evm-methods/writes.ts";
import { parseOptions } from "./harness/options.ts";
import { findProgram } from "./harness/processes.ts";
import { benchmark, table } from "./harness/report.ts";
import { STEADY_NODE_FLAGS, sweep } from "./harness/sweep.ts";
import { checkCoverage, sweepReport } from "./harness/sweep-report.ts";

const TABLES = [...READ_TABLES, ...WRITE_TABLES];
const NOT_MEASURED = {
  "It returns a constant.":
    "eth_protocolVersion eth_mining eth_hashrate personal_listWallets personal_lockAccount personal_unlockAccount miner_getHashrate miner_setEtherbase miner_setGasPrice miner_setGasLimit miner_stop",
  "It is always refused.":
    "personal_importRawKey personal_newAccount personal_initializeWallet personal_unpair miner_setExtra miner_start",
  "It needs a WebSocket, and only adds or removes a listener.": "eth_subscribe eth_unsubscribe",
  "anvil lacks it. It does the work of txpool_contentFrom and eth_sendTransaction.": "eth_resend",
  "It runs the code of anvil_dealERC20, and this token has no allowances.": "anvil_setERC20Allowance",
};

const options = parseOptions({ only: "", scale: 1, batch: 6, checkout: root, profile: "" });
const profiling = options.profile === "" ? [] : ["--cpu-prof", `--cpu-prof-dir=${options.profile}`];

await benchmark(async () => {
  const measured = TABLES.flatMap(({ rows }) => rows.map(methodOf));
  const aliases = developmentMethodNames.filter((names) => names.some((name) => measured.includes(name))).flat();
  checkCoverage(
    [...Object.keys({ ...methods, ...tokenMethods }), ...developmentMethodNames.flat()],
    [...measured, ...aliases, ...Object.values(NOT_MEASURED).flatMap((names) => names.split(" "))],
  );
  const program = findProgram("anvil", "ANVIL");
  if (!program) throw new RangeError("Put anvil on the PATH, or name it with ANVIL=.");
  const servers = [
    await startOurs(options.checkout, [...STEADY_NODE_FLAGS, ...profiling]),
    await startAnvil(program),
  ] as const;
  // Otherwise anvil prints a line for each call.
  await servers[1].call("anvil_setLoggingEnabled", false);
  const suites = TABLES.map((each) => suiteOf(each, options.scale));
  const results = await sweep(servers, suites, { only: options.only, batchMs: options.batch });
  const standIns = TABLES.flatMap(({ rows }) =>
    rows.flatMap(([name, , , { like } = {}]) => (like ? [[name, like[0]]] : [])),
  );
  const exceptions = Object.entries(NOT_MEASURED).map(([why, names]) => [names.replaceAll(" ", ", "), why]);
  return [
    ...sweepReport("anvil", suites, results),
    table(["method", "compared with anvil's"], standIns),
    table(["not measured", "why"], exceptions),
  ];
});
