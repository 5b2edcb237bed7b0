/** The side of a command that may load a user's module: it tells its supervisor, if it has one, how it fares. */
import { pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { Worker } from "node:worker_threads";
import { CliError, usageError } from "../errors.ts";
import { numberOption } from "../terminal/options.ts";
import { HEARTBEAT_MS, type Limits, type Message, SUPERVISED } from "./messages.ts";

export const isSupervised = process.env[SUPERVISED] !== undefined && process.send !== undefined;
// Commands that a module starts need supervisors of their own.
delete process.env[SUPERVISED];
if (isSupervised) process.once("disconnect", () => process.kill(process.pid, "SIGHUP"));

const STOP_TIMEOUT_MS = 3000;
const EXIT_DELAY_MS = 200;
/** A thread that ends the process group a minute after the supervisor was killed, even during an endless loop. */
const ORPHAN_WATCH = `const parent = process.ppid;
setInterval(() => process.ppid === parent || setTimeout(() => process.kill(-process.pid, "SIGKILL"), 60_000), 1000);`;

let hasModule = false;
let isEnding = false;
let failure: CliError | undefined;
let toldAt = 0;

function tell(coracle: Message): void {
  toldAt = performance.now();
  if (isSupervised) process.send?.({ coracle }, () => {});
}

/** Also for times in which timers get no turn, such as many synchronous calls in a row. */
export function heartbeat(): void {
  if (performance.now() - toldAt > HEARTBEAT_MS / 2) tell({});
}

export const shareResult = (result: unknown): void => tell({ result });

/** Without a user's module, there are no limits. */
export function setLimits(limits: Partial<Limits>): void {
  if (hasModule) tell({ limits });
}

/** For the command's own synchronous work, until the next turn of the event loop. */
export function allowBlocking(blockedMs: number): void {
  setLimits({ blockedMs });
  setImmediate(() => hasModule && !isEnding && setLimits({ blockedMs: moduleTimeoutMs() }));
}

/** How long a module may take to load, or block the process. */
export function moduleTimeoutMs(): number {
  const seconds = process.env.CORACLE_MODULE_TIMEOUT || undefined;
  return numberOption("CORACLE_MODULE_TIMEOUT", seconds, { min: 1, max: 86_400, otherwise: 30 }) * 1000;
}

/** The supervisor then stops the command, and prints the first such reason. */
export function failModule(reason: string): CliError {
  if (!failure && !isEnding) tell({ failure: reason });
  failure ??= new CliError(`The module failed. ${reason}`);
  return failure;
}

export const moduleFailure = (): CliError | undefined => failure;

/** Rejects with CliError if it throws, or does not finish loading. */
export async function importUserModule<Module>(file: string): Promise<Module> {
  const timeoutMs = moduleTimeoutMs();
  if (isSupervised && !hasModule) watchProcess(file, timeoutMs);
  hasModule = true;
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const reason = `it still waits after ${timeoutMs / 1000} s. CORACLE_MODULE_TIMEOUT=SECONDS allows more.`;
    timer = setTimeout(reject, timeoutMs, reason);
  });
  try {
    return await Promise.race([import(pathToFileURL(file).href), timeout]);
  } catch (error) {
    throw usageError(`The module ${file} could not be loaded: ${String(error)}`);
  } finally {
    clearTimeout(timer);
  }
}

function watchProcess(module: string, blockedMs: number): void {
  tell({ module, limits: { blockedMs, stopMs: STOP_TIMEOUT_MS } });
  setInterval(heartbeat, HEARTBEAT_MS).unref();
  new Worker(ORPHAN_WATCH, { eval: true }).unref();
  // Error events and unhandled rejections arrive here too. A module with a handler of its own has chosen to go on.
  process.on("uncaughtException", (error) => {
    if (process.listenerCount("uncaughtException") === 1) failModule(`Nothing handled this error:\n${inspect(error)}`);
  });
}

/** Ends the process at once, in a way that the supervisor does not take for the module's doing. */
export function exitNow(): never {
  tell({ exitCode: Number(process.exitCode ?? 0) });
  process.exit();
}

/** Ends the process once its output has been read, since a module's libraries may keep connections open for ever. */
export async function endCommand(): Promise<void> {
  isEnding = true;
  await Promise.all([process.stdout, process.stderr].map((stream) => new Promise((done) => stream.write("", done))));
  tell({ exitCode: Number(process.exitCode ?? 0) });
  process.channel?.unref();
  setTimeout(() => process.exit(), EXIT_DELAY_MS).unref();
}

export const mayLinger = (): boolean => hasModule || isSupervised;
