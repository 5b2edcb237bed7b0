/**
 * Lets a server get through a storm of connections, as after a failover or when its clients time out.
 *
 * Node.js accepts one connection in each turn of the event loop. If each is served at once, every few of them cost a
 * commit of their own. A server that is short of CPU time then falls so far behind that it reaches each client only
 * after that has left and connected again, and never recovers. So:
 *
 * 1. Connections are gathered before they are set up. Those turns are short, and the first requests share a commit.
 * 2. If the kernel's queue still does not empty, it is cut to what the server takes in `MAX_WAIT_MS`. Further clients
 *    wait in `connect`. They have sent nothing, so giving up there costs the server nothing.
 * 3. Meanwhile V8's compiler gives way, so that the clients that are in get their answers in time, and stay.
 *
 * Dropping old connections, or serving the newest first, would be wrong: a client that has given up can't be told from
 * one that has sent its writes and closed, and expects them to be executed in order.
 */
import type { Server } from "node:net";
import { holdBackCompiler, pauseCompiler } from "./compiler.ts";
import { cpuPressure } from "./cpu-pressure.ts";

/** The default of Node.js and of Redis. */
const MAX_BACKLOG = 511;
const MIN_BACKLOG = 8;
const MAX_GATHERED = 32;
/** Well below a second, which is a common timeout, and the time after which TCP repeats an attempt to connect. */
const MAX_WAIT_MS = 100;
/** The queue stands if it has not been empty for this long, and for so many connections. A single pause brings fewer. */
const STANDING_MS = 250;
const STANDING_CONNECTIONS = 16;
/** A short queue doubles after `STANDING_MS`, or after this time if the process is starved. */
const STARVED_GROWTH_MS = 3000;
/** With a queue no longer than this, the compiler gives way. */
const STORM_BACKLOG = 128;
/** How long a queue stays shortest after `expectStorm`: until a Service has followed a switchover. */
const EXPECTED_MS = 5000;
/** After a storm, the queue stays this short while the process waits for a core for such a share of the time. */
const CAPPED_BACKLOG = 32;
const CAPPED_SHARE = 0.8;

/** A CPU limit lets a process run ten times a second, so this still admits about 20 connections in that time. */
const THROTTLED_BACKLOG = 1;

const acceptors = new Set<Acceptor>();

/** The parts of Node's TCP handles that its types omit. */
interface ClientHandle {
  close(): void;
}

interface ListeningHandle {
  onconnection(status: number, client?: ClientHandle): void;
  listen(backlog: number): number;
}

const handleOf = (server: Server) => (server as { _handle?: ListeningHandle | null })._handle;

/** Call this before `listen`. It changes nothing if Node.js does not expose the server's handle. */
export function acceptInBatches(server: Server): void {
  server.on("listening", () => {
    const handle = handleOf(server);
    if (typeof handle?.onconnection !== "function") return;
    const acceptor = new Acceptor(handle, () => handleOf(server) === handle);
    acceptors.add(acceptor);
    server.once("close", () => acceptors.delete(acceptor));
  });
}

/**
 * Shortens the listen queues of this process before a storm comes. By the time that a starved server notices one,
 * hundreds of connections are queued, and it needs ten seconds to get past them.
 */
export function expectStorm(): void {
  pauseCompiler(EXPECTED_MS);
  for (const acceptor of acceptors) acceptor.expectStorm();
}

/**
 * Admits hardly any new clients for a while, if this process gets little CPU time. For a thread that passes its work on
 * to another: it empties its own queue of connections, with the time that the other needs.
 */
export function throttleConnections(): void {
  if (cpuPressure.recent >= CAPPED_SHARE) for (const acceptor of acceptors) acceptor.throttle();
}

class Acceptor {
  readonly #handle: ListeningHandle;
  readonly #isOpen: () => boolean;
  readonly #setUp: ListeningHandle["onconnection"];
  readonly #gathered: ClientHandle[] = [];
  #gatheredAt = 0;
  #hasAccepted = false;
  /** Set while each turn brings a connection, which means that the kernel's queue has not been empty. */
  #streak: { readonly since: number; count: number } | undefined;
  #growsFrom = 0;
  #throttledUntil = 0;
  #growth: NodeJS.Timeout | undefined;

  constructor(handle: ListeningHandle, isOpen: () => boolean) {
    this.#handle = handle;
    this.#isOpen = isOpen;
    this.#setUp = handle.onconnection.bind(handle);
    handle.onconnection = this.#onConnection;
  }

  expectStorm(): void {
    this.#growsFrom = performance.now() + EXPECTED_MS;
    this.#setBacklog(MIN_BACKLOG);
  }

  throttle(): void {
    const wasThrottled = this.#isThrottled;
    this.#throttledUntil = performance.now() + EXPECTED_MS;
    if (!wasThrottled) this.#setBacklog(MIN_BACKLOG);
  }

  get #isThrottled(): boolean {
    return performance.now() < this.#throttledUntil;
  }

  readonly #onConnection = (status: number, client?: ClientHandle): void => {
    if (!client) return void this.#setUp(status);
    if (!this.#streak) setImmediate(this.#endTurn);
    this.#streak ??= { since: performance.now(), count: 0 };
    this.#streak.count++;
    this.#hasAccepted = true;
    if (this.#gathered.push(client) === 1) this.#gatheredAt = performance.now();
  };

  readonly #endTurn = (): void => {
    const isEmpty = !this.#hasAccepted;
    this.#hasAccepted = false;
    const isDue = this.#gathered.length >= MAX_GATHERED || performance.now() - this.#gatheredAt >= MAX_WAIT_MS;
    if (isEmpty || isDue) this.#release();
    this.#shortenIfStanding();
    if (isEmpty) this.#streak = undefined;
    else setImmediate(this.#endTurn);
  };

  #release(): void {
    for (const client of this.#gathered.splice(0))
      if (this.#isOpen()) this.#setUp(0, client);
      else client.close();
  }

  #shortenIfStanding(): void {
    if (!this.#streak || this.#streak.count < STANDING_CONNECTIONS) return;
    const now = performance.now();
    const elapsedMs = now - this.#streak.since;
    if (elapsedMs < STANDING_MS) return;
    this.#setBacklog(Math.floor((this.#streak.count * MAX_WAIT_MS) / elapsedMs));
    this.#streak = { since: now, count: 0 };
  }

  #setBacklog(wanted: number): void {
    const backlog = Math.max(MIN_BACKLOG, Math.min(wanted, MAX_BACKLOG));
    const isCapped = cpuPressure.recent >= CAPPED_SHARE;
    const cap = isCapped ? CAPPED_BACKLOG : MAX_BACKLOG;
    // Listening again changes only the length. Connections that are in the queue stay there.
    if (this.#isOpen()) this.#handle.listen(this.#isThrottled ? THROTTLED_BACKLOG : Math.min(backlog, cap));
    holdBackCompiler(this, backlog <= STORM_BACKLOG);
    clearInterval(this.#growth);
    if (backlog === MAX_BACKLOG && !isCapped && !this.#isThrottled) return;
    const dueAt = performance.now() + STARVED_GROWTH_MS;
    this.#growth = setInterval(() => {
      if (performance.now() < this.#growsFrom || this.#isThrottled) return;
      if (performance.now() >= dueAt || !(cpuPressure.isStarved || this.#streak)) this.#setBacklog(2 * backlog);
    }, STANDING_MS).unref();
  }
}
