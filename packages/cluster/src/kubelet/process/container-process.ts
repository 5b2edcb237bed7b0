/**
 * A container's process. It was either started by this kubelet, or left by an earlier run and adopted. In both cases it
 * can be signalled, and its exit code is reported once. Its output goes directly to a file, never through a pipe to the
 * kubelet. When the cluster ends, such a pipe would break and kill the program (SIGPIPE). If something else kept the
 * pipe open, the program would block as soon as 64 KiB are unread.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import type { Duplex, Readable, Writable } from "node:stream";
import type { Clock } from "../../machinery/types.ts";
import { programNameOf, tryReadFile } from "../host-files.ts";
import type { Launch } from "../isolation/types.ts";
import { identityOf, isAlive, type ProcessIdentity, signalGroup } from "./identity.ts";
import { killAllProcesses } from "./kill-all.ts";
import { signal, treeOf } from "./proc.ts";
import { exitCodeOf } from "./signals.ts";

export interface Exit {
  readonly exitCode: number;
  /** Whether the started process itself was ended by SIGKILL. Its shim could not write an exit code then. */
  readonly wasKilled: boolean;
}

export interface ContainerProcess {
  readonly identity: ProcessIdentity;
  readonly exit: Promise<Exit>;
  /** Aborts when the first process has ended. */
  readonly ended: AbortSignal;
  /** Only for containers with `stdin`. Absent after an adoption: the pipe was lost with the cluster that held it. */
  readonly stdin?: Writable;
  /** Asks the program to end, with TERM. */
  terminate(hasTty?: boolean): void;
  /** Kills everything that belongs to the container. */
  kill(): void;
}

export interface SpawnOptions {
  readonly containerID: string;
  readonly log: string;
  readonly exitRecord: string;
  readonly hasStdin: boolean;
  /** How long the shim may take to start the program. */
  readonly limitMs: number;
  readonly clock: Clock;
  /** Awaited before the program starts. If it rejects, the program is not started. */
  readonly record?: (identity: ProcessIdentity) => Promise<void>;
}

export type StartResult =
  { readonly ok: true; readonly process: ContainerProcess } | { readonly ok: false; readonly message: string };

/** Starts the shim, a script around the program (../isolation/shim.ts), and waits for its `ok` on descriptor 3. */
export async function spawnContainer(launch: Launch, options: SpawnOptions): Promise<StartResult> {
  const log = openSync(options.log, "a", 0o640);
  const exitRecord = openSync(options.exitRecord, "w", 0o640);
  try {
    const { file, args, env, cwd } = launch;
    const stdin = options.hasStdin ? "pipe" : "ignore";
    const child = spawn(file, args, { env, cwd, detached: true, stdio: [stdin, log, log, "pipe", exitRecord] });
    return await handshake(child, options);
  } finally {
    closeSync(log);
    closeSync(exitRecord);
  }
}

async function handshake(child: ChildProcess, options: SpawnOptions): Promise<StartResult> {
  const { containerID, clock, limitMs, record } = options;
  const exit = exitOf(child);
  const cancel = clock.after(limitMs, () => child.pid !== undefined && signal(-child.pid, "SIGKILL"));
  const channel = child.stdio[3] as Duplex;
  const output = await readHandshake(channel, child);
  cancel();
  if (child.pid === undefined || !isHandshakeOk(output)) {
    if (child.pid !== undefined) await exit.then(() => killAllProcesses(containerID));
    return { ok: false, message: output.trim() || "the container's first process ended before its program began" };
  }
  child.stdin?.on("error", () => undefined);
  const started = containerProcess(containerID, identityOf(child.pid), exit, clock);
  try {
    await record?.(started.identity);
  } catch (error) {
    started.kill();
    await started.exit;
    throw error;
  } finally {
    // This empty line lets the shim start the program.
    channel.write("\n", () => channel.destroy());
  }
  return { ok: true, process: { ...started, ...(child.stdin && { stdin: child.stdin }) } };
}

const isHandshakeOk = (output: string): boolean => output === "ok\n" || output.endsWith("\nok\n");

const MAX_HANDSHAKE_BYTES = 64 * 1024;

