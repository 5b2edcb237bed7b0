/** Gives each client a `Session` and a `Connection`, and enforces the limits on clients, idle time and time to log in. */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { DEFAULT_REQUEST_LIMITS, type RequestLimits } from "../resp/limits.ts";
import { abandonRestore } from "./commands/staged-restore.ts";
import { Connection } from "./connection.ts";
import type { Origin } from "./listeners.ts";
import { isSubscribed } from "./session/channels.ts";
import type { ServerContext } from "./session/context.ts";
import { Session, stopMessages } from "./session/session.ts";
import { isEncrypted, rejectConnection } from "./sockets.ts";
import type { Switchover } from "./switchover/switchover.ts";

export interface Clients {
  readonly context: ServerContext;
  readonly connections: Map<Session, Connection>;
  readonly switchover: Switchover | undefined;
  readonly limits?: RequestLimits;
  readonly loginTimeoutMs?: number;
}

interface ClientSource {
  /** The client's and the server's. */
  readonly addresses: readonly [string, string];
  readonly origin: Origin;
  readonly isEncrypted: boolean;
}

export function acceptSocket(clients: Clients, socket: Socket, origin: Origin): void {
  const addresses = [
    `${socket.remoteAddress}:${socket.remotePort}`,
    `${socket.localAddress}:${socket.localPort}`,
  ] as const;
  const connection = accept(clients, socket, { addresses, origin, isEncrypted: isEncrypted(socket) });
  if (!connection) return;
  const { session } = connection;
  const { idleTimeoutMs, monitors } = clients.context;
  socket.setKeepAlive(true, 60_000);
  // Do not disconnect clients that are silent for a good reason: during a restore, which first copies the present data,
  // or while they are subscribed or waiting for a reply.
  socket.setTimeout(idleTimeoutMs).on("timeout", () => {
    const isListening = isSubscribed(session) || monitors.has(session);
    if (session.restoreId === undefined && !isListening && !connection.awaitsReply) connection.destroy();
    // Only traffic would restart the timer, and after CLIENT REPLY OFF there may be none.
    else socket.setTimeout(idleTimeoutMs);
  });
}

/** Undefined if there are too many clients. */
export function accept(
  { context, connections, switchover, limits = DEFAULT_REQUEST_LIMITS, loginTimeoutMs = 60_000 }: Clients,
  socket: Duplex,
  source: ClientSource,
): Connection | undefined {
  socket.on("error", () => socket.destroy());
  context.stats.connections++;
  if (connections.size >= context.maxClients && !evictUnauthenticated(connections)) {
    context.stats.rejectedConnections++;
    rejectConnection(socket, "ERR max number of clients reached");
    return undefined;
  }
  const session = new Session(context.stats.connections, source.addresses, context, source.origin, source.isEncrypted);
  const connection = new Connection(socket, session, limits, switchover);
  connections.set(session, connection);
  const deadline = setTimeout(() => {
    if (!session.isAuthenticated) connection.destroy();
  }, loginTimeoutMs).unref();
  socket.on("close", () => {
    clearTimeout(deadline);
    context.inputBudget.forget(connection);
    context.outputBudget.forget(connection);
    connections.delete(session);
    stopMessages(session);
    context.waiters.end(session, null);
    context.pause.forget(session);
    // An EXEC that is under way must still learn of changes; it ends the watching itself.
    if (!session.transaction.isExecuting) session.transaction.unwatch();
    session.movePause?.abort();
    if (session.restoreId !== undefined) void abandonRestore(context, session.restoreId);
  });
  return connection;
}

/** Disconnects the oldest unauthenticated client, so that such clients cannot lock out those with the password. */
function evictUnauthenticated(connections: Map<Session, Connection>): boolean {
  for (const [session, connection] of connections) {
    if (session.isAuthenticated) continue;
    connections.delete(session);
    connection.destroy();
    return true;
  }
  return false;
}
