/** Decides which client connections to close if there are too many, or if their buffers take too much memory. */
import type { MemoryBudget } from "./budget.ts";

/** A client's connection, whatever protocol it uses. */
export interface LimitedConnection {
  /** Whether no call is under way on it. */
  readonly isIdle: boolean;
  readonly chargedBytes: number;
  /** Bytes of requests and answers, in both directions. */
  readonly transferredBytes: number;
  /** Accepts nothing new, and ends after the calls under way. */
  drain(): void;
  destroy(): void;
}

/**
 * Closes the connection that has been open longest, among those without a call under way. Its client connects again
 * when necessary. Returns false if all are busy.
 */
export function makeRoom(connections: Set<LimitedConnection>): boolean {
  for (const connection of connections) {
    if (!connection.isIdle) continue;
    connections.delete(connection);
    connection.drain();
    return true;
  }
  return false;
}

const POLL_MS = 10_000;
/**
 * Connections that hold less than this are left alone, and so are those that have moved at least this much since the
 * last check.
 */
const LARGE_BYTES = 64 * 1024;

/**
 * While more than half of the budget is used, regularly looks for clients that neither read what is kept for them nor
 * send the rest of their requests, and disconnects them.
 */
export class ConnectionLimiter {
  readonly #connections: ReadonlySet<LimitedConnection>;
  readonly #budget: MemoryBudget;
  readonly #timer: NodeJS.Timeout;
  #transferredAtLastCheck = new Map<LimitedConnection, number>();

  constructor(connections: ReadonlySet<LimitedConnection>, budget: MemoryBudget) {
    this.#connections = connections;
    this.#budget = budget;
    this.#timer = setInterval(() => this.check(), POLL_MS).unref();
  }

  check(): void {
    const before = this.#transferredAtLastCheck;
    this.#transferredAtLastCheck = new Map();
    if (this.#budget.usedBytes * 2 <= this.#budget.maxBytes) return;
    for (const connection of this.#connections) {
      const { chargedBytes, transferredBytes } = connection;
      if (chargedBytes < LARGE_BYTES) continue;
      if (transferredBytes - (before.get(connection) ?? Number.NEGATIVE_INFINITY) < LARGE_BYTES) connection.destroy();
      else this.#transferredAtLastCheck.set(connection, transferredBytes);
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
