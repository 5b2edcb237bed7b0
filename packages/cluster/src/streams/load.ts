/**
 * Loads the code for streams into pods (WebSocket, SPDY) when the first one is requested. This makes every start of the
 * cluster faster.
 */
import type { PodStream } from "../apiserver/context.ts";

/** Like `handlePodStream`, never throws and owns the socket. */
export function loadPodStream(stream: PodStream): void {
  const { socket } = stream;
  socket.on("error", () => socket.destroy());
  import("./pod-stream.ts").then(
    ({ handlePodStream }) => {
      if (!socket.destroyed) handlePodStream(stream);
    },
    (error: Error) => socket.destroy(error),
  );
}
