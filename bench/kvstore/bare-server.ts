/** The limit of GET on Node's sockets: it sends the same reply to each request, at the end of the event loop's turn. */
import type { Socket } from "node:net";
import { countRequests, INPUT, listen } from "./bare-sockets.ts";

const REPLY = "$3\r\nxxx\r\n";
const REPLIES = Buffer.from(REPLY.repeat(INPUT.length));

const due: [socket: Socket, requests: number][] = [];

function flush(): void {
  for (const [socket, requests] of due.splice(0)) socket.write(REPLIES.subarray(0, requests * REPLY.length));
}

listen((socket, length) => {
  if (due.push([socket, countRequests(length)]) === 1) setImmediate(flush);
});
