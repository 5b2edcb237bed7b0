/** What the bare servers share. Like kvstore, they read all connections into one buffer. */
import { type AddressInfo, createServer, Socket } from "node:net";

const ARRAY = 42;
/** Holds what was just read, until `onRead` returns. */
export const INPUT = Buffer.alloc(64 * 1024);

/** Nothing is parsed: each `*` counts as a request. */
export function countRequests(length: number): number {
  let requests = 0;
  for (let at = 0; at < length; at++) if (INPUT[at] === ARRAY) requests++;
  return requests;
}

/** Sends the port to the parent process. */
export function listen(onRead: (socket: Socket, length: number) => void): void {
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (accepted) => {
    const callback = (length: number): boolean => {
      onRead(socket, length);
      return true;
    };
    const options = {
      handle: Reflect.get(accepted, "_handle"),
      allowHalfOpen: false,
      onread: { buffer: INPUT, callback },
    };
    Reflect.set(accepted, "_handle", null);
    const socket = new Socket(options).on("error", () => {});
  });
  server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
}
