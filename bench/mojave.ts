/**
 * Runs mojave's sequencers in the pods of a separate cluster. Measures what the idle rollup costs, and how many
 * transfers per second are possible with two sequencers in sync and with a single one. For comparison, anvil also makes
 * a block each second and receives the same transfers; it must be on the PATH, or its command in the variable ANVIL.
 * Run: npm run bench -- mojave
 *
 *     npm run bench -- mojave [--transfers 20000] [--idle 10] [--rounds 3]
 */

import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, freePort, root } from "@coracle/testing";
import { type DevelopmentAccount, randomAccounts, toHex } from "../packages/evm/dist/index.js";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate, pluck } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { processTree, residentMb, startProcess } from "./harness/processes.ts";
import { benchmark, spread, table } from "./harness/report.ts";
import { type BenchCluster, podProcesses, startBenchCluster } from "./parts/cluster.ts";
import { ask } from "./parts/ethereum.js";
import { idlePercent, sendAll, signTransfer, signTransfers, WINDOW } from "./parts/transfers.js";

const { transfers, idle, rounds } = parseOptions({ transfers: 20_000, idle: 10, rounds: 3 });
const PAYERS = 10;
const CHAIN_ID = 1729n;
const COIN = 10n ** 18n;
/** For each payer. Together they are more than the 7,142 transfers of a full block, and fit into the pool. */
const WIDE_WINDOW = 900;

const payers = randomAccounts(PAYERS);
/** The first 40 % are sent with the usual window, and the rest with the wide one. */
const signed = signTransfers(payers, 2.5 * transfers, CHAIN_ID);
const firstCount = Math.ceil(transfers / PAYERS);

/** A server to measure, on which the payers have coins, and its processes. */
interface Target {
  readonly url: string;
  readonly pids: readonly number[];
}

async function measure({ url, pids }: Target) {
  const idleCpu = await idlePercent(pids, idle);
  const idleMb = pids.reduce((sum, pid) => sum + residentMb(pid), 0);
  const [first, rest] = [signed.map((own) => own.slice(0, firstCount)), signed.map((own) => own.slice(firstCount))];
  const usual = await sendAll([url], pids, first);
  const wide = await sendAll([url], pids, rest, WIDE_WINDOW);
  return { idleCpu, idleMb, ...usual, widePerSecond: wide.perSecond, wideMicros: wide.micros };
}

/** Resolves with the leader's name once there are `count` sequencers, all in sync. */
async function waitForLeader(kubectl: BenchCluster["kubectl"], count: number): Promise<string> {
  const holder = ["--ignore-not-found", "-o", "jsonpath={.spec.holderIdentity}"];
  for (;;) {
    const pods = (await kubectl("get", "pods", "-l", "app=mojave-sequencer", "-o", "name")).split("\n").filter(Boolean);
    const leader = await kubectl("get", "lease", "sequencer-leader", ...holder);
    if (leader && pods.length === count) {
      const members = JSON.parse(await kubectl("exec", leader, "--", "mojave-sequencer", "members", "--json"));
      if (members.filter(({ isInSync }: { isInSync: boolean }) => isInSync).length === count) return leader;
    }
    await sleep(500);
  }
}

async function startRollup(count: number): Promise<Target> {
  const cluster = await startBenchCluster({});
  const kubectl = (...args: string[]) => cluster.kubectl("-n", "1sixtech", ...args);
  for (const file of ["namespace", "secret.sequencer", "rbac.sequencer", "service.sequencer", "deploy.sequencer"])
    await kubectl("apply", "-f", join(root, `systems/mojave/k8s/${file}.yaml`));
  await kubectl("scale", "statefulset/mojave-sequencer-deployment", `--replicas=${count}`);
  const leader = await waitForLeader(kubectl, count);
  // Each `pay` waits for a block, so one account is paid, and passes the coins on.
  const bank = randomAccounts(1)[0] as DevelopmentAccount;
  await kubectl("exec", leader, "--", "mojave-sequencer", "pay", toHex(bank.address), String(100 * PAYERS + 1));
  const ip = await kubectl("get", "pod", leader, "-o", "jsonpath={.status.podIP}");
  const pids = podProcesses(cluster, ([program = ""]) => program.endsWith("mojave-sequencer.js"));
  const url = `http://${ip}:18545`;
  const funds = payers.map(({ address }, nonce) =>
    signTransfer(bank, nonce, CHAIN_ID, { to: address, value: 100n * COIN }),
  );
  await sendAll([url], pids, [funds]);
  return { url, pids };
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
  { name: "two in sync", start: () => startRollup(2) },
  { name: "one alone", start: () => startRollup(1) },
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
