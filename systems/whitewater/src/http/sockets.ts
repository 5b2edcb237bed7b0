import type { Server, Socket } from "node:net";
import { TLSSocket } from "node:tls";

/**
 * Returns a function that closes all of the server's TCP connections. That includes those still in the TLS handshake,
 * which no handler has seen yet, but which `server.close` waits for.
 */
export function trackSockets(server: Server): () => void {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  return () => {
    for (const socket of sockets) socket.destroy();
  };
}

/** `authorized` alone also holds for a client without a certificate that resumes a session. */
export const hasVerifiedCertificate = (socket: Socket): boolean =>
  socket instanceof TLSSocket && socket.authorized && socket.getPeerCertificate().raw !== undefined;
