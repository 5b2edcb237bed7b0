/** Runs a command in a container, with streams of any length: Kubernetes' exec protocol over a WebSocket. */
import { once } from "node:events";
import type { RequestOptions } from "node:https";
import type { Readable, Writable } from "node:stream";
import { messageOf } from "@coracle/base";
import type { Status } from "kubernetes-types/meta/v1.js";
import type { ClientOptions, WebSocket } from "ws";
import { BackupError } from "../errors.ts";

export interface ApiServerAccess {
  readonly server: string;
  /** Certificates and headers. */
  readonly options: RequestOptions;
}

export interface PodExec {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly command: readonly string[];
  /** The command must recognize the end of its input by itself, because some clusters can't signal it. */
  readonly input?: Readable | undefined;
  /** Is ended with the command. */
  readonly output: Writable;
  /** Gets stderr as it comes. The result has it too. */
  readonly onStderr?: ((chunk: Buffer) => void) | undefined;
  /** Is called whenever output arrives. */
  readonly onOutput?: (() => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The first byte of a message. */
const CHANNEL = { stdin: 0, stdout: 1, stderr: 2, status: 3 } as const;
const MAX_STDERR_BYTES = 1 << 20;
/** Load balancers drop connections that are idle for a minute, and a restore can be silent for longer. */
const PING_MS = 15_000;
/** What a shell reports for a process that SIGKILL has ended. */
export const KILLED = 137;

/** Rejects if the command can't be started, or a stream fails. If the container or the connection ends, `code` is 137. */
export async function execWithStreams(
  { server, options }: ApiServerAccess,
  exec: PodExec,
): Promise<{ readonly code: number; readonly stderr: string }> {
  const { input, output, signal } = exec;
  // The input may fail while the connection is opened. It keeps the error, and `sendInput` rejects with it.
  input?.on("error", () => {});
  const { WebSocket } = await import("ws");
  const settings = { ...(options as ClientOptions), handshakeTimeout: 30_000, perMessageDeflate: false };
  const socket = new WebSocket(urlOf(server, exec), "v4.channel.k8s.io", settings);
  const pings = setInterval(() => socket.readyState === socket.OPEN && socket.ping(), PING_MS);
  const resume = (): void => socket.resume();
  const fail = (error: unknown): unknown => socket.emit("error", error);
  let stderr = Buffer.alloc(0);
  let status = "";
  output.on("drain", resume).on("error", fail);
  socket.on("error", () => {});
  socket.on("open", () => input && sendInput(input, socket).catch(fail));
  socket.on("message", (message: Buffer) => {
    const data = message.subarray(1);
    if (data.length === 0 || status !== "") return;
    if (message[0] === CHANNEL.stdout) exec.onOutput?.();
    if (message[0] === CHANNEL.stdout && !output.write(data)) socket.pause();
    if (message[0] === CHANNEL.stderr) {
      stderr = Buffer.concat([stderr, data]).subarray(-MAX_STDERR_BYTES);
      exec.onStderr?.(data);
    }
    if (message[0] !== CHANNEL.status) return;
    status = data.toString();
    socket.terminate();
  });
  try {
    await once(socket, "close", { signal });
    return status === ""
      ? { code: KILLED, stderr: stderr.toString() }
      : resultOf(JSON.parse(status), stderr.toString());
  } catch (cause) {
    signal?.throwIfAborted();
    const hint = messageOf(cause).endsWith(": 403") ? ". It needs the rights get and create on pods/exec." : "";
    const what = `${exec.command[0]} could not be run in ${exec.namespace}/${exec.pod}`;
    throw new BackupError("unavailable", `${what}: ${messageOf(cause)}${hint}`, { cause });
  } finally {
    clearInterval(pings);
    socket.removeAllListeners("message").terminate();
    output.off("drain", resume).off("error", fail);
    if (output !== process.stdout) output.end();
  }
}

function urlOf(server: string, { namespace, pod, container, command, input }: PodExec): string {
  const query = new URLSearchParams({ container, stdin: String(input !== undefined), stdout: "true", stderr: "true" });
  for (const word of command) query.append("command", word);
  return `${server.replace(/\/$/, "")}/api/v1/namespaces/${namespace}/pods/${pod}/exec?${query}`;
}

async function sendInput(input: Readable, socket: WebSocket): Promise<void> {
  try {
    for await (const chunk of input) {
      if (socket.readyState !== socket.OPEN) return;
      const message = Buffer.concat([Buffer.of(CHANNEL.stdin), typeof chunk === "string" ? Buffer.from(chunk) : chunk]);
      await new Promise((resolve) => socket.send(message, resolve));
    }
  } catch (cause) {
    throw new BackupError("unavailable", `its input could not be read: ${messageOf(cause)}`, { cause });
  }
}

/** A command that did not start has no exit code, and only the status says why. */
function resultOf({ status, details, message = "" }: Status, stderr: string): { code: number; stderr: string } {
  if (status === "Success") return { code: 0, stderr };
  const exit = details?.causes?.find(({ reason }) => reason === "ExitCode");
  return exit ? { code: Number(exit.message), stderr } : { code: 1, stderr: stderr + message };
}