function readHandshake(stream: Readable, child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    stream.setEncoding("utf8");
    // Don't wait for the stream to end: unshare(1) keeps the descriptor open as long as the container runs.
    stream.on("data", (chunk: string) => {
      text = (text + chunk).slice(-MAX_HANDSHAKE_BYTES);
      if (isHandshakeOk(text)) resolve(text);
    });
    stream.on("error", () => undefined);
    stream.on("close", () => resolve(text));
    child.on("error", ({ message }) => resolve(message));
  });
}

const exitOf = (child: ChildProcess): Promise<Exit> =>
  new Promise((resolve) => {
    child.on("error", () => resolve({ exitCode: 128, wasKilled: false }));
    child.on("exit", (code, name) => resolve({ exitCode: exitCodeOf(code, name), wasKilled: name === "SIGKILL" }));
  });

export interface AdoptOptions {
  readonly containerID: string;
  readonly exitRecord: string;
  readonly clock: Clock;
  /** How often to check whether the process is still running. Only its parent would be notified. */
  readonly pollMs: number;
}

/** Adopts a process that is still running although its cluster has ended. Undefined if it is not running. */
export function adoptContainer(identity: ProcessIdentity, options: AdoptOptions): ContainerProcess | undefined {
  if (!isAlive(identity)) return undefined;
  const { clock, pollMs, exitRecord, containerID } = options;
  const exit = new Promise<Exit>((resolve) => {
    const check = (): void => {
      if (isAlive(identity)) clock.after(pollMs, check);
      else resolve({ exitCode: recordedExit(exitRecord) ?? 137, wasKilled: false });
    };
    clock.after(pollMs, check);
  });
  return containerProcess(containerID, identity, exit, clock);
}

/** The exit code that the shim wrote. Undefined if it had no time to write one. */
export function recordedExit(path: string): number | undefined {
  const text = tryReadFile(path)?.trim() ?? "";
  return /^\d{1,3}$/.test(text) ? Number(text) : undefined;
}

function containerProcess(
  containerID: string,
  identity: ProcessIdentity,
  exit: Promise<Exit>,
  clock: Clock,
): ContainerProcess {
  // If there is a PID namespace, the kernel ends all its processes together with the first one. Otherwise, search for
  // processes that outlive the shim or left its group.
  // In a PID namespace, our process is unshare(1), and the shim is its child.
  const shimStat = programNameOf(identity.pid) === "unshare" ? treeOf(identity.pid)[1] : undefined;
  const namespacedShim = shimStat && identityOf(shimStat.pid);
  const kill = (): void => signalGroup(identity, "SIGKILL");
  const ending = new AbortController();
  return {
    identity,
    ended: ending.signal,
    exit: exit.then(async (result) => {
      ending.abort();
      kill();
      // unshare(1) can end before the namespace does. Wait for the namespace too, since ports and files must be free
      // when the exit is reported.
      await (namespacedShim === undefined ? killAllProcesses(containerID) : waitForEnd(namespacedShim, clock));
      return result;
    }),
    terminate: (hasTty) => {
      const shim = namespacedShim ?? identity;
      if (!isAlive(shim)) return;
      signal(hasTty ? -foregroundGroup(identity.pid) : shim.pid, "SIGTERM");
    },
    kill,
  };
}

/** Wait no longer than this, since a process that waits for a broken disk can't be killed. */
const END_TIMEOUT_MS = 2000;
const END_POLL_MS = 5;

function waitForEnd(process: ProcessIdentity, clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    const check = (waitedMs: number): void => {
      if (waitedMs >= END_TIMEOUT_MS || !isAlive(process)) resolve();
      else clock.after(END_POLL_MS, () => check(waitedMs + END_POLL_MS));
    };
    check(0);
  });
}

/**
 * The process group of a program that runs in the shim's foreground, where the shim can't pass on a signal. Above the
 * shim may be script(1), which would kill the container two seconds after a TERM, and unshare(1).
 */
function foregroundGroup(root: number): number {
  const tree = treeOf(root);
  const shimAt = tree.findIndex(({ pid }) => !["script", "unshare"].includes(programNameOf(pid)));
  return (tree[shimAt + 1] ?? tree[shimAt])?.group ?? root;
}
