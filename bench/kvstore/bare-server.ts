/**
 * The limit of GET for a server on Node's sockets: it parses nothing, and sends the same reply for each `*` that
 * arrives. Like kvstore, it reads into one buffer and sends at the end of the event loop's turn.
 */
import { type AddressInfo, createServer, Socket } from "node:net";

const ARRAY = 42;
const REPLY = "$3\r\nxxx\r\n";
const INPUT = Buffer.alloc(64 * 1024);
const REPLIES = Buffer.from(REPLY.repeat(INPUT.length));

const due: [socket: Socket, requests: number][] = [];

function flush(): void {
  for (const [socket, requests] of due.splice(0)) socket.write(REPLIES.subarray(0, requests * REPLY.length));
}

function serve(accepted: Socket): void {
  const callback = (length: number): boolean => {
    let requests = 0;
    for (let at = 0; at < length; at++) if (INPUT[at] === ARRAY) requests++;
    if (due.push([socket, requests]) === 1) setImmediate(flush);
    return true;
  };
  const options = {
    handle: Reflect.get(accepted, "_handle"),
    allowHalfOpen: false,
    onread: { buffer: INPUT, callback },
  };
  Reflect.set(accepted, "_handle", null);
  const socket = new Socket(options).on("error", () => {});
}

const server = createServer({ noDelay: true, pauseOnConnect: true }, serve);
server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
