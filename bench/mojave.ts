/**
 * Runs mojave's sequencers in the pods of a separate cluster. Measures what the idle rollup costs, and how many
 * transfers per second are possible with two sequencers in sync and with a single one. For comparison, anvil also makes
 * a block each second and receives the same transfers; it must be on the PATH, or its command in the variable ANVIL.
 * Run: npm run bench -- mojave
 *
 *     npm run bench -- mojave [--transfers 20000] [--idle 10] [--rounds 3]
 */

import { once } from "node:events";
import { eventually, freePort } from "@coracle/testing";
import { randomAccounts, toHex } from "../packages/evm/dist/index.js";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate, pluck } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { processTree, residentMb, startProcess } from "./harness/processes.ts";
import { benchmark, spread, table } from "./harness/report.ts";
import { ask } from "./parts/ethereum.js";
import { CHAIN_ID, startRollup, type Target } from "./parts/rollup.ts";
import { idlePercent, sendAll, signTransfers, WINDOW } from "./parts/transfers.js";

const { transfers, idle, rounds } = parseOptions({ transfers: 20_000, idle: 10, rounds: 3 });
const PAYERS = 10;
/** For each payer. Together they are more than the 7,142 transfers of a full block, and fit into the pool. */
const WIDE_WINDOW = 900;

const payers = randomAccounts(PAYERS);
/** The first 40 % are sent with the usual window, and the rest with the wide one. */
const signed = signTransfers(payers, 2.5 * transfers, CHAIN_ID);
const firstCount = Math.ceil(transfers / PAYERS);

async function measure({ url, pids }: Target) {
  const idleCpu = await idlePercent(pids, idle);
  const idleMb = pids.reduce((sum, pid) => sum + residentMb(pid), 0);
  const [first, rest] = [signed.map((own) => own.slice(0, firstCount)), signed.map((own) => own.slice(firstCount))];
  const usual = await sendAll([url], pids, first);
  const wide = await sendAll([url], pids, rest, WIDE_WINDOW);
  return { idleCpu, idleMb, ...usual, widePerSecond: wide.perSecond, wideMicros: wide.micros };
}

async function startAnvil(): Promise<Target> {
  const port = await freePort();
  const options = ["--port", String(port), "--chain-id", String(CHAIN_ID), "--block-time", "1", "--silent"];
  const server = startProcess(process.env.ANVIL ?? "anvil", [...options, "--gas-limit", "150000000"]);
  await once(server, "spawn");
  const url = `http://127.0.0.1:${port}`;
  await eventually(() => ask(url, "eth_chainId"));
  for (const { address } of payers) await ask(url, "anvil_setBalance", toHex(address), "0x56bc75e2d63100000");
  // The command that npm installs is a Node.js script, which starts anvil as a child and takes twice its memory.
  const tree = processTree(server.pid as number);
  return { url, pids: tree.length > 1 ? tree.filter((pid) => pid !== server.pid) : tree };
}

const CONTENDERS = [
  { name: "two in sync", start: () => startRollup(2, payers) },
  { name: "one alone", start: () => startRollup(1, payers) },
  { name: "anvil", start: startAnvil },
];

await benchmark(async () => {
  const results = await alternate(CONTENDERS, { rounds, warmUp: 0 }, ({ start }) =>
    withCleanup(() => start().then(measure)),
  );
  const rows = results.map((runs, i) => [
    CONTENDERS[i]!.name,
    spread(pluck(runs, "idleCpu"), 1),
    spread(pluck(runs, "idleMb")),
    spread(pluck(runs, "perSecond")),
    spread(pluck(runs, "micros")),
    spread(pluck(runs, "widePerSecond")),
    spread(pluck(runs, "wideMicros")),
  ]);
  return [
    `A block each second. ${transfers} transfers in requests of 50, sent by a client on the same machine. Each of ${rounds} rounds has new processes. CPU time and memory are those of all processes together; 100 % is one core.`,
    `At most ${PAYERS * WINDOW} transfers wait at a time, so no more are in a block. The last two columns are for ${1.5 * transfers} further transfers, of which ${PAYERS * WIDE_WINDOW} may wait: more than a block holds.`,
    table(
      ["", "idle, %", "memory, MB", "transfers/s", "CPU µs each", "flat out, transfers/s", "flat out, CPU µs each"],
      rows,
    ),
  ];
});
