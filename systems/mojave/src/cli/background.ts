/**
 * Runs a program in the background, so that it continues after its terminal is closed. Its process id and its log are
 * in its folder. In Kubernetes, programs run in the foreground.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { writeOut } from "@coracle/base/terminal";
import { podIdentity, privateFolder } from "@coracle/pod";
import { MojaveError } from "../errors.ts";

export interface BackgroundProcess {
  /** The name of the program's files: `node` for `mojave-node`. */
  readonly component: string;
  readonly dir: string;
}

export interface StartedProcess {
  readonly pid: number;
  readonly log: string;
}

const POLL_MS = 25;
/** How long to wait before the process is killed. Its data survives that, but the next start then takes longer. */
const TIMEOUT_MS = 60_000;
const LAST_LINES = 12;

const fileOf = ({ component, dir }: BackgroundProcess, kind: "pid" | "log"): string =>
  join(dir, `${component}.${kind}`);

/**
 * Starts this program again in the background, with these arguments. Resolves once it has called `notifyStarted`. Rejects
 * with `exists` if one is already running, and with `refused` if it ends at once.
 */
export async function startInBackground(target: BackgroundProcess, argv: readonly string[]): Promise<StartedProcess> {
  const running = await processOf(target);
  if (running) throw new MojaveError("exists", `It is already running as process ${running} in ${target.dir}.`);
  await privateFolder(target.dir);
  const log = fileOf(target, "log");
  const output = openSync(log, "a", 0o600);
  const logOffset = readFileSync(log).length;
  const child = spawn(process.execPath, [...process.execArgv, process.argv[1] as string, ...argv, "--no-daemon"], {
    detached: true,
    stdio: ["ignore", output, output, "ipc"],
  });
  closeSync(output);
  await untilStarted(child, log, logOffset);
  await writeFile(fileOf(target, "pid"), `${child.pid}\n`, { mode: 0o600 });
  child.disconnect();
  child.unref();
  return { pid: child.pid as number, log };
}

/** Runs a server in this process or, unless that is in a pod or has `--no-daemon`, starts it in the background. */
export async function startServer(
  component: string,
  { daemon, datadir: dir }: { readonly daemon: boolean; readonly datadir: string },
  argv: readonly string[],
  run: () => Promise<void>,
): Promise<void> {
  if (!daemon || podIdentity().inKubernetes) return run().then(notifyStarted);
  const { pid, log } = await startInBackground({ component, dir }, argv);
  writeOut(`mojave-${component} runs as process ${pid}; its log is ${log}\n`);
}

function untilStarted(child: ChildProcess, log: string, logOffset: number): Promise<void> {
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("message", () => resolve());
    child.once("exit", () => {
      const lines = readFileSync(log).subarray(logOffset).toString("utf8").trimEnd().split("\n").slice(-LAST_LINES);
      reject(new MojaveError("refused", `It ended at once. Its log says:\n${lines.join("\n")}`));
    });
  });
}

/** Tells `startInBackground` that this program has started. Does nothing if it was started in another way. */
export function notifyStarted(): void {
  process.send?.("started");
}

/** Resolves with whether there was a process to stop. */
export async function stopInBackground(target: BackgroundProcess): Promise<boolean> {
  const pid = await processOf(target);
  if (pid === undefined) return false;
  process.kill(pid, "SIGTERM");
  for (const end = performance.now() + TIMEOUT_MS; await processOf(target); await wait(POLL_MS))
    if (performance.now() > end) process.kill(pid, "SIGKILL");
  await rm(fileOf(target, "pid"), { force: true });
  return true;
}

/** As `stopInBackground`, but resolves with a line for the user. */
export async function stopDaemon(target: BackgroundProcess): Promise<string> {
  const name = `mojave-${target.component}`;
  return (await stopInBackground(target)) ? `${name} has stopped` : `no ${name} runs in ${target.dir}`;
}

/** The id of the running process, if any. Ids are reused, so it checks that the process is still this program. */
async function processOf(target: BackgroundProcess): Promise<number | undefined> {
  const pid = Number(await readFile(fileOf(target, "pid"), "utf8").catch(() => ""));
  const isOurs = Number.isInteger(pid) && pid > 0 && commandOf(pid).includes(`mojave-${target.component}`);
  return isOurs ? pid : undefined;
}

/** The command line of a process. Empty if the process has ended. */
function commandOf(pid: number): string {
  try {
    if (process.platform === "linux") return readFileSync(`/proc/${pid}/cmdline`, "utf8");
    return execFileSync("ps", ["-o", "command=", "-p", String(pid)], { encoding: "utf8" });
  } catch {
    return "";
  }
}
