/**
 * Limits the memory buffered for clients: incomplete messages, unread responses, and a fixed cost for each call. All
 * connections share one budget, and a connection may grow only while its usage stays within the budget's remaining free
 * space. So one client gets at most half, the next half of the rest, and there is always room for a small client.
 */
export class MemoryBudget {
  usedBytes = 0;
  readonly maxBytes: number;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }
}

/** One connection's usage. Charged bytes must be released, even after the connection has ended. */
export class ConnectionBudget {
  usedBytes = 0;
  readonly #budget: MemoryBudget;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /** A negative number gives bytes back. */
  charge(bytes: number): void {
    this.usedBytes += bytes;
    this.#budget.usedBytes += bytes;
  }

  hasRoomFor(bytes: number): boolean {
    return this.usedBytes + bytes <= this.#budget.maxBytes - this.#budget.usedBytes - bytes;
  }
}
