/**
 * Checks that tests leave nothing behind. Each run has its own temporary folder, which `os.tmpdir()` returns in all
 * tests and in the programs that they start, and one in memory for `memoryTmpdir()`. The run fails if a folder is not
 * empty at the end, or if a process is still running that refers to it.
 */
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const TMPFS = "/dev/shm";
/** Containers often have only 64 MiB there. */
const MIN_FREE_BYTES = 1 << 30;

/** Vitest's `globalSetup`. The returned function is the teardown. */
export function setup(): () => Promise<void> {
  const memory = tryOr(() => statfsSync(TMPFS), undefined);
  const teardowns = [createRunDir("TMPDIR", tmpdir())];
  const isUsable = memory && memory.bavail * memory.bsize >= MIN_FREE_BYTES && allowsPrograms(TMPFS);
  if (isUsable) teardowns.push(createRunDir("MEMORY_TMPDIR", TMPFS));
  return async () => {
    for (const teardown of teardowns) await teardown();
  };
}

/** Some tests write a script and run it. */
const allowsPrograms = (mountPoint: string): boolean =>
  !textOf(process.pid, "mounts")
    .split("\n")
    .findLast((line) => line.includes(` ${mountPoint} `))
    ?.includes("noexec");

/** Creates a folder, and names it in the environment variable. The returned function checks and removes it. */
function createRunDir(variable: string, parent: string): () => Promise<void> {
  const dir = mkdtempSync(join(parent, "coracle-run-"));
  // Some tests run programs as another user, who must be able to write here.
  chmodSync(dir, 0o1777);
  process.env[variable] = dir;
  const remove = () => rmSync(dir, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  // After SIGINT or SIGTERM, Vitest exits without a teardown.
  process.once("exit", remove);
  return async () => {
    process.env[variable] = parent;
    const left = await leftovers(dir);
    for (const { pid } of left.processes) process.kill(pid, "SIGKILL");
    remove();
    const lines = [...left.files, ...left.processes.map(({ pid, command }) => `process ${pid}: ${command}`)];
    if (lines.length === 0) return;
    console.error(`FAILED: the tests left behind in ${dir}:\n  ${lines.join("\n  ")}`);
    // Vitest prints the error of a teardown, but does not fail because of it.
    process.exitCode = 1;
  };
}

interface Leftovers {
  readonly files: readonly string[];
  readonly processes: readonly { readonly pid: number; readonly command: string }[];
}

const settleMs = 5_000;
const pollMs = 100;
/** npm and other tools keep compiled code there, on purpose. */
const COMPILE_CACHE = "node-compile-cache";

/** Waits a moment, because a process that was just killed may still be ending. */
export async function leftovers(dir: string): Promise<Leftovers> {
  const deadline = Date.now() + settleMs;
  for (;;) {
    const files = readdirSync(dir).filter((name) => name !== COMPILE_CACHE);
    const found = { files, processes: processesNaming(dir) };
    if ((found.processes.length === 0 && found.files.length === 0) || Date.now() > deadline) return found;
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}

/**
 * Processes that have the folder in their arguments or environment, except for this one and Vitest's workers. Linux
 * only.
 */
function processesNaming(dir: string): Leftovers["processes"] {
  const pids = tryOr(() => readdirSync("/proc"), [])
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
  return pids
    .filter((pid) => !isOfThisRun(pid))
    .filter((pid) => textOf(pid, "environ").includes(`${dir}/`) || textOf(pid, "cmdline").includes(`${dir}/`))
    .map((pid) => ({ pid, command: textOf(pid, "cmdline").replaceAll("\0", " ").slice(0, 120) }));
}

/** Vitest's workers end after the teardown. */
const isOfThisRun = (pid: number): boolean => pid === process.pid || /vitest/.test(textOf(pid, "cmdline"));

const textOf = (pid: number, file: string): string => tryOr(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), "");

function tryOr<T>(action: () => T, otherwise: T): T {
  try {
    return action();
  } catch {
    return otherwise;
  }
}
