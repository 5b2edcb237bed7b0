/** Pipes two TCP sockets into each other, as a proxy does. */
import type { Socket } from "node:net";

/**
 * Forwards data in both directions. `pipe` handles back-pressure and the end of the data. If one side is reset, the
 * other is too.
 */
export function splice(a: Socket, b: Socket): void {
  pipeOneWay(a, b);
  pipeOneWay(b, a);
}

function pipeOneWay(from: Socket, to: Socket): void {
  from.pipe(to);
  from.on("error", () => reset(to));
  from.once("close", () => {
    if (!from.readableEnded || !from.writableFinished) reset(to);
  });
}

/**
 * Closes a socket with RST. If its writing half has already ended, it is closed normally: Node.js fails to reset a
 * socket while its FIN is being sent, and leaves the handle open. After closing, the kernel answers any further data
 * with RST anyway. A TLS socket can't be reset at all.
 */
export function reset(socket: Socket): void {
  if (socket.writableEnded || "encrypted" in socket) socket.destroy();
  else socket.resetAndDestroy();
}
