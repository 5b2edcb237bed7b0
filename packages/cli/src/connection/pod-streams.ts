/** Runs commands in pods and connects to their ports, through the API server. */
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { execWithStreams, type PodExec } from "@coracle/backup";
import type { ExecResult } from "@coracle/drill";
import type { KubeConfig, V1Status } from "@kubernetes/client-node";
import { CliError } from "../errors.ts";
import type { OfficialConfig } from "./connect.ts";

const EXEC_TIMEOUT_MS = 60_000;

export interface PodCommand {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly command: readonly string[];
}

/**
 * Runs a command in a container. Rejects with CliError if it could not be run. If the container ends meanwhile, the
 * exit code is 137. `signal` ends the command.
 */
export async function execInPod(
  config: OfficialConfig,
  podCommand: PodCommand,
  signal?: AbortSignal,
): Promise<ExecResult> {
  const { Exec } = await import("@kubernetes/client-node/dist/exec.js");
  const { namespace, pod, container, command } = podCommand;
  const sink = new PassThrough();
  const chunks: Buffer[] = [];
  sink.on("data", (chunk: Buffer) => chunks.push(chunk));
  const failed = (why: string): CliError =>
    new CliError(`${command.join(" ")} could not be run in ${namespace}/${pod}: ${why}.`);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(failed(`no end within ${EXEC_TIMEOUT_MS / 1000} s`)), EXEC_TIMEOUT_MS);
    const finish = (status: V1Status): void => {
      clearTimeout(timer);
      resolve(resultOf(status, Buffer.concat(chunks).toString()));
    };
    const fail = (error: { readonly message?: string }): void => {
      clearTimeout(timer);
      reject(failed(error.message || "the API server refused"));
    };
    new Exec(config as KubeConfig)
      .exec(namespace, pod, container, [...command], sink, sink, null, false, finish)
      .then((socket) => {
        const end = (): void => socket.terminate();
        if (signal?.aborted) end();
        signal?.addEventListener("abort", end);
        // A close without a status means that the container has ended. After a status, `finish` has no effect.
        socket.on("close", () => {
          signal?.removeEventListener("abort", end);
          finish({ status: "Failure", details: KILLED });
        });
      }, fail);
  });
}

/** Runs a command in a container, with streams of any length. Resolves with its exit code and its output on stderr. */
export async function pipeInPod(config: OfficialConfig, exec: PodExec): Promise<ExecResult> {
  // The input keeps an error until it is read.
  exec.input?.on("error", () => {});
  const options = {};
  await config.applyToHTTPSOptions(options);
  const { code, stderr } = await execWithStreams({ server: config.getCurrentCluster()?.server ?? "", options }, exec);
  return { code, output: stderr };
}

/** The exit code of a process that was ended by SIGKILL, as shells report it. */
const KILLED = { causes: [{ reason: "ExitCode", message: "137" }] };

/** Kubernetes reports a non-zero exit code as a cause of the failure. */
export function exitCodeOf({ status, details }: V1Status): number {
  if (status === "Success") return 0;
  const cause = details?.causes?.find(({ reason }) => reason === "ExitCode");
  return Number(cause?.message ?? 1);
}

/** What a shell exits with if it can't execute a program. */
const NOT_EXECUTED = 126;

/** A command that did not start has no exit code, and only the status says why. */
export function resultOf(status: V1Status, output: string): ExecResult {
  const hasRun = status.status === "Success" || status.details?.causes?.some(({ reason }) => reason === "ExitCode");
  return hasRun
    ? { code: exitCodeOf(status), output }
    : { code: NOT_EXECUTED, output: output + (status.message ?? "") };
}

export interface PortForwarder {
  /**
   * A loopback address that is forwarded to the pod's port. Each connection is forwarded separately, so it still works
   * if the pod is replaced.
   */
  reach(pod: string, port: number): { readonly host: string; readonly port: number };
  stop(): void;
}

/** Opens a listener for each of `pods` in advance, and for any other pod when it is first asked for. */
export async function forwardPorts(
  config: OfficialConfig,
  namespace: string,
  pods: readonly string[],
  port: number,
): Promise<PortForwarder> {
  const listeners = new Map<string, Server>();
  const sockets = new Set<Socket>();
  const accept = (pod: string) => (socket: Socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    void forward(config, { namespace, pod, port, socket });
  };
  const listenerOf = (pod: string): Server => {
    // Errors are ignored: `portOf` then keeps returning 0.
    const server =
      listeners.get(pod) ??
      createServer(accept(pod))
        .on("error", () => {})
        .unref()
        .listen(0, "127.0.0.1");
    listeners.set(pod, server);
    return server;
  };
  await Promise.all([...new Set(pods)].map((pod) => once(listenerOf(pod), "listening")));
  return {
    reach: (pod) => ({ host: "127.0.0.1", port: portOf(listenerOf(pod)) }),
    stop: () => {
      for (const server of listeners.values()) server.close();
      // Clients keep idle connections for minutes, and their tunnels would keep this process alive.
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Returns 0 while the listener is being opened. Connections to port 0 are refused. */
function portOf(server: Server | undefined): number {
  const address = server?.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

interface ForwardedConnection {
  readonly namespace: string;
  readonly pod: string;
  readonly port: number;
  readonly socket: Socket;
}

async function forward(config: OfficialConfig, { namespace, pod, port, socket }: ForwardedConnection): Promise<void> {
  const { PortForward } = await import("@kubernetes/client-node/dist/portforward.js");
  socket.on("error", () => socket.destroy());
  // A refused connection is reported on the tunnel's error channel, and the tunnel may stay open.
  const errors = new PassThrough().on("data", () => socket.destroy());
  try {
    const stream = await new PortForward(config as KubeConfig).portForward(
      namespace,
      pod,
      [port],
      socket,
      errors,
      socket,
    );
    const tunnel = typeof stream === "function" ? stream() : stream;
    tunnel?.on("close", () => socket.destroy());
    tunnel?.on("message", () => socket.writableNeedDrain && tunnel.pause());
    socket.on("drain", () => tunnel?.resume());
    if (socket.destroyed) tunnel?.close();
    else socket.on("close", () => (tunnel?.isPaused ? tunnel.terminate() : tunnel?.close()));
  } catch {
    // If the pod does not exist, close the connection.
    socket.destroy();
  }
}
