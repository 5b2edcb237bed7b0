/**
 * Runs a command in a second process, and sees to it that it ends.
 *
 * Code that shares a thread with a user's module can't outlast its endless loop or its `process.exit`. The module can't
 * move to a worker either: a plug-in's model is called synchronously, and scenarios get the Kubernetes client. So the
 * whole command moves, and this process, which loads no module, watches it. If either is killed, the other cleans up.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { programsRoot } from "../home.ts";
import { HEARTBEAT_MS, type Limits, type Message, STOP_SIGNALS, SUPERVISED } from "./messages.ts";

/** For the handlers of `exit` that a module has registered. */
const EXIT_TIMEOUT_MS = 3000;
const SHOW_CURSOR = "\u001b[?25h";

export interface Ending {
  /** Undefined if the command did not get to its end. */
  readonly exitCode: number | undefined;
  /** The signal that this process got. */
  readonly signal: NodeJS.Signals | undefined;
  /** What went wrong, as sentences. */
  readonly failure: string | undefined;
  readonly result: unknown;
  /** Empty unless the output is captured. */
  readonly stderr: string;
}

export async function supervise(args: readonly string[], { capturesOutput = false } = {}): Promise<Ending> {
  const program = join(programsRoot, "packages/cli/bin/coracle.js");
  const child = spawn(process.execPath, [...process.execArgv, program, ...args], {
    stdio: capturesOutput ? ["ignore", "ignore", "pipe", "ipc"] : ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, [SUPERVISED]: "1" },
    // In a process group of its own, it gets Ctrl-C only once, and can be killed with all that it has started.
    detached: true,
  });
  const stderr = child.stderr ? text(child.stderr) : "";
  const watch = new Watch(child);
  const timer = setInterval(watch.tick, HEARTBEAT_MS);
  child.on("message", (message: { coracle?: Message } | null) => watch.receive(message?.coracle ?? {}));
  child.once("exit", watch.kill);
  for (const signal of STOP_SIGNALS) process.on(signal, watch.interrupt);
  try {
    const [code, signal] = await once(child, "close");
    if (!capturesOutput && process.stdout.isTTY && signal) process.stdout.write(SHOW_CURSOR);
    return { ...watch.ending(code, signal), stderr: await stderr };
  } finally {
    clearInterval(timer);
    for (const signal of STOP_SIGNALS) process.off(signal, watch.interrupt);
  }
}

/** Time is counted in ticks, so that a machine that sleeps or stalls is not taken for a module that hangs. */
class Watch {
  readonly #child: ChildProcess;
  #limits: Limits = { blockedMs: Infinity, stopMs: Infinity };
  #silentMs = 0;
  /** Undefined until the command is asked to stop. */
  #stoppingMs: number | undefined;
  #module: string | undefined;
  #failure: string | undefined;
  #result: unknown;
  #exitCode: number | undefined;
  #signal: NodeJS.Signals | undefined;

  constructor(child: ChildProcess) {
    this.#child = child;
  }

  receive({ module, limits, failure, result, exitCode }: Message): void {
    this.#silentMs = 0;
    this.#module ??= module;
    this.#result ??= result;
    this.#limits = { ...this.#limits, ...limits };
    if (failure !== undefined && this.#stoppingMs === undefined) {
      this.#failure = failure;
      this.#stop("SIGTERM");
    }
    if (exitCode === undefined) return;
    this.#exitCode = exitCode;
    this.#stoppingMs = 0;
    this.#limits = { blockedMs: Infinity, stopMs: EXIT_TIMEOUT_MS };
  }

  tick = (): void => {
    const { blockedMs, stopMs } = this.#limits;
    this.#silentMs += HEARTBEAT_MS;
    if (this.#stoppingMs !== undefined) {
      this.#stoppingMs += HEARTBEAT_MS;
      if (this.#stoppingMs > stopMs) this.kill();
    } else if (this.#silentMs > blockedMs) {
      this.#failure = `It blocked the process for ${blockedMs / 1000} s, as an endless loop does. CORACLE_MODULE_TIMEOUT=SECONDS allows more.`;
      this.kill();
    }
  };

  /** A closing terminal sends SIGHUP twice. Any other second signal means that the user will not wait. */
  interrupt = (signal: NodeJS.Signals): void => {
    if (this.#signal !== undefined && signal !== "SIGHUP") this.kill();
    this.#signal ??= signal;
    this.#stop(signal);
  };

  kill = (): void => {
    try {
      process.kill(-(this.#child.pid as number), "SIGKILL");
    } catch {
      // Nothing is left of its group.
    }
  };

  ending(code: number | null, killedBy: string | null): Omit<Ending, "stderr"> {
    const failure = this.#failureText(code, killedBy);
    return { exitCode: this.#exitCode, signal: this.#signal, result: this.#result, failure };
  }

  #failureText(code: number | null, killedBy: string | null): string | undefined {
    const blame = `The module ${this.#module} failed, which says nothing about the service.`;
    if (this.#failure !== undefined) return `${blame} ${this.#failure}`;
    if (this.#exitCode !== undefined || this.#signal !== undefined) return undefined;
    if (this.#module !== undefined && killedBy === null) return `${blame} It called process.exit(${code}).`;
    const suspect = this.#module === undefined ? "" : ` It had loaded the module ${this.#module}.`;
    return `The command's process ended with ${killedBy ?? `exit code ${code}`}.${suspect}`;
  }

  #stop(signal: NodeJS.Signals): void {
    if (this.#stoppingMs === undefined) this.#child.kill(signal);
    this.#stoppingMs ??= 0;
  }
}
