/**
 * An imitation of nc (netcat): tests a port (`-z`), connects, or listens. Supports the options that the versions of
 * busybox, OpenBSD and GNU have in common.
 */
import { spawn } from "node:child_process";
import { createServer, type Socket } from "node:net";
import { parseArgs } from "node:util";
import { type IdleTimeouts, probe, receive, send } from "./datagrams.ts";
import { DialError, dial, reasonOf, resolveTarget, type Target } from "./dial.ts";
import { type BuiltInProgram, printError, UsageError } from "./types.ts";

const options = {
  zero: { type: "boolean", short: "z" },
  verbose: { type: "boolean", short: "v", multiple: true },
  wait: { type: "string", short: "w" },
  listen: { type: "boolean", short: "l" },
  port: { type: "string", short: "p" },
  keep: { type: "boolean", short: "k" },
  exec: { type: "string", short: "e" },
  numeric: { type: "boolean", short: "n" },
  close: { type: "boolean", short: "N" },
  quit: { type: "string", short: "q" },
  udp: { type: "boolean", short: "u" },
} as const;

type Values = ReturnType<typeof parse>["values"];

const parse = (args: readonly string[]) => parseArgs({ args: [...args], options, allowPositionals: true });

export const nc: BuiltInProgram = {
  async run(args) {
    const { values, positionals } = parse(args);
    if (values.listen) {
      const port = portOf(values.port ?? positionals.at(-1));
      return await (values.udp ? listenForDatagrams(port, values) : listen(port, values));
    }
    const [host, ports] = positionals;
    if (host === undefined || ports === undefined) throw new UsageError("usage: nc [-zv] [-w SECONDS] HOST PORT");
    const [first, last = first] = ports.split("-");
    let code = 0;
    for (let port = portOf(first); port <= portOf(last); port++) code = (await connectTo(host, port, values)) || code;
    return code;
  },
};

function portOf(text: string | undefined): number {
  const port = Number(text);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new UsageError(`bad port '${text ?? ""}'`);
  return port;
}

async function connectTo(host: string, port: number, values: Values): Promise<number> {
  try {
    const target = await resolveTarget(host, port);
    if (values.udp) return await connectOverUdp(target, values);
    const socket = await dial(target, Number(values.wait ?? 0) * 1000).catch((error: unknown) => {
      throw new DialError(`${host} (${target.address}:${port}): ${(error as Error).message}`, false);
    });
    if (values.verbose) printError(`${host} (${target.address}:${port}) open`);
    if (values.zero) socket.destroy();
    else await pipeStdio(socket);
    return 0;
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    if (values.verbose || !values.zero || error.isBadAddress) printError(`nc: ${error.message}`);
    return 1;
  }
}

async function connectOverUdp({ host, address, port }: Target, values: Values): Promise<number> {
  const peer = `${host} (${address}:${port})`;
  try {
    await (values.zero ? probe(address, port) : send(address, port, idleTimeoutsOf(values)));
  } catch (error) {
    throw new DialError(`${peer}: ${reasonOf(error)}`, false);
  }
  if (values.zero && values.verbose) printError(`${peer} open`);
  return 0;
}

const msOf = (seconds: string | undefined) => (seconds === undefined ? undefined : Number(seconds) * 1000);

/** `-w0` means to send the input, and not to wait for answers. */
function idleTimeoutsOf({ wait, quit }: Values): IdleTimeouts {
  const idleMs = msOf(wait);
  return idleMs === 0 ? { drainMs: 0 } : { idleMs, drainMs: msOf(quit) };
}

/** Runs until the peer closes its side. The end of our input is passed on to the peer. */
function pipeStdio(socket: Socket): Promise<void> {
  process.stdin.pipe(socket);
  socket.pipe(process.stdout, { end: false });
  return new Promise((resolve) => {
    socket.on("error", () => undefined);
    socket.on("end", () => socket.end());
    socket.on("close", () => {
      process.stdin.destroy();
      resolve();
    });
  });
}

/** Serves one connection, or with `-k` any number of them, one after the other. */
function listen(port: number, values: Values): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer({ allowHalfOpen: true }, async (socket) => {
      if (!values.keep) server.close();
      if (values.exec === undefined) await pipeStdio(socket);
      else await serveProgram(socket, values.exec);
      if (!values.keep) resolve(0);
    });
    server.on("error", ({ message }) => {
      printError(`nc: ${message}`);
      resolve(1);
    });
    server.listen(port, () => values.verbose && printError(`listening on 0.0.0.0:${port} ...`));
  });
}

async function listenForDatagrams(port: number, { exec, keep, verbose }: Values): Promise<number> {
  if (exec !== undefined) throw new UsageError("-e works only without -u");
  try {
    await receive(port, keep === true, () => verbose && printError(`listening on 0.0.0.0:${port} ...`));
    return 0;
  } catch (error) {
    printError(`nc: ${reasonOf(error)}`);
    return 1;
  }
}

function serveProgram(socket: Socket, command: string): Promise<void> {
  const child = spawn(command, { shell: true, stdio: ["pipe", "pipe", "inherit"] });
  socket.pipe(child.stdin);
  child.stdout.pipe(socket);
  child.stdin.on("error", () => undefined);
  return new Promise((resolve) => {
    socket.on("error", () => child.kill());
    socket.on("close", () => resolve());
  });
}
