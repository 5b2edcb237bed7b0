import type { Duplex } from "node:stream";

const LINGER_MS = 500;

/** Closes a connection whose response has been sent, even if the client does not. */
export function closeSoon(socket: Duplex): void {
  // Read what the client still sends. Closing with unread bytes would reset the connection, and the client could lose
  // the response.
  socket.resume();
  const linger = setTimeout(() => socket.destroy(), LINGER_MS);
  socket.once("close", () => clearTimeout(linger));
}
