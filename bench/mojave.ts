/**
 * Runs mojave's sequencers in the pods of a separate cluster. Measures what the idle rollup costs, and how many
 * transfers per second are possible with two sequencers in sync and with a single one. For comparison, anvil also makes
 * a block each second and receives the same transfers; it must be on the PATH, or its command in the variable ANVIL.
 * Run: npm run bench -- mojave
 *
 *     npm run bench -- mojave [--transfers 20000] [--idle 20]
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { freePort } from "@coracle/testing";
import { type DevelopmentAccount, randomAccounts, toHex } from "../packages/evm/dist/index.js";
import { cpuMicros, ended, residentMb } from "./parts/cluster.js";
import { ask } from "./parts/ethereum.js";
import { publish, type Row, table } from "./parts/report.js";
import { sendAll, signTransfer } from "./parts/transfers.js";

const { values } = parseArgs({
  allowPositionals: true,
  options: { transfers: { type: "string", default: "20000" }, idle: { type: "string", default: "20" } },
});
const [transfers, idle] = [Number(values.transfers), Number(values.idle)];
const PAYERS = 10;
const CHAIN_ID = 1729n;
const loadBefore = loadavg()[0] ?? 0;

const root = fileURLToPath(new URL("..", import.meta.url));
const home = mkdtempSync(join(tmpdir(), "mojave-bench-"));
const env = { ...process.env, CORACLE_HOME: home, KUBECONFIG: join(home, "kubeconfig") };
const kubectl = (...args: string[]): string =>
  execFileSync("kubectl", ["-n", "1sixtech", ...args], { env, encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A server to measure, its processes, and accounts with coins on it. */
interface Site {
  readonly url: string;
  readonly pids: readonly number[];
  readonly payers: readonly DevelopmentAccount[];
}

async function measure(what: string, { url, pids, payers }: Site): Promise<Row> {
  const cpuSeconds = () => pids.reduce((sum, pid) => sum + cpuMicros(pid), 0) / 1e6;
  const idleFrom = cpuSeconds();
  await sleep(idle * 1000);
  const idleShare = (cpuSeconds() - idleFrom) / idle;
  const idleMb = pids.map(residentMb).join(" + ");
  const each = Math.ceil(transfers / payers.length);
  const signed = payers.map((payer) =>
    Array.from({ length: each }, (_, nonce) => signTransfer(payer, nonce, CHAIN_ID)),
  );
  const before = cpuSeconds();
  const seconds = await sendAll([url], signed);
  const micros = ((cpuSeconds() - before) * 1e6) / (each * payers.length);
  return [
    what,
    `${(idleShare * 100).toFixed(1)} %`,
    `${idleMb} MB`,
    Math.round((each * payers.length) / seconds),
    `${Math.round(micros)} µs`,
  ];
}

function processesBelow(ancestor: number): readonly number[] {
  const parents = new Map<number, number>();
  for (const name of readdirSync("/proc").filter((each) => /^\d+$/.test(each))) {
    try {
      // The format is PID (NAME) STATE PARENT ..., and the name may contain any characters.
      const stat = readFileSync(`/proc/${name}/stat`, "utf8");
      parents.set(Number(name), Number(stat.slice(stat.lastIndexOf(")")).split(" ")[2]));
    } catch {
      // The process has ended.
    }
  }
  const isBelow = (pid = 0): boolean => pid > 1 && (parents.get(pid) === ancestor || isBelow(parents.get(pid)));
  return [...parents.keys()].filter((pid) => isBelow(pid));
}

const runsSequencer = (pid: number): boolean => {
  const [file = "", program = ""] = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  return /node$/.test(file) && program.endsWith("mojave-sequencer.js");
};

async function settled(count: number): Promise<string> {
  for (;;) {
    const pods = kubectl("get", "pods", "-l", "app=mojave-sequencer", "-o", "name").split("\n").filter(Boolean);
    const leader = kubectl(
      "get",
      "lease",
      "sequencer-leader",
      "--ignore-not-found",
      "-o",
      "jsonpath={.spec.holderIdentity}",
    );
    if (leader && pods.length === count) {
      const members = JSON.parse(kubectl("exec", leader, "--", "mojave-sequencer", "members", "--json"));
      if (members.filter(({ isInSync }: { isInSync: boolean }) => isInSync).length === count) return leader;
    }
    await sleep(500);
  }
}

/** The running sequencers, and new accounts to which the leader has sent coins. */
async function rollup(cluster: number, count: number): Promise<Site> {
  const leader = await settled(count);
  const payers = randomAccounts(PAYERS);
  for (const { address } of payers) kubectl("exec", leader, "--", "mojave-sequencer", "pay", toHex(address), "100");
  const ip = kubectl("get", "pod", leader, "-o", "jsonpath={.status.podIP}");
  return { url: `http://${ip}:18545`, pids: processesBelow(cluster).filter(runsSequencer), payers };
}

async function startAnvil(): Promise<{ readonly process: ChildProcess; readonly site: Site }> {
  const port = await freePort();
  const options = ["--port", String(port), "--chain-id", String(CHAIN_ID), "--block-time", "1", "--silent"];
  const server = spawn(process.env.ANVIL ?? "anvil", [...options, "--gas-limit", "150000000"], { stdio: "ignore" });
  await once(server, "spawn");
  const url = `http://127.0.0.1:${port}`;
  while (!(await ask(url, "eth_chainId").catch(() => undefined))) await sleep(100);
  const payers = randomAccounts(PAYERS);
  for (const { address } of payers) await ask(url, "anvil_setBalance", toHex(address), "0x56bc75e2d63100000");
  // The command that npm installs is a script, which starts the program as a child.
  const pids = [server.pid as number, ...processesBelow(server.pid as number)];
  return { process: server, site: { url, pids, payers } };
}

const daemon = spawn(process.execPath, [join(root, "packages/cli/dist/daemon.js"), "{}"], {
  env,
  stdio: ["ignore", "ignore", "ignore", "ipc"],
});
const rows: Row[] = [];
try {
  await new Promise((resolve, reject) => {
    daemon.once("message", resolve);
    daemon.once("exit", reject);
  });
  for (const file of ["namespace", "secret.sequencer", "rbac.sequencer", "service.sequencer", "deploy.sequencer"])
    kubectl("apply", "-f", join(root, `systems/mojave/k8s/${file}.yaml`));
  const cluster = daemon.pid as number;
  rows.push(await measure("two in sync", await rollup(cluster, 2)));
  kubectl("scale", "statefulset/mojave-sequencer-deployment", "--replicas=1");
  rows.push(await measure("one alone", await rollup(cluster, 1)));
  const anvil = await startAnvil();
  rows.push(await measure("anvil", anvil.site).finally(() => ended(anvil.process)));
} finally {
  await ended(daemon);
  rmSync(home, { recursive: true, force: true });
}
publish("mojave", `npm run bench -- mojave ${process.argv.slice(2).join(" ")}`.trim(), loadBefore, [
  `A block each second. ${transfers} transfers in requests of 50, sent by a client on the same machine; processor time is that of all processes together, 100 % is one core.`,
  table(["", "idle", "memory", "transfers/s", "processor time of each"], rows),
]);
