/** Runs another process in a running container, for `kubectl exec`, probes and hooks. The caller must end it. */
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { PassThrough, type Readable } from "node:stream";
import { StatusError } from "../../machinery/errors.ts";
import type { Launch } from "../isolation/types.ts";
import type { ExecSession } from "../types.ts";
import { signal as sendSignal } from "./proc.ts";
import { ptyLaunch, resizePty } from "./pty.ts";
import { exitCodeOf } from "./signals.ts";

export interface SpawnedExec extends ExecSession {
  readonly pid: number | undefined;
}

/** Starts the process with its streams. If the signal aborts or stdout is destroyed, its process group is killed. */
export function spawnExec(launch: Launch, wants: { stdin: boolean; tty: boolean }, signal: AbortSignal): SpawnedExec {
  const { file, args, env, cwd } = wants.tty ? ptyLaunch(launch) : launch;
  const child = spawn(file, args, {
    env,
    cwd,
    detached: true,
    stdio: [wants.stdin ? "pipe" : "ignore", "pipe", "pipe", "pipe"],
  });
  const stdout = child.stdout ?? new PassThrough();
  const end = (): void => {
    // Only signal the process while it runs: afterwards another process may have its pid.
    const isRunning = child.exitCode === null && child.signalCode === null;
    if (child.pid !== undefined && isRunning) sendSignal(-child.pid, "SIGKILL");
  };
  signal.addEventListener("abort", end, { once: true });
  stdout.on("close", () => !stdout.readableEnded && end());
  child.stdin?.on("error", () => undefined);
  const exitCode = endOf(child).finally(() => signal.removeEventListener("abort", end));
  exitCode.catch(() => undefined);
  return {
    pid: child.pid,
    ...(child.stdin && { stdin: child.stdin }),
    stdout,
    ...(child.stderr && !wants.tty && { stderr: child.stderr }),
    resize: (columns, rows) => void (wants.tty && child.pid !== undefined && resizePty(child.pid, columns, rows)),
    exitCode,
  };
}

const endOf = (child: ChildProcess): Promise<number> =>
  new Promise((resolve, reject) => {
    child.on("error", ({ message }) =>
      reject(new StatusError("InternalError", `error executing command in container: ${message}`)),
    );
    let problem = "";
    const errorPipe = child.stdio[3] as Readable;
    errorPipe
      .on("error", () => undefined)
      .on("data", (chunk: Buffer) => {
        problem += chunk.toString("utf8");
      });
    child.on("exit", (code, name) => {
      const exitCode = exitCodeOf(code, name);
      // A shell can also exit with this code. Only the launch itself writes the reason to descriptor 3.
      const settle = () => (problem === "" ? resolve(exitCode) : reject(execStartError(problem.trim())));
      if (exitCode !== NO_PROGRAM || errorPipe.closed) settle();
      else errorPipe.once("close", settle);
    });
  });

/** The exit code of a shell that can't find a program. */
const NO_PROGRAM = 127;

/** The message that kubectl shows if containerd can't start a program. */
const execStartError = (problem: string) =>
  new StatusError(
    "InternalError",
    `Internal error occurred: error executing command in container: failed to exec in container: failed to start exec ` +
      `"${randomBytes(32).toString("hex")}": OCI runtime exec failed: exec failed: unable to start container process: ${problem}: unknown`,
  );

export interface ExecResult {
  readonly exitCode: number;
  readonly output: string;
}

/** Runs the process until it ends and returns its output, at most `maxBytes`. Rejects if the signal aborts first. */
export async function runToEnd(launch: Launch, signal: AbortSignal, maxBytes = 10 * 1024): Promise<ExecResult> {
  signal.throwIfAborted();
  const session = spawnExec(launch, { stdin: false, tty: false }, signal);
  let output = "";
  for (const stream of [session.stdout, session.stderr]) {
    stream?.on("data", (chunk: Buffer) => {
      output = (output + chunk.toString("utf8")).slice(0, maxBytes);
    });
  }
  const exitCode = await session.exitCode.catch((error: Error) => {
    output = error.message;
    return NO_PROGRAM;
  });
  signal.throwIfAborted();
  return { exitCode, output };
}
