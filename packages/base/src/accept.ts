/**
 * Lets a server get through a storm of connections, as after a failover or when its clients time out.
 *
 * Node.js accepts one connection in each turn of the event loop. If each is served at once, every few of them cost a
 * commit of their own. A server that is short of CPU time then falls so far behind that it reaches each client only
 * after that has left and connected again, and never recovers. So:
 *
 * 1. Connections are gathered before they are set up. Those turns are short, and the first requests share a commit.
 * 2. If clients give up in the kernel's queue, it is shortened (listen-queue.ts). Further clients wait outside, where
 *    giving up costs the server nothing.
 * 3. Meanwhile V8's compiler gives way, so that the clients that are in get their answers in time, and stay.
 * 4. A starved server whose queue has stood for a second resets the abandoned connections unread. Only then, because a
 *    client that has given up can't be told from one that has sent its writes and closed.
 *
 * Refusing with an error would cost a connection too, and the client would be back at once. Serving the newest
 * connection first would let an abandoned write overtake the same client's later ones.
 *
 * This uses the listening socket's handle, which Node.js does not document. Without it, a server accepts as usual.
 */
import type { AddressInfo, Server } from "node:net";
import { holdBackCompiler } from "./compiler.ts";
import { cpuPressure } from "./cpu-pressure.ts";
import { abandonedPorts, backlogFor, FULL_BACKLOG, PATIENT_MS, type StormSign } from "./listen-queue.ts";

export { areGivingUp, FULL_BACKLOG } from "./listen-queue.ts";

const MAX_GATHERED = 32;
const MIN_BURST = 16;
/** Patient clients that were kept out try again after 1, 3, 7 and 15 s, and must not be kept out again. */
const SUSPECT_EVERY_MS = 20_000;
/** Well below a second, which is a common timeout. */
const MAX_WAIT_MS = 100;
/** When a queue that does not empty is first looked at, and how often a short one is reconsidered. */
const CHECK_MS = 250;
/** Later looks are rarer, since each takes milliseconds. */
const RECHECK_MS = 750;
const RESET_AFTER_MS = 1000;
/** Connections are throttled only in a process that waits for a core for such a share of the time. */
const THROTTLED_SHARE = 0.8;

const acceptors = new Set<Acceptor>();

/** The parts of Node's TCP handles that its types omit. */
interface ClientHandle {
  getpeername(into: { port: number }): number;
  close(): void;
}

interface ListeningHandle {
  onconnection(status: number, client?: ClientHandle): void;
  listen(backlog: number): number;
}

const handleOf = (server: Server) => (server as { _handle?: ListeningHandle | null })._handle;

function peerPortOf(client: ClientHandle): number {
  const peer = { port: 0 };
  client.getpeername(peer);
  return peer.port;
}

/** Call this before `listen`. It changes nothing if Node.js does not expose the server's handle. */
export function acceptInBatches(server: Server): void {
  server.on("listening", () => {
    const handle = handleOf(server);
    if (typeof handle?.onconnection !== "function") return;
    const acceptor = new Acceptor(server, handle);
    acceptors.add(acceptor);
    server.once("close", () => acceptors.delete(acceptor));
  });
}

/**
 * Shortens the listen queues of this process before a storm comes. By the time that a starved server notices one,
 * hundreds of connections are queued, and it needs ten seconds to get past them. Unless clients have begun to give up,
 * this lasts only a moment.
 */
export function expectStorm(hasBegun = false): void {
  for (const acceptor of acceptors) acceptor.notice(hasBegun ? "abandoned" : "expected");
}

/**
 * Admits hardly any new clients for a while, if this process gets little CPU time. For a thread that passes its work on
 * to another: it empties its own queue of connections, with the time that the other needs.
 */
export function throttleConnections(): void {
  if (cpuPressure.recent >= THROTTLED_SHARE) for (const acceptor of acceptors) acceptor.notice("throttled");
}

/** Whether patient clients have been queued for a while. Each needs a turn, so the caller should keep some turns short. */
export function areConnectionsWaiting(): boolean {
  for (const acceptor of acceptors) if (acceptor.isBehind) return true;
  return false;
}

