// Lets only one process at a time work in a folder. The programs that it has started count as part of it, because an
// npm whose parent was killed continues to install. This file uses only Node's own modules and plain JavaScript,
// because it runs before anything is installed.
import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

/**
 * Runs `work` while nobody else works under `folder`, and resolves with its result. `work` receives `run(command, args,
 * options)`, which runs a program and resolves with its exit code (128 if a signal ended it). `options` are those of
 * `spawn`.
 *
 * Every process that wants to work writes a file that names itself and its programs. Then it looks for the files of
 * others. If one of those processes is alive, it removes its own file and tries again later. If two begin at the same
 * time, at least one sees the other. A file is only removed by its owner, or when all of its processes have ended. So
 * nobody can take the lock away from a living owner, which could happen with a single lock file.
 */
export async function withBuildLock(folder, work) {
  let lockFile;
  const holders = [identityOf(process.pid)];
  const release = () => lockFile && rmSync(lockFile, { force: true });
  process.once("exit", release);
  try {
    for (;;) {
      // Use a new name each time: another process that found the old file without living owners may be about to remove
      // it.
      lockFile = join(folder, randomUUID());
      writeLockFile(folder, lockFile, holders);
      if (otherLockFiles(folder, lockFile).length === 0) break;
      release();
      // Wait for a random time, or two processes could give way to each other for ever.
      do await delay(50 + Math.random() * 100);
      while (otherLockFiles(folder, lockFile).length > 0);
    }
    return await work((command, args, options) =>
      run(command, args, options, (pid) =>
        writeLockFile(folder, lockFile, [...holders, { ...identityOf(pid), isGroup: true }]),
      ),
    );
  } finally {
    release();
    process.off("exit", release);
  }
}

/** Writes the whole file at once, so that nobody reads half of it. */
function writeLockFile(folder, lockFile, holders) {
  // Earlier versions used a file of this name as their lock.
  if (statSync(folder, { throwIfNoEntry: false })?.isFile()) rmSync(folder);
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${lockFile}.new`, JSON.stringify(holders));
  renameSync(`${lockFile}.new`, lockFile);
}

/** The files of other living owners. Files whose owners have ended are removed. */
function otherLockFiles(folder, lockFile) {
  const files = readdirSync(folder)
    .filter((name) => !name.endsWith(".new"))
    .map((name) => join(folder, name))
    .filter((file) => file !== lockFile);
  return files.filter((file) => {
    const isHeld = holdersOf(file).some(isAlive);
    if (!isHeld) rmSync(file, { force: true });
    return isHeld;
  });
}

function holdersOf(file) {
  try {
    return JSON.parse(readFileSync(file, "utf8"));
  } catch {
    return [];
  }
}

const signals = ["SIGINT", "SIGTERM", "SIGHUP"];
/** How often the programs that are left behind receive SIGTERM before they are killed. */
const GRACE_TURNS = 40;

function signalGroup(pid, signal) {
  try {
    process.kill(-pid, signal);
  } catch {
    // All of them have ended.
  }
}

/**
 * Starts a program. It waits until `announce` has recorded it, and does not begin at all if this process is killed
 * before that. The program has its own process group, so that Ctrl-C only reaches it once, through this process: npm
 * cleans up after the first signal, but drops everything at the second. Whatever the program has started is ended with
 * it.
 */
function run(command, args, options, announce) {
  const child = spawn("sh", ["-c", 'read -r go && exec "$@" </dev/null', "sh", command, ...args], {
    ...options,
    detached: true,
    stdio: ["pipe", ...(options?.stdio ?? ["inherit", "inherit"])],
  });
  const forwardSignal = (signal) => signalGroup(child.pid, signal);
  for (const signal of signals) process.on(signal, forwardSignal);
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", async (code) => {
      for (let turn = 0; isGroupAlive(child.pid); turn++) {
        signalGroup(child.pid, turn < GRACE_TURNS ? "SIGTERM" : "SIGKILL");
        await delay(50);
      }
      for (const signal of signals) process.off(signal, forwardSignal);
      resolve(code ?? 128);
    });
    child.stdin.on("error", () => undefined);
    child.once("spawn", () => {
      announce(child.pid);
      child.stdin.end("go\n");
    });
  });
}

/** Pids are reused, so a process is identified by its pid and its start time. */
const identityOf = (pid) => ({ pid, start: startTimeOf(pid) });

function isAlive({ pid, start, isGroup = false }) {
  const currentStart = startTimeOf(pid);
  return currentStart === "" ? isGroup && isGroupAlive(pid) : currentStart === start;
}

/** Whether a process of the group is still running. On Linux, zombies do not count. */
function isGroupAlive(group) {
  if (process.platform === "linux")
    return readdirSync("/proc").some((pid) => {
      const [state, , itsGroup] = /^\d+$/.test(pid) ? procStatFields(pid) : [];
      return Number(itsGroup) === group && state !== "Z";
    });
  try {
    return process.kill(-group, 0);
  } catch {
    return false;
  }
}

function startTimeOf(pid) {
  if (process.platform !== "linux") return startTimeByPs(pid);
  const fields = procStatFields(pid);
  // The start time is field 22 of /proc/PID/stat; `fields` begins with field 3.
  return fields[0] === "Z" ? "" : (fields[19] ?? "");
}

/** The fields of /proc/PID/stat, beginning with the state. Empty if the process does not exist. */
function procStatFields(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  } catch {
    return [];
  }
}

function startTimeByPs(pid) {
  try {
    const env = { PATH: process.env.PATH, LC_ALL: "C", TZ: "UTC0" };
    return execFileSync("ps", ["-o", "lstart=", "-p", String(pid)], { env, encoding: "utf8" }).trim();
  } catch {
    return "";
  }
}
