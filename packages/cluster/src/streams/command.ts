/** Runs a command in a pod for a client. Independent of the protocol that carries the streams. */
import { PassThrough, type Readable, type Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { isTrue } from "../apiserver/http/request-info.ts";
import type { ExecSession } from "../kubelet/types.ts";
import { exitStatus, failureStatus, type StreamStatus } from "./status.ts";
import type { StreamContext } from "./types.ts";

/** The client's request, from the query string. */
export interface CommandRequest {
  readonly container?: string;
  readonly command: readonly string[];
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tty: boolean;
}

/** The client's side of the streams. Those that it did not request are absent. */
export interface CommandChannels {
  /** Ends when the client closes its input. */
  readonly stdin?: Readable | undefined;
  readonly stdout?: Writable | undefined;
  readonly stderr?: Writable | undefined;
  /** Called once, after all output. */
  sendStatus(status: StreamStatus): void;
}

export function readCommandRequest(query: URLSearchParams): CommandRequest {
  const container = query.get("container");
  const tty = isTrue(query.get("tty"));
  return {
    ...(container && { container }),
    command: query.getAll("command"),
    stdin: isTrue(query.get("stdin")),
    stdout: isTrue(query.get("stdout")),
    // A terminal has only one output stream.
    stderr: isTrue(query.get("stderr")) && !tty,
    tty,
  };
}

/** Starts the process or attaches to it. Rejects with the StatusError of the kubelet. */
export async function openSession(context: StreamContext, request: CommandRequest): Promise<ExecSession> {
  const { kubelet, pod, subresource, signal } = context;
  const { command, ...options } = request;
  const session = await (subresource === "attach"
    ? kubelet.attach(pod, options, signal)
    : kubelet.exec(pod, { ...options, command }, signal));
  const { stdin, stdout, stderr, exitCode } = session;
  return {
    ...(stdin && { stdin }),
    stdout: bufferOutput(stdout),
    ...(stderr && { stderr: bufferOutput(stderr) }),
    resize: (columns, rows) => session.resize(columns, rows),
    exitCode,
  };
}

/**
 * Reads the output immediately, although the client's streams are not open yet. When a child process has ended, Node.js
 * discards what nobody has read from its pipe.
 */
function bufferOutput(source: Readable): Readable {
  const buffer = new PassThrough();
  source.on("error", () => buffer.end());
  return source.pipe(buffer);
}

/** Forwards the streams until the process has ended and all its output is sent. Then sends the result. */
export async function pipeSession(session: ExecSession, channels: CommandChannels): Promise<void> {
  if (session.stdin) {
    // Ignore errors here: a process does not have to read its input. Only its output and result matter.
    session.stdin.on("error", () => channels.stdin?.unpipe().resume());
    channels.stdin?.pipe(session.stdin);
  }
  const outputs = [send(session.stdout, channels.stdout), send(session.stderr, channels.stderr)];
  const status = await session.exitCode.then(exitStatus, failureStatus);
  await Promise.all(outputs);
  channels.sendStatus(status);
}

/**
 * Resolves when all of `source` is sent, or when the target is closed. Output that nobody requested is discarded, so
 * that the process is not blocked.
 */
async function send(source: Readable | undefined, target: Writable | undefined): Promise<void> {
  if (!source) return void target?.end();
  if (!target) {
    source.resume();
    return;
  }
  source.pipe(target);
  // Ignore the error if the client disconnects: the abort signal then ends the process.
  await finished(target, { readable: false }).catch(() => source.unpipe().resume());
}

/** Applies a resize message such as `{"Width":80,"Height":24}`. Ignores anything else. */
export function resize(session: ExecSession, message: string): void {
  const size = parseSize(message);
  if (size) session.resize(size.Width, size.Height);
}

function parseSize(message: string): { Width: number; Height: number } | undefined {
  try {
    const { Width, Height } = JSON.parse(message) ?? {};
    return Number.isInteger(Width) && Number.isInteger(Height) ? { Width, Height } : undefined;
  } catch {
    // The message is not JSON. The size of the terminal is not important, so the command continues.
    return undefined;
  }
}