class Acceptor {
  isBehind = false;
  readonly #handle: ListeningHandle;
  readonly #server: Server;
  readonly #seenAt = new Map<StormSign, number>();
  readonly #setUp: ListeningHandle["onconnection"];
  readonly #gathered: ClientHandle[] = [];
  #gatheredAt = 0;
  #hasAccepted = false;
  /** Set while each turn brings a connection, which means that the kernel's queue has not been empty. */
  #streak: { readonly since: number; checkedAt: number; portsToReset?: Set<number> } | undefined;
  #backlog: number | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(server: Server, handle: ListeningHandle) {
    this.#server = server;
    this.#handle = handle;
    this.#setUp = handle.onconnection.bind(handle);
    handle.onconnection = this.#onConnection;
    this.#resize();
  }

  notice(sign: StormSign): void {
    this.#seenAt.set(sign, performance.now());
    this.#resize();
  }

  get #isOpen(): boolean {
    return handleOf(this.#server) === this.#handle;
  }

  readonly #onConnection = (status: number, client?: ClientHandle): void => {
    if (!client) return void this.#setUp(status);
    if (!this.#streak) {
      const now = performance.now();
      this.#streak = { since: now, checkedAt: now };
      setImmediate(this.#endTurn);
    }
    this.#hasAccepted = true;
    if (this.#streak.portsToReset?.delete(peerPortOf(client))) client.close();
    else if (this.#gathered.push(client) === 1) this.#gatheredAt = performance.now();
  };

  readonly #endTurn = (): void => {
    const isEmpty = !this.#hasAccepted;
    this.#hasAccepted = false;
    const isDue = this.#gathered.length >= MAX_GATHERED || performance.now() - this.#gatheredAt >= MAX_WAIT_MS;
    if (this.#gathered.length >= MIN_BURST) this.#suspect();
    if (isEmpty || isDue) this.#release();
    if (isEmpty) {
      this.#streak = undefined;
      this.isBehind = false;
    } else {
      this.#checkQueue();
      setImmediate(this.#endTurn);
    }
  };

  #suspect(): void {
    const sinceMs = performance.now() - (this.#seenAt.get("suspected") ?? -Infinity);
    if (cpuPressure.isStarved && sinceMs >= SUSPECT_EVERY_MS) this.notice("suspected");
  }

  #release(): void {
    for (const client of this.#gathered.splice(0))
      if (this.#isOpen) this.#setUp(0, client);
      else client.close();
  }

  #checkQueue(): void {
    const [streak, now] = [this.#streak, performance.now()];
    if (!streak || !this.#isOpen) return;
    const isFirst = streak.checkedAt === streak.since;
    const laterMs = this.isBehind ? PATIENT_MS : RECHECK_MS;
    if (now - streak.checkedAt < (isFirst ? CHECK_MS : laterMs)) return;
    const address = this.#server.address() as AddressInfo | string;
    const ports = typeof address === "string" ? undefined : abandonedPorts(address);
    if (ports?.size) this.notice("abandoned");
    else if (isFirst) this.#suspect();
    if (ports?.size && cpuPressure.isStarved && now - streak.since >= RESET_AFTER_MS) streak.portsToReset = ports;
    this.isBehind = this.#backlog === FULL_BACKLOG && now - streak.since >= PATIENT_MS;
    streak.checkedAt = performance.now();
  }

  #resize(): void {
    const backlog = backlogFor(this.#seenAt, performance.now(), cpuPressure.isStarved);
    // Listening again changes only the length. Connections that are in the queue stay there.
    if (this.#isOpen && backlog !== this.#backlog) this.#handle.listen(backlog);
    this.#backlog = backlog;
    holdBackCompiler(this, backlog < FULL_BACKLOG);
    clearTimeout(this.#timer);
    if (backlog < FULL_BACKLOG) this.#timer = setTimeout(() => this.#resize(), CHECK_MS).unref();
  }
}
