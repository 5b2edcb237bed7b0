/**
 * Remembers which blocks the nodes that took a snapshot here still need. A node that joins needs every block after its
 * snapshot. If those were dropped while it copies and catches up, it could never go on.
 */

/** The most blocks that are kept for joining nodes, beyond `retainedBlocks`. */
export const MAX_HELD_BLOCKS = 100_000;
/** A node that has its snapshot and asks for no block for this long has left, or fetches them elsewhere. */
export const IDLE_MS = 10 * 60_000;

interface JoiningNode {
  height: number;
  untilMs: number;
}

export class JoiningNodes {
  readonly #byPeer = new Map<string, JoiningNode>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Keeps the blocks from `height` on while `send` runs, and afterwards if it has succeeded. */
  async sending(peer: string, height: number, send: () => Promise<void>): Promise<void> {
    this.#forgetIdle();
    const joiner = { height, untilMs: Number.POSITIVE_INFINITY };
    this.#byPeer.set(peer, joiner);
    try {
      await send();
      joiner.untilMs = this.#nowMs() + IDLE_MS;
    } catch (error) {
      this.#byPeer.delete(peer);
      throw error;
    }
  }

  /** Call this when a peer asks for the blocks from `height` on. */
  asked(peer: string, height: number): void {
    const joiner = this.#byPeer.get(peer);
    if (joiner === undefined) return;
    joiner.height = Math.max(joiner.height, height);
    joiner.untilMs = Math.max(joiner.untilMs, this.#nowMs() + IDLE_MS);
  }

  /** The first block to keep, if it would be `retained` without joining nodes. */
  firstKept(retained: number): number {
    this.#forgetIdle();
    const needed = Array.from(this.#byPeer.values(), ({ height }) => height);
    return Math.min(retained, ...needed.filter((height) => retained - height <= MAX_HELD_BLOCKS));
  }

  #forgetIdle(): void {
    const now = this.#nowMs();
    for (const [peer, { untilMs }] of this.#byPeer) if (untilMs < now) this.#byPeer.delete(peer);
  }
}
