/** Runs the operator's program on a new machine, from one seed. */
import { createHash } from "node:crypto";
import { runInThisContext } from "node:vm";
import { CHECKOUT, SHARED_LIBRARIES } from "./bundle.ts";
import type { Kernel } from "./kernel.ts";
import { Directory, losePower, RealDirectory } from "./machine/files.ts";
import { Machine } from "./machine/machine.ts";
import type { Process } from "./machine/process.ts";
import { entryAt } from "./node/file-calls.ts";
import { libraries, requireSimulated, simulateGlobals } from "./node/modules.ts";
import { NODE_PATH, processObjectOf } from "./node/process.ts";
import { type ThreadStarter, threadsOf } from "./node/threads.ts";
import type { Transcript } from "./transcript.ts";

/** The programs, as shared-code.ts leaves them. */
interface Code {
  readonly slots: number;
  enter(variables: unknown[]): void;
  /** Runs programs.ts for the process that was entered. */
  start(): Promise<void>;
}

export interface Run {
  /** What the program has written to its standard output and error. */
  readonly stdout: string;
  readonly stderr: string;
  /** A hash of all events, and of all that was printed. */
  readonly trace: string;
  readonly crashes: readonly string[];
  readonly virtualMs: number;
}

const withDefault = new WeakMap<object, object>();

function namespaceOf(module: object): object {
  if (!withDefault.has(module))
    withDefault.set(module, "default" in module ? module : Object.create(module, { default: { value: module } }));
  return withDefault.get(module) as object;
}

/** From then on, this process has no real clock. Resolves with the function that makes a run. Runs can't overlap. */
export async function openWorld(root: string, bundle: string) {
  for (const name of SHARED_LIBRARIES) libraries.set(name, await import(name));
  const checkout = new RealDirectory(root);
  simulateGlobals();
  const code: Code = runInThisContext(bundle, { filename: "programs.js" })((name: string) =>
    namespaceOf(requireSimulated(name)),
  );

  return async (seed: number, command: readonly string[], transcript: Transcript): Promise<Run> => {
    const files = new Directory();
    for (const name of ["tmp", "home"]) files.entries.set(name, new Directory());
    files.entries.set(CHECKOUT.slice(1), checkout);
    const machine: Machine = new Machine(seed, files, {
      start: (process) => start(code, process, record),
      enter: (process) => code.enter(process.variables),
    });
    const record = (source: string, text: string) => transcript.add(machine.wallMs, source, text);
    Machine.running = machine;
    const host = machine.network.addHost("operator", "127.9.0.1");
    const pipes = [machine.network.pipe(), machine.network.pipe()];
    const stdio = [undefined, ...pipes.map(([own]) => own)];
    const main = machine.spawn({ command, env: {}, cwd: "/home", host, mounts: [], stdio });
    const outputs: Buffer[][] = [[], []];
    const reader = machine.spawn({ ...main.launch, command: [], stdio: [] });
    reader.holds = pipes.length;
    for (const [at, [, end]] of pipes.entries())
      end.attach(reader).read((packet) => (typeof packet === "string" ? reader.holds-- : outputs[at]?.push(packet)));
    await machine.run(reader);
    for (const process of [...machine.processes.values()]) process.signal("SIGKILL");
    const [stdout = "", stderr = ""] = outputs.map((chunks) => String(Buffer.concat(chunks)));
    const trace = createHash("sha256").update(`${machine.trace} ${transcript.text}`).digest("hex").slice(0, 16);
    return { stdout, stderr, trace, crashes: machine.crashes, virtualMs: machine.scheduler.now };
  };
}

function start(code: Code, own: Process, record: Kernel["record"]): void {
  const { command } = own.launch;
  const [program, ...args] = command[0] === NODE_PATH || command[0] === "node" ? command.slice(1) : command;
  if (program === undefined) return;
  const isScript = program === "-e";
  const words = isScript ? args.slice(1).filter((word) => word !== "--") : [program, ...args];
  const { process, console } = processObjectOf(own, [NODE_PATH, ...words]);
  if (isScript)
    return void new Function("require", "process", "console", args[0] ?? "")(requireSimulated, process, console);
  const startThread: ThreadStarter = (thread, name, threads) => {
    thread.variables = new Array(code.slots).fill(undefined);
    Object.assign(thread.variables, [process, console, modulesOf(own, name, threads, record)]);
    Machine.running.within(thread, () => code.start().catch((error: unknown) => own.fail(error)));
  };
  startThread(own, program, threadsOf(startThread));
}

function modulesOf(own: Process, program: string, threads: object, record: Kernel["record"]) {
  const machine = Machine.running;
  let find: Parameters<Kernel["setModules"]>[0] = () => undefined;
  const kernel: Kernel = {
    ...{ machine, process: own, program, entryAt, record },
    owned:
      (work) =>
      (...args) =>
        machine.within(own, () => work(...args)),
    losePower: (volume) => losePower(volume, machine.random),
    setModules(given) {
      find = given;
    },
    load: async (name) => find(name)?.() ?? moduleOf(name),
  };
  const owned: Record<string, object> = { "simulated:machine": kernel, worker_threads: threads };
  const require = (name: string) => owned[name.replace(/^node:/, "")] ?? requireSimulated(name);
  const moduleOf = (name: string): object =>
    namespaceOf(name === "node:module" ? { createRequire: () => require } : require(name));
  return moduleOf;
}
