/**
 * Keeps blocks from being pruned while a state-syncing peer needs them. It needs every block after the snapshot that it
 * fetched here, and could never catch up if those were pruned meanwhile.
 */

/** Maximum number of blocks kept for joining nodes, beyond `retainedBlocks`. */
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
  async whileSendingSnapshot(peer: string, height: number, send: () => Promise<void>): Promise<void> {
    this.#dropIdle();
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

  /** The peer no longer needs the blocks below `height`. */
  onBlocksRequested(peer: string, height: number): void {
    const joiner = this.#byPeer.get(peer);
    if (joiner === undefined) return;
    joiner.height = Math.max(joiner.height, height);
    joiner.untilMs = Math.max(joiner.untilMs, this.#nowMs() + IDLE_MS);
  }

  /** The first block to keep, given that it would be `firstRetained` without joining nodes. */
  firstKept(firstRetained: number): number {
    this.#dropIdle();
    const needed = Array.from(this.#byPeer.values(), ({ height }) => height);
    return Math.min(firstRetained, ...needed.filter((height) => firstRetained - height <= MAX_HELD_BLOCKS));
  }

  #dropIdle(): void {
    const now = this.#nowMs();
    for (const [peer, { untilMs }] of this.#byPeer) if (untilMs < now) this.#byPeer.delete(peer);
  }
}
