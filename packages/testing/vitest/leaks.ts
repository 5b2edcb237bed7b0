/**
 * Checks that tests leave nothing behind. Each run has its own temporary folder, which `os.tmpdir()` returns in all
 * tests and in the programs that they start. The run fails if the folder is not empty at the end, or if a process is
 * still running that refers to it.
 */
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Vitest's `globalSetup`. The returned function is the teardown. */
export function setup(): () => Promise<void> {
  const outer = tmpdir();
  const dir = mkdtempSync(join(outer, "coracle-run-"));
  // Some tests run programs as another user, who must be able to write here.
  chmodSync(dir, 0o1777);
  process.env.TMPDIR = dir;
  return async () => {
    process.env.TMPDIR = outer;
    const left = await leftovers(dir);
    for (const { pid } of left.processes) process.kill(pid, "SIGKILL");
    rmSync(dir, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
    const lines = [...left.files, ...left.processes.map(({ pid, command }) => `process ${pid}: ${command}`)];
    if (lines.length === 0) return;
    console.error(`FAILED: the tests left behind:\n  ${lines.join("\n  ")}`);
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

/** Waits a moment, because a process that was just killed may still be ending. */
export async function leftovers(dir: string): Promise<Leftovers> {
  const limit = Date.now() + settleMs;
  for (;;) {
    const found = { files: readdirSync(dir), processes: processesNaming(dir) };
    if ((found.processes.length === 0 && found.files.length === 0) || Date.now() > limit) return found;
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}

/**
 * Processes that have the folder in their arguments or environment, except for this one and Vitest's workers. Linux
 * only.
 */
function processesNaming(dir: string): Leftovers["processes"] {
  const pids = read(() => readdirSync("/proc"), [])
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
  return pids
    .filter((pid) => !isOfThisRun(pid))
    .filter((pid) => textOf(pid, "environ").includes(`${dir}/`) || textOf(pid, "cmdline").includes(`${dir}/`))
    .map((pid) => ({ pid, command: textOf(pid, "cmdline").replaceAll("\0", " ").slice(0, 120) }));
}

/** Vitest's workers end after the teardown. */
const isOfThisRun = (pid: number): boolean => pid === process.pid || /vitest/.test(textOf(pid, "cmdline"));

const textOf = (pid: number, file: string): string => read(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), "");

function read<T>(from: () => T, otherwise: T): T {
  try {
    return from();
  } catch {
    return otherwise;
  }
}
