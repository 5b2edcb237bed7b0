/**
 * Lets all clients' sockets read into one shared buffer. By default, Node allocates 64 KiB for whatever arrives and
 * passes it through a stream, which is a quarter of the cost of a short request.
 *
 * Only sockets that are created with the option `onread` read like this, and a server does not create them so.
 * Therefore the connection that a server has accepted is moved to a new socket. If Node does not expose the connection,
 * the server's own socket is used.
 */
import { Socket, type SocketConstructorOpts } from "node:net";
import { copyOf } from "../buffers.ts";
import { Views } from "../store/encoding/views.ts";

/** Libuv never reads more than this at once. */
const BUFFER = Buffer.alloc(64 * 1024);
const VIEWS = new Views(BUFFER);

/** The part of a socket that Node's types omit. */
interface SocketInternals {
  _handle?: object | null;
  allowHalfOpen: boolean;
}

/**
 * `socket` must come from a server with `pauseOnConnect`. The returned socket emits `data` and all other events as
 * usual.
 */
export function onSharedBuffer(socket: Socket): Socket {
  const accepted = socket as unknown as SocketInternals;
  const handle = accepted._handle;
  // Windows fills the buffer before the data is processed, so sockets cannot share one there.
  if (!handle || !("useUserBuffer" in handle) || process.platform === "win32") return socket.resume();
  accepted._handle = null;
  const callback = (length: number): boolean => {
    wrapped.emit("data", copyOf(VIEWS.of(0, length)));
    return true;
  };
  const options = { handle, allowHalfOpen: accepted.allowHalfOpen, onread: { buffer: BUFFER, callback } };
  const wrapped: Socket = new Socket(options as unknown as SocketConstructorOpts);
  // The server tracks its own socket, and waits for that to close.
  wrapped.once("close", () => socket.destroy());
  return wrapped;
}
