/**
 * Limits the memory buffered for clients: incomplete messages, unread responses, and a fixed cost for each call. All
 * connections share one budget, and each may hold as much as it leaves to all others. So a single client gets half of
 * it. Several greedy ones get less each, and never everything, so a client that needs little is still served.
 */
export class MemoryBudget {
  usedBytes = 0;
  readonly maxBytes: number;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }
}

/** One connection's share. Whoever keeps bytes must give them back, even after the connection has ended. */
export class ConnectionBudget {
  usedBytes = 0;
  readonly #budget: MemoryBudget;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /** A negative number gives bytes back. */
  keep(bytes: number): void {
    this.usedBytes += bytes;
    this.#budget.usedBytes += bytes;
  }

  hasRoomFor(bytes: number): boolean {
    return this.usedBytes + bytes <= this.#budget.maxBytes - this.#budget.usedBytes - bytes;
  }
}
