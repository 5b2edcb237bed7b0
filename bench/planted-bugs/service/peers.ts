/** Calls between members, as lines of JSON over TCP. A call may be lost, or arrive long after its timeout. */
import { connect, createServer, type Socket } from "node:net";

const PORT = 7000;
export const CALL_TIMEOUT_MS = 500;
const RECONNECT_MS = 100;

function onMessages<T>(socket: Socket, handle: (id: number, body: T) => void): void {
  let rest = "";
  socket.setNoDelay().setEncoding("utf8");
  socket.on("error", () => socket.destroy());
  socket.on("data", (chunk) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const { id, body } of lines.map((line) => JSON.parse(line))) handle(id, body);
  });
}

const send = (socket: Socket, id: number, body: unknown) => socket.write(`${JSON.stringify({ id, body })}\n`);

export function servePeers<Request>(answer: (request: Request) => unknown): void {
  const serve = (socket: Socket) =>
    onMessages<Request>(socket, async (id, body) => send(socket, id, await answer(body)));
  createServer(serve).listen(PORT);
}

export class Peer {
  readonly host: string;
  readonly #waiting = new Map<number, (reply: unknown) => void>();
  #socket: Socket | undefined;
  #connectedAt = 0;
  #lastId = 0;

  constructor(host: string) {
    this.host = host;
  }

  /** Resolves with undefined if there is no reply in time. */
  call<Reply>(request: object): Promise<Reply | undefined> {
    const [socket, id] = [this.#connect(), ++this.#lastId];
    if (socket.destroyed) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const timer = setTimeout(() => socket.destroy(), CALL_TIMEOUT_MS);
      const end = (reply?: unknown): void => {
        clearTimeout(timer);
        socket.off("close", fail);
        this.#waiting.delete(id);
        resolve(reply as Reply | undefined);
      };
      const fail = () => end();
      this.#waiting.set(id, end);
      send(socket.on("close", fail), id, request);
    });
  }

  #connect(): Socket {
    if (this.#socket && (!this.#socket.destroyed || performance.now() < this.#connectedAt + RECONNECT_MS))
      return this.#socket;
    this.#connectedAt = performance.now();
    this.#socket = connect({ port: PORT, host: this.host, family: 4 }).setMaxListeners(0);
    onMessages(this.#socket, (id, reply) => this.#waiting.get(id)?.(reply));
    return this.#socket;
  }
}
