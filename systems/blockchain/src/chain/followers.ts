/**
 * Runs the hooks of the chain's followers (the mempool and the wallets) before and after the tip moves.
 *
 * The tip, the coins, the mempool and the wallets change synchronously, so that no reader sees them disagree. For a
 * full block, that would block the event loop for half a second. So followers do all work that readers can't observe in
 * time slices: before the change (`prepare`) and after it (`cleanUp`).
 */
import type { Logger } from "@coracle/pod";
import { inSlices, type Steps, TimeSlicer } from "../time-slices.ts";
import type { ChainFollower, TipChange } from "./types.ts";

const MAX_STEPS_AT_ONCE = 128;

/** As with listeners, an error in one follower is logged, and the others are still called. */
export class Followers {
  readonly #logger: Logger;
  readonly #followers = new Set<ChainFollower>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  add(follower: ChainFollower): () => void {
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }

  prepare(change: TipChange): Promise<void> {
    return inSlices(this.#runEach((follower) => follower.prepare(change)));
  }

  /** Runs the first steps at once, which is enough for a small block. Yields to the event loop before the rest. */
  async cleanUp(): Promise<void> {
    const steps = this.#runEach((follower) => follower.cleanUp?.());
    for (let step = 0; step < MAX_STEPS_AT_ONCE; step++) if (steps.next().done) return;
    await new TimeSlicer().next();
    await inSlices(steps);
  }

  *#runEach(work: (follower: ChainFollower) => Steps<void> | undefined): Steps<void> {
    for (const follower of this.#followers) {
      try {
        yield* work(follower) ?? [];
      } catch (error) {
        this.#logger.error("a follower of the chain failed", { error });
      }
    }
  }
}
