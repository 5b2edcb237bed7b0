/**
 * kubectl 1.32 starts to read before it has created its streams, and discards the messages that come too early
 * (kubernetes/kubernetes#131189). This server answers so soon that output would sometimes be lost on a busy machine.
 *
 * Any message from the client proves that its streams exist. A client without input sends none, and the protocol has no
 * other proof. A pong shows at least that it has started to read, and is about to create them.
 */
import type { WebSocket } from "ws";

/** Several time slices of the scheduler. The command is already running meanwhile. */
const AFTER_PONG_MS = 100;
/** For clients that don't answer pings. */
const MAX_WAIT_MS = 1000;

/** Resolves when output may be sent, or the client has left. */
export function waitForClient(socket: WebSocket): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      socket.off("message", finish).off("close", finish).off("pong", onPong);
      resolve();
    };
    const onPong = (): void => {
      clearTimeout(timer);
      timer = setTimeout(finish, AFTER_PONG_MS);
    };
    let timer = setTimeout(finish, MAX_WAIT_MS);
    socket.on("message", finish).on("close", finish).once("pong", onPong);
    socket.ping();
  });
}
