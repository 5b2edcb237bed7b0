/** Relays the TCP connections of one pod across the border of its namespace, with its partitions and delays. */
import type { Socket } from "node:net";
import type { Flow } from "../policy/decide.ts";
import type { PolicyGuard } from "../preload/guard.ts";
import { reset } from "../proxy/splice.ts";

/** The state of the network as one pod experiences it. */
export interface Conditions extends PolicyGuard {
  /** How much later data from `peer` reaches the pod. */
  delayMs(peer: string): number;
}

/** @limit the embedded cluster: TCP connections of a pod that has its own network | further connections are reset */
const MAX_CONNECTIONS = 8192;
/** For each direction of a connection. Beyond this, the sender waits. */
const MAX_QUEUED_BYTES = 1024 * 1024;
/** A connection that has stalled for this long is reset, as by Linux (`tcp_retries2`). */
const MAX_STALL_MS = 924_600;

export class TcpRelay {
  readonly #conditions: Conditions;
  readonly #connections = new Set<Connection>();

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
    conditions.onChange(() => {
      for (const connection of this.#connections) connection.enforce();
    });
  }

  /** Joins `client` to the socket that `dial` opens. */
  add(client: Socket, flow: Flow, dial: () => Promise<Socket>): void {
    client.on("error", () => undefined);
    if (this.#connections.size >= MAX_CONNECTIONS) return void reset(client);
    const connection = new Connection(client, flow, this.#conditions, () => this.#connections.delete(connection));
    this.#connections.add(connection);
    connection.open(dial);
  }

  resetAll(): void {
    for (const connection of this.#connections) connection.abort();
  }
}

class Connection {
  readonly #client: Socket;
  readonly #flow: Flow;
  readonly #conditions: Conditions;
  readonly #onClosed: () => void;
  readonly #sockets: Socket[] = [];
  readonly #pipes: Pipe[] = [];
  /** Set while the connection is forbidden. */
  #stall: NodeJS.Timeout | undefined;
  #wasPeerEverPod = false;
  #wasDialled = false;
  #isClosed = false;

  constructor(client: Socket, flow: Flow, conditions: Conditions, onClosed: () => void) {
    this.#client = client;
    this.#flow = flow;
    this.#conditions = conditions;
    this.#onClosed = onClosed;
  }

  /** A forbidden connection never reaches the server. It stays silent, and is reset once it is permitted. */
  open(dial: () => Promise<Socket>): void {
    const isIngress = this.#flow.direction === "ingress";
    const request = this.#read(this.#client, isIngress);
    this.#wasDialled = this.#conditions.permits(this.#flow);
    this.enforce();
    if (!this.#wasDialled) return void this.#client.once("end", () => this.abort());
    dial()
      .then((server) => {
        if (this.#isClosed) return reset(server.on("error", () => undefined));
        this.#read(server, !isIngress).connect(this.#client);
        request.connect(server);
      })
      .catch(() => this.abort());
  }

  #read(socket: Socket, isIntoPod: boolean): Pipe {
    const pipe = new Pipe(socket, {
      delayMs: () => (isIntoPod ? this.#conditions.delayMs(this.#flow.peer) : 0),
      isStalled: () => this.#stall !== undefined,
    });
    this.#pipes.push(pipe);
    this.#sockets.push(socket);
    socket.once("close", () => this.#sockets.every(({ destroyed }) => destroyed) && this.abort());
    return pipe;
  }

  enforce(): void {
    const isPod = this.#conditions.isPod(this.#flow.peer);
    // A deleted pod drops out of the policies' allow lists. Reset then: a stall would hide that the peer is dead.
    const isPeerGone = this.#wasPeerEverPod && !isPod;
    this.#wasPeerEverPod ||= isPod;
    if (this.#conditions.permits(this.#flow)) this.#resume();
    else if (isPeerGone || this.#conditions.resets(this.#flow)) this.abort();
    else this.#stall ??= setTimeout(() => this.abort(), MAX_STALL_MS);
  }

  #resume(): void {
    clearTimeout(this.#stall);
    this.#stall = undefined;
    if (this.#wasDialled) for (const pipe of this.#pipes) pipe.flush();
    else this.abort();
  }

  abort(): void {
    this.#isClosed = true;
    clearTimeout(this.#stall);
    for (const socket of this.#sockets) if (!socket.destroyed) reset(socket);
    this.#onClosed();
  }
}

type Segment = Buffer | "end" | "reset";

interface PipeConditions {
  delayMs(): number;
  isStalled(): boolean;
}

/** One direction of a connection. Its end waits in line like data, so that no news crosses a partition. */
class Pipe {
  readonly #from: Socket;
  readonly #conditions: PipeConditions;
  readonly #queue: { readonly dueMs: number; readonly segment: Segment }[] = [];
  #queuedBytes = 0;
  #to: Socket | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(from: Socket, conditions: PipeConditions) {
    this.#from = from;
    this.#conditions = conditions;
    from.allowHalfOpen = true;
    from.setNoDelay();
    from.on("data", (bytes: Buffer) => this.#push(bytes));
    from.on("end", () => this.#push("end"));
    from.on("error", () => this.#push("reset"));
  }

  connect(to: Socket): void {
    this.#to = to.on("drain", () => this.flush());
    this.flush();
  }

  #push(segment: Segment): void {
    this.#queue.push({ dueMs: performance.now() + this.#conditions.delayMs(), segment });
    this.#queuedBytes += segment.length;
    this.flush();
  }

  flush(): void {
    clearTimeout(this.#timer);
    if (this.#to && !this.#conditions.isStalled()) this.#deliverDue(this.#to);
    if (this.#queuedBytes >= MAX_QUEUED_BYTES || this.#to?.writableNeedDrain) this.#from.pause();
    else this.#from.resume();
  }

  #deliverDue(to: Socket): void {
    for (let next = this.#queue[0]; next && !to.destroyed; next = this.#queue[0]) {
      const { dueMs, segment } = next;
      if (dueMs > performance.now()) {
        this.#timer = setTimeout(() => this.flush(), dueMs - performance.now());
        return;
      }
      this.#queue.shift();
      this.#queuedBytes -= segment.length;
      if (segment === "end") to.end();
      else if (segment === "reset") reset(to);
      else to.write(segment);
    }
  }
}
