/** What the imitations of HTTP servers, such as nginx, share: listening, graceful shutdown, and the access log. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { reasonOf } from "./dial.ts";

export type Handler = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

export interface ServeOptions {
  readonly ports: readonly number[];
  readonly handle: Handler;
  /** Called when all ports are open. */
  readonly onListening?: () => void;
  readonly onBindError: (port: number, reason: string) => void;
}

/**
 * Resolves with the exit code: 0 after TERM, QUIT or INT, when all running requests are finished; 1 if a port can't be
 * opened.
 */
export async function serve({ ports, handle, onListening, onBindError }: ServeOptions): Promise<number> {
  const servers = ports.map(() => createServer((request, response) => void handle(request, response)));
  try {
    for (const [index, server] of servers.entries()) await listen(server, ports[index] ?? 0);
  } catch (error) {
    onBindError((error as { port?: number }).port ?? ports[0] ?? 0, reasonOf(error));
    for (const server of servers) server.close();
    return 1;
  }
  onListening?.();
  await new Promise((resolve) => {
    for (const signal of ["SIGTERM", "SIGQUIT", "SIGINT"] as const) process.once(signal, resolve);
  });
  await Promise.all(servers.map(drainAndClose));
  return 0;
}

type Server = ReturnType<typeof createServer>;

const listen = (server: Server, port: number): Promise<void> =>
  new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, () => resolve());
  });

const DRAIN_MS = 2_000;

function drainAndClose(server: Server): Promise<void> {
  const limit = setTimeout(() => server.closeAllConnections(), DRAIN_MS);
  server.closeIdleConnections();
  return new Promise((resolve) =>
    server.close(() => {
      clearTimeout(limit);
      resolve();
    }),
  );
}

const months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/** Formats a time as `20/Nov/2026:10:42:47 +0000`. */
const logTime = (at: Date): string =>
  `${String(at.getUTCDate()).padStart(2, "0")}/${months[at.getUTCMonth()]}/${at.toISOString().replace(/^(\d+)-.*T([\d:]+).*$/, "$1:$2")} +0000`;

/** A line in the common log format, which Apache writes. nginx appends the referrer and the user agent. */
export function commonLog(
  { socket, method, url, httpVersion }: IncomingMessage,
  status: number,
  sizeBytes: number,
): string {
  const peer = (socket.remoteAddress ?? "-").replace(/^::ffff:/, "");
  return `${peer} - - [${logTime(new Date())}] "${method} ${url} HTTP/${httpVersion}" ${status} ${sizeBytes || "-"}`;
}
