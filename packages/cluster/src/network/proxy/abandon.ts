/**
 * Behind kube-proxy, a client waits in `connect` while the pod's listen queue is full, and costs the pod nothing if it
 * gives up. This proxy has accepted it already. If it went on trying, it would fill each free place in that queue with
 * the request of a client that has left, and an overloaded pod would never reach one that still waits.
 *
 * A client that has only closed its writing half looks the same, and is reset too, as by HAProxy's `abortonclose`.
 */
import type { Socket } from "node:net";
import { reset } from "./splice.ts";

/** An endpoint that is silent for this long has dropped the SYN. TCP repeats it after a second. */
const DROPPED_MS = 750;
/** A FIN is only seen after the data before it. A client that has sent more than this counts as waiting. */
const MAX_READ_AHEAD_BYTES = 64 * 1024;

/**
 * Ends the attempt to connect `upstream` if the paused `client` leaves. The returned function stops that, and leaves
 * the client paused, with all its data unread.
 */
export function abandonWithClient(client: Socket, upstream: Socket): () => void {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  const onData = (chunk: Buffer): void => {
    chunks.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_READ_AHEAD_BYTES) client.pause();
  };
  const onEnd = (): void => reset(client);
  const onClose = (): void => {
    clearTimeout(timer);
    upstream.destroy();
  };
  const readAhead = (): void => {
    if (upstream.connecting) client.on("data", onData).once("end", onEnd).resume();
  };
  // After a wait for the CPU, timers run before a finished `connect` is noticed.
  const timer = setTimeout(() => setImmediate(readAhead), DROPPED_MS);
  client.once("close", onClose);
  return () => {
    clearTimeout(timer);
    client.pause().off("data", onData).off("end", onEnd).off("close", onClose);
    if (sizeBytes > 0) client.unshift(Buffer.concat(chunks));
  };
}
